"""Applies the `forget` rules of a model. docs/dev/forgetting.md shows why they cannot change a verdict.

A message is *obsolete* in a state if a rule is true of it there. The *reduced* instance (`reduction.py`) deletes such
messages after each step. It does not know which ones it has deleted, so it asserts of every obsolete value of a
message type that it stays obsolete, has no effect, and is not read (`conditions.py`). The engines search that instance
like any other. `full_runs.py` repeats its runs in the full model, and `blame.py` finds the rule of a failed assertion.

`guessed_rules.py` proposes rules for a model that lacks them. `pyspec.check.plan.forgetting` decides
which searches to make.
"""
