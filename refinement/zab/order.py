"""Reads the order of the tree's transactions from the nodes' logs."""

from dataclasses import dataclass, replace
from typing import Any

from impl.shared import sessions
from impl.zab.tree import TREE, ZNODES
from pyspec.refine.mapping import Step
from pyspec.runtime.core.effects import Command


@dataclass(frozen=True)
class Transaction:
    """A command of the tree, with its log time and the first step that executed it.

    `reign` is the number of seconds for which its leader had led when it proposed it. `via` is the zxid of the `move`
    that made its connection, or 0.
    """

    session: int
    request: Command
    time: int
    step: Step
    reign: float
    via: int = 0


def list_transactions(steps: list[Step]) -> list[Transaction]:
    """The transactions in the order of their zxids, which begin at 1."""
    found: list[Transaction] = []
    elected: dict[int, float] = {}
    reigns: dict[sessions.Entry, float] = {}

    def note(value: Any, commands: tuple[Command, ...], time: int, clock: int | None) -> Any:
        for one in (one for one in commands if one[0] == TREE):
            via, request = (one[4], one[5:]) if one[3] == "via" else (0, one[3:])
            found.append(Transaction(one[1], request, time, step, reigns[entry], via))
        return value, ()

    # An entry may be ordered twice. The nodes' own sessions, which other runs check, drop the second.
    recorder, replica = replace(ZNODES, execute=note), sessions.Replica(None)
    for step in steps:
        s = step.after
        if s.leads:
            reign = step.moment - elected.setdefault(s.epoch, step.moment)
            for entry in s.tail.values() if s.tail is not step.before.tail else ():
                reigns.setdefault(entry, reign)
        while replica.applied < s.executed:
            entry = s.copy.log.get(replica.applied + 1) or step.before.tail[replica.applied + 1]
            replica, _ = sessions.apply(recorder, replica, entry, s.options.most_sessions)
    return found


def tree_of(state: Any) -> Any:
    """A node's tree."""
    return state.replica.value.second
