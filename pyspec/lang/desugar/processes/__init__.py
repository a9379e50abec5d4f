"""Desugars a `process` to variables and actions.

graph.py      the control-flow graph, and which locals are live where
building.py   types the statements, and builds the graph
calls.py      takes the calls of procedures out of expressions
storage.py    the variables that hold locals from one step to the next
joining.py    which nodes make up one step
loop_heads.py the further places of 0.5.0, for what it stored
lowering.py   a variable for the place, and an action for each step
places.py     `NODE at LABEL`, and the end of all processes
step_tests.py predicates about the finished steps
receipts.py   predicates about `receive`, and the messages that it might pass over
scheduling.py what fairness means for the steps of a process
"""
