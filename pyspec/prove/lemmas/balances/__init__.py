"""Guesses balances, such as that the free permits and the workers inside add up.

`quantities` lists numbers, lengths, counts and sums, and `tables` evaluates them in sampled states. `elimination` finds
the linear equations between them, as in Karr's analysis, and `guesses` makes lemmas of those.
"""
