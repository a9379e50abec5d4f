"""Metamorphic testing of verdicts: one question is asked in two ways that must agree, so neither needs an oracle.

`generate.py` and `tla_subjects.py` make a specification from a seed. `changes.py` lists the changes that must not alter
a result, `campaign.py` applies them in pairs, and `coverage.py` measures which constructs and options take part.
"""
