"""How the time of the data passes, which specs/redis_lock.pspec does not have: evenly, also where another node leads.

Locks expire by it: were it to follow anybody's wall clock, a second holder could be let in, or nobody ever again.
"""

from __future__ import annotations

from collections.abc import Iterator

from impl.redis_lock.messages import Change, Stream, Sync
from pyspec.refine.mapping import Step
from pyspec.refine.specification.walk import Walk


def demands(walk: Walk, step: Step) -> Iterator[str]:
    """A leader's change is later than what was before by what has passed; by more only where nothing can expire."""
    key, s = ("time", step.node), step.after
    if step.before is None:
        if step.effects:  # a real start, not a look at what the disk would give
            walk.facts = walk.facts.set(key, None)
        return
    changes, told = step.written(Change), isinstance(step.message, Stream | Sync)
    free = not step.before.keys.volatile or not s.keys.volatile
    known = walk.facts.get(key)
    for change in changes:
        if known is None or told:
            break
        time = max(step.before.keys.now, known[0] + s.clock - known[1])
        if change.time < time or (change.time != time and not free):
            yield f"{step.node} makes a change at {change.time}, when the time of the data is {time}"
    if told and s.at != step.before.at:
        walk.facts = walk.facts.set(key, (s.keys.now, s.clock))
    elif changes:
        walk.facts = walk.facts.set(key, (changes[-1].time, s.clock))
