"""Skips the states that others cover. docs/dev/covering.md shows why that cannot change a verdict.

A set *grows* if actions only add to it, and more elements take nothing away: no step, violation or error. A state then
*covers* each one that has the same other variables, and fewer elements in such sets.

`growth.py` finds these sets, and `reduction.py` makes an instance that names them. The native engine searches it with
`runtime/cover.h`. Any other engine visits all its states. `same_values.py` compares the two, for `check --recheck`.

`pyspec.check.plan.covering` decides when to make that search. `pyspec.check.plan.covering_attempts` adds guessed
`forget` rules to it, and repeats its runs in the model as written.
"""
