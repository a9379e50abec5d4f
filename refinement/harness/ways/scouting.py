"""Which simulated runs are worth judging step by step.

A run without the judge costs a tenth. Its end shows much already: a core that stops, clients that are not served, a
history that cannot be. Of several such runs the one is judged that has most of what the judge has seldom seen.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import fields
from functools import cache
from typing import Any, cast

from refinement.harness.following.scenario import Outcome, Scenario, run
from refinement.harness.mapping import ProtocolMapping, Step

Trial = tuple[ProtocolMapping, Scenario]


def situation(step: Step) -> tuple[Any, ...]:
    """What came, whether its numbers were below or above the node's of the same name, what changed, and what left."""
    came, before = getattr(step.event, "message", step.event), vars(step.before or step.after)
    kind, state = cast(Any, type(came)), cast(Any, type(step.after))
    numbers = [(getattr(came, name), before[name]) for name in _shared(kind, state)]
    order = tuple([(theirs > ours) - (theirs < ours) for theirs, ours in numbers if type(theirs) is type(ours) is int])
    changed = tuple([name for name in _compared(state) if getattr(step.after, name) is not before[name]])
    return kind, order, changed, frozenset([type(getattr(one, "message", one)) for one in step.effects])


@cache
def _compared(kind: Any) -> tuple[str, ...]:
    return tuple([one.name for one in fields(kind) if one.compare]) if kind is not type(None) else ()


@cache
def _shared(message: Any, state: Any) -> tuple[str, ...]:
    return tuple([name for name in _compared(message) if name in _compared(state)])


class Scouts:
    """How many of the runs that were judged had each situation."""

    def __init__(self) -> None:
        self.judged: Counter[object] = Counter()

    def choose(self, trials: Iterable[Trial], least: float = 0.0) -> Trial | None:
        """The first that ends badly; else the one with the rarest situations, if these weigh so much."""
        best: tuple[float, Trial | None, set[object]] = (least, None, set())
        for trial in trials:
            outcome = run(*trial, judged=False)
            if outcome.rejection is not None:
                return trial
            met = _situations(trial[0], outcome)
            if (weight := sum([(1 + self.judged[one]) ** -2 for one in met])) >= best[0]:
                best = weight, trial, met
        self.judged.update(best[2])
        return best[1]


def _situations(mapping: ProtocolMapping, outcome: Outcome) -> set[object]:
    """As far as the specification's sizes reach."""
    met: set[object] = set()
    for _, step in outcome.steps:
        if step.node not in mapping.faulty:
            if mapping.beyond(step.after):
                break
            met.add(situation(step))
    return met
