"""Makes a pass on ticks true of continuous time, or withdraws it. docs/dev/time.md says for which runs.

`gaps.py` finds the reasons why ticks may miss such a run. If there are any, `pyspec.check.plan.between_ticks` and
`pyspec.prove.realtime` decide the claims again in a *cover* (`covers.py`): a specification that has every such run, and
maybe more. A search may also use finer ticks (`finer.py`), and a proof may hold for every unit of time (`scaling.py`).

Ticks also have runs that continuous time lacks. `rational.py` tells them from real ones, and `subdivided.py` makes the
models in which to look for those.
"""
