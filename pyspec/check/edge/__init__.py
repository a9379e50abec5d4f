"""Looks beyond the edge of a model, where a `bound` or a `limit` ends a run that the protocol would continue.

That can hide an error, or invent one. So runs are continued, and models searched, with higher bounds.
All that work is counted, so the answers do not depend on the clock. They can put a verdict in doubt.

- `wider.py`: the model with higher bounds and no limit, and how a run is taken again in it;
- `claims.py`: what a liveness property, its assumptions and fairness say about a run there;
- `cure.py`: whether higher bounds cure a counterexample to liveness, or a deadlock;
- `laps.py`: whether liveness holds only because a bound ends a run without progress;
- `way_out.py`: whether a design that seems stuck could go on;
- `outlines.py`: which states differ only in numbers that grow.

`pyspec.check.plan.edges` and `pyspec.check.plan.standstill` run them.
"""
