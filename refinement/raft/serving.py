"""Checks the answers to Raft's clients, and the leader's records of reads, which `features.Reads` does not see."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from impl.raft import machine, messages
from impl.raft.state import LEADER
from impl.shared.keys import KEYS
from pyspec.refine.mapping import Step
from pyspec.refine.specification.cursor import SpecCursor
from pyspec.runtime.core.effects import Receive, Request
from refinement.raft._released import confirmed as confirmed
from refinement.raft._released import indexed as indexed
from refinement.shared import gateway


def check_invariants(spec: SpecCursor, step: Step) -> Iterator[str]:
    """Yields the violations in a step."""
    yield from rounds(spec, step)
    yield from kept_waiting(step)
    s = step.after
    entries = [*map(machine.ordered, s.log.between(max(step.before.applied, s.log.base) + 1, s.applied))]
    decided = len(spec.get("decided")) if isinstance(step.event, Request) else 0
    # The model of Redis accepts any answer to the commands of another machine.
    yield from gateway.check_invariants(
        spec, step, entries, decided, lambda value: value if s.machine is KEYS else KEYS.empty
    )


def rounds(spec: SpecCursor, step: Step) -> Iterator[str]:
    """Checks that the leader records no later round for a follower than that follower acknowledged in this term."""
    node, s = step.node, step.after
    replies: list[tuple[str, Any]] = [*step.sent(messages.AppendReply), *step.sent(messages.InstallReply)]
    for leader, reply in replies:
        key = ("round", reply.term, leader, node)
        spec.facts = spec.facts.set(key, max(reply.round, spec.facts.get(key, 0)))
    if s.role != LEADER or (step.before.role == LEADER and s.progress is step.before.progress):
        return
    for other, progress in s.progress.items():
        actual = spec.facts.get(("round", s.term, node, other), 0)
        if other != node and progress.round > actual:
            yield f"{node} believes that {other} has acknowledged round {progress.round} of term {s.term}, not {actual}"


def kept_waiting(step: Step) -> Iterator[str]:
    """Checks that a read is confirmed in the step that completes its majority.

    After a change of voters, the leader may notice the majority only at the next acknowledgement.
    """
    node, s = step.node, step.after
    sender = step.event.sender if isinstance(step.event, Receive) else None
    heard = sender in s.progress and s.progress[sender] is not step.before.progress.get(sender)
    if s.role == LEADER and heard and sender != node:
        for read in s.reads:
            acked = [v for v in s.members.voters if v == node or s.progress[v].round >= read.round]
            if read.index is not None and 2 * len(acked) > len(s.members.voters):
                yield f"{node} leaves a read of {read.origin} waiting; {acked} have acknowledged round {read.round}"


demands = check_invariants  # the released name
