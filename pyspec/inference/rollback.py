"""Steps that a crash undid.

A program may change its state in memory and write it to disk later. If it crashes in between, and no other node
depends on the change, the run is as correct as one in which those steps never happened.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from pyspec.inference.observations import Change, Observation
from pyspec.inference.views import View


class Rollback(NamedTuple):
    """A run without the steps that a crash undid. It is `unnoticed` if the node sent nothing in those steps."""

    observations: list[Observation]
    unnoticed: bool


def rolled_back(observations: Sequence[Observation], crash: Change, stable: set[str]) -> Rollback | None:
    """Return the run in which the node stayed at its last view that agrees best with what survived the crash.

    Return None if that is its last view anyway. `stable` names the variables that survive a crash.
    """
    survived = {shown.variable: shown.pattern for shown in crash.view if shown.variable in stable}

    def lost(view: View) -> int:
        return sum(shown.pattern != survived.get(shown.variable, shown.pattern) for shown in view)

    views: list[tuple[int, View]] = []
    for index in range(crash.index - 1, -1, -1):
        observation = observations[index]
        if observation.node == crash.node and observation.view is not None:
            views.append((index, observation.view))
    kept, view = min(views, key=lambda pair: lost(pair[1]), default=(0, ()))
    if not views or lost(view) == lost(views[0][1]):
        return None
    undone = [index for index, _ in views if index > kept]
    changed = list(observations)
    for index in undone:
        changed[index] = changed[index]._replace(view=view)
    return Rollback(changed, not any(observations[index].sent for index in undone))
