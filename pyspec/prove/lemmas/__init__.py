"""Infers the lemmas that make a specification's invariants inductive.

Nothing here needs to be right: the searches sample, guess and work in small instances. Lemmas count as inductive only
once `pyspec.prove.pasted` has proved the file with their printed text.
"""
