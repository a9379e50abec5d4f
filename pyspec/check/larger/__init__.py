"""Hunts for violations in models that are larger than the user's, and that nobody has to choose.

1. `starts.py` picks the models to start from, and what the file lets grow in each.
2. `ladder.py` raises those settings in a few fixed steps (`sizes.py`).
3. `hunt.py` shares the work among the rungs, each of which is one guided search.
4. `lowering.py` lowers the settings of a violation again, mostly by replaying its run (`refit.py`).
5. `misfits.py` and `range_blame.py` tell whether an evaluation error is the fault of the protocol or of the sizes.
6. `model_line.py` writes the model that is left.

Every violation is a run of an instance, replayed by the interpreter. The risk is an instance that the author did not
mean, so a result names the settings that it needed. Nothing follows from finding none.
"""
