"""Situations that runs seldom come to, staged aside with everybody's signature: what would this replica do?"""

from collections.abc import Iterator
from dataclasses import replace
from random import Random
from typing import Any

from impl.pbft import PROTOCOL
from impl.pbft.core import NewView, Prepared, State, ViewChange
from impl.runtime.core.effects import Receive
from impl.runtime.core.packing import pack
from impl.runtime.core.signing import Keys, digest
from impl.runtime.services.signed.messages import NULL, Commit, Committed, Operation, Prepare
from refinement.harness.mapping import Step
from refinement.pbft.configurations import written


def demands(step: Step) -> Iterator[str]:
    """After a new view, and now and then after an operation."""
    s = step.after
    if type(s.keys) is not Keys or not s.voting or not isinstance(step.event, Receive):
        return
    for record in written(step):
        if isinstance(record, NewView) and s.begun is not step.before.begun:
            yield from _two_certificates(s, step.event, Random(f"{s.me} {s.view} {step.event.clock}"))
        elif (
            isinstance(record, Committed) and record.votes[0].number == s.replica.applied and s.replica.applied % 3 == 1
        ):
            yield from _ordered_again(s, step.event, record.operation)


def _votes(s: State, kind: Any, view: int, number: int, operation: Operation) -> Any:
    return tuple([s.keys.sign(kind(node, b"", view, number, digest(operation))) for node in s.members])


def _two_certificates(s: State, event: Receive, random: Random) -> Iterator[str]:
    """Of two certificates for a number the later one counts, and the gap before it gets the null request."""
    view, number = s.view + 3, s.low + 2
    view += s.primary_of(view) == s.me
    older, newer = (s.keys.sign(Operation(name, b"", 1, pack(((b"GET", b"a"),)))) for name in random.sample("xy", 2))
    told: list[tuple[Prepared, ...]] = [()] * (s.quorum - 2)
    told += [(Prepared(one, _votes(s, Prepare, view - age, number, one)),) for one, age in ((older, 2), (newer, 1))]
    random.shuffle(told)
    changes = tuple([s.keys.sign(ViewChange(by, b"", view, s.stable.proof, one)) for by, one in zip(s.members, told)])
    begun = s.keys.sign(NewView(s.primary_of(view), b"", view, changes))
    after, _ = PROTOCOL.step(s, replace(event, message=begun))
    found = {one.number: one.operation for one in after.accepted.values() if one.view == view}
    if found != {number - 1: NULL, number: newer}:
        yield (
            f"given a NEW-VIEW that shows for number {number} a certificate for {older.by} and a later one for "
            f"{newer.by}, {s.me} would accept { {number: one.by or 'null' for number, one in found.items()} }"
        )


def _ordered_again(s: State, event: Receive, operation: Operation) -> Iterator[str]:
    """A faulty primary may give an operation a second number."""
    if s.replica.applied + 2 not in s.committed:
        again = Committed(operation, _votes(s, Commit, s.view, s.replica.applied + 1, operation))
        after, _ = PROTOCOL.step(s, replace(event, message=again))
        if (after.replica.value, after.replica.clients) != (s.replica.value, s.replica.clients):
            yield f"{s.me} would execute operation {operation.number} of {operation.by} again under the next number"
