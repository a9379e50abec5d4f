"""Finds the commands of a client run in the nodes' steps and oplogs."""

from typing import Any

import bson

from impl.replica_set import OpTime, State
from pyspec.refine.mapping import Step
from pyspec.refine.mapping.wire_clients import Conversation, Exchange
from pyspec.runtime.core.effects import Request


def find_steps(steps: list[Step], conversation: Conversation) -> dict[Exchange, Step]:
    """The step in which each command reached the core, in the order of these steps."""
    found = {}
    for step in steps:
        if isinstance(step.event, Request):
            ((_, _, (_, data)),) = step.event.commands
            command: Any = bson.decode(data)
            found[conversation[command["comment"]]] = step
    return found


def logged_at(step: Step | None) -> OpTime | None:
    """The entry that a request has appended, if any."""
    return None if step is None or step.after.end == step.before.end else step.after.oplog[-1]


def entry_at(state: State, position: int) -> OpTime | None:
    """The entry at a position of a node's oplog. Its term and position identify it and all entries before it."""
    return next(((term, position) for term, end in state.oplog if position <= end), None)
