"""A differential test of the prover: what it proves of random specifications must hold in searches of their instances.

`python -m tests.prove.differential FIRST COUNT` runs a range of seeds and prints the totals.
"""
