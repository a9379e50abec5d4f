"""Runs a model without types in C, so that only counterexamples and errors are evaluated in Python.

Nothing is compiled for a model. Its generated Python functions are lowered to trees, which one C library interprets on
interned values, remembering the results of expressions and actions by the variables that they read.

The invariant: C gives the value that Python gives, or it fails. It may fail more often, never less. Each failure and
each violation is evaluated again in Python, which writes the report. If Python finds nothing there, `NeedsPython` is
raised, and the whole search is made in Python, with a note that names the line.

Read in this order:

1. `library.py`, `machine.py`: the C library, and values on their way in and out.
2. `lowering.py`: from the generated Python to trees.
3. `referee.py`, `search.py`, `walks.py`, `graph.py`, `checkpoints.py`: Python's part of a search.
4. `runtime/`, in the order of `library.FILES`.
"""
