"""Puts the simulated functions in the place of Python's, and stops a program that would get past them."""
