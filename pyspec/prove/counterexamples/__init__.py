"""Finds counterexamples to induction and confirms them with the interpreter.

A counterexample only explains an obligation that is open. Finding none closes no obligation, so the choice of instances
and the limits of these searches cannot make a proof succeed.
"""
