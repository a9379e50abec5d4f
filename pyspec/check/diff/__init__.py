"""Compares two versions of a specification: their runs, and what they claim or assume.

Runs are compared by trace inclusion in both directions, over the variables that the versions share. Claims are compared
by normal forms, since a weakened claim changes no run.

The invariant: two things count as the same only if they mean the same. Where that cannot be shown, the result is a
difference or `unknown`, and whatever was not compared is listed.

Read in this order:

1. `projection.py`, `inclusion.py`, `behaviour.py`: the comparison of runs.
2. `same_core.py`, `joint.py`: two shortcuts for it.
3. `normal_forms.py`, `action_forms.py`, `definitions.py`: the comparison of claims.
4. `ghost_updates.py`, `monitors.py`: the updates that give a claim its meaning.
"""
