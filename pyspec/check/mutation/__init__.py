"""Measures how much the properties of a specification demand, by making small changes that they should catch.

This package makes the mutants and recognizes those that behave like the original. `run/search/mutation.py` searches
them.

The invariant: a mutant changes the protocol and never its properties, and it is called equivalent only after every
reachable state of the original was compared.

Read in this order: `mutants.py`, `mutant_steps.py`, `equivalence.py`.
"""
