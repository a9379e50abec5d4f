"""Decides whether proposed steps of a specification explain a recorded run of a program.

The inference proposes the steps, and is large. The judge replays them in the reference interpreter, and shares no code
with it. Its rules are the definition of refinement in docs/dev/matching.md.
"""
