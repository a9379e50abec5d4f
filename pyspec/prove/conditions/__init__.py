"""Generates the proof obligations (verification conditions) of a specification, and solves them.

obligations.py states the induction, and solve.py decides each obligation. The rest rewrites the specification before
that, selects hypotheses, or keeps the results.
"""
