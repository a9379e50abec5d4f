"""Searches of a finite instance.

`driver.py` is the one way in. It runs the native engine or `search.py`, which is the reference and the fallback, and
repeats them with more room (`rounds.py`, `widening.py`). `claims.py` says what a result has checked. `statemodel.py`
and `walker.py` take single steps for the Python API and the explorer. Each folder is one method built on these.
"""
