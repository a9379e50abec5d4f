"""Finds why a model is too large, and the lines that would make it smaller.

Random walks show what grows without end. A sample of the states of an unfinished search shows which variables multiply
their number.

The invariant: everything here is a guess that ends in advice. No verdict depends on it.

Read in this order:

1. `growth.py`, `gauges.py`: what can grow, and how a `limit` bounds it.
2. `unbounded.py`, `explosion.py`: the evidence from walks and from the sample.
3. `shrinking_lines.py`: the lines to suggest.
"""
