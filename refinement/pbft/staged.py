"""Situations that runs seldom come to, staged aside with everybody's signature: what would this replica do?"""

from dataclasses import replace
from random import Random
from typing import Any

from impl.pbft import PROTOCOL
from impl.pbft.core import Accepted, NewView, Prepared, State, ViewChange
from impl.pbft.signed.members import command_of
from impl.pbft.signed.messages import NULL, Commit, Committed, Evidence, Operation, Prepare
from pyspec.refine.checker.refiner import Rejection
from pyspec.refine.checker.source import named
from pyspec.refine.mapping import Step
from pyspec.runtime.core.effects import Receive
from pyspec.runtime.core.packing import pack
from pyspec.runtime.core.signing import Keys, digest
from refinement.pbft.configurations import written
from refinement.shared.aside import refuse


def check(step: Step) -> None:
    """After a new view, and now and then after a vote or an operation."""
    s = step.after
    if type(s.keys) is not Keys or not s.voting or not isinstance(step.event, Receive):
        return
    for record in written(step):
        if isinstance(record, NewView) and s.begun is not step.before.begun:
            _two_certificates(s, step.event, Random(f"{s.me} {s.view} {step.event.clock}"))
        elif (
            isinstance(record, Committed) and record.votes[0].number == s.replica.applied and s.replica.applied % 3 == 1
        ):
            _ordered_again(s, step.event, record.operation)
            _overtaken(s, step.event)
            _after_the_end(s, step.event)
        elif isinstance(record, Accepted) and record.number % 5 == 1 and record.number not in s.committed:
            _committed_elsewhere(s, step.event, record)


def handover(step: Step) -> None:
    """In the step that ends a configuration."""
    s = step.after
    if isinstance(step.event, Receive) and len(s.handovers) > len(step.before.handovers) and type(s.keys) is Keys:
        _under_way(step.before, step.event, s.low + 2)


def _given(s: State, event: Receive) -> Step:
    return Step(s.me, event, s, *PROTOCOL.step(s, event))


def _votes(s: State, kind: Any, view: int, number: int, operation: Operation) -> Any:
    return tuple([s.keys.sign(kind(node, b"", view, number, digest(operation))) for node in s.members])


def _two_certificates(s: State, event: Receive, random: Random) -> None:
    """Of two certificates for a number the later one counts, and the gap before it gets the null request."""
    view, number = s.view + 3, s.low + 2
    view += s.primary_of(view) == s.me
    older, newer = (s.keys.sign(Operation(name, b"", 1, pack(((b"GET", b"a"),)))) for name in random.sample("xy", 2))
    told: list[tuple[Prepared, ...]] = [()] * (s.quorum - 2)
    told += [(Prepared(one, _votes(s, Prepare, view - age, number, one)),) for one, age in ((older, 2), (newer, 1))]
    random.shuffle(told)
    changes = tuple([s.keys.sign(ViewChange(by, b"", view, s.stable.proof, one)) for by, one in zip(s.members, told)])
    begun = s.keys.sign(NewView(s.primary_of(view), b"", view, changes))
    made = _given(s, replace(event, message=begun))
    found = {one.number: one.operation for one in made.after.accepted.values() if one.view == view}
    if found != {number - 1: NULL, number: newer}:
        refuse(
            made,
            f"given a NEW-VIEW that shows for number {number} a certificate for {older.by} and a later one for "
            f"{newer.by}, {s.me} would accept { {number: one.by or 'null' for number, one in found.items()} }",
        )


def _ordered_again(s: State, event: Receive, operation: Operation) -> None:
    """A faulty primary may give an operation a second number."""
    if s.replica.applied + 2 not in s.committed:
        made = _ordered(s, event, operation)
        if (made.after.replica.value, made.after.replica.clients) != (s.replica.value, s.replica.clients):
            again = f"operation {operation.number} of {operation.by} again"
            refuse(made, f"{s.me} would execute {again} under the next number")


def _ordered(s: State, event: Receive, *operations: Operation) -> Step:
    """These get the replica's next numbers; it hears of the last one first. Its last step."""
    for number, one in reversed(list(enumerate(operations, s.replica.applied + 1))):
        made = _given(s, replace(event, message=Committed(one, _votes(s, Commit, s.view, number, one))))
        s = made.after
    return made


def _operation(s: State, command: Any, number: int = 1 << 60) -> Operation:
    return s.keys.sign(Operation("stranger", b"", number, pack((command,))))


def _committed_elsewhere(s: State, event: Receive, accepted: Accepted) -> None:
    """A faulty primary has given the number to another operation at all other replicas."""
    for vote in _votes(s, Commit, accepted.view, accepted.number, _operation(s, (b"GET", b"a"))):
        if vote.by != s.me:
            made = _given(s, replace(event, sender=vote.by, message=vote))
            s = made.after
            if accepted.number in s.committed:
                refuse(made, f"given commits for another operation as {accepted.number}, {s.me} would execute its own")


def _under_way(s: State, event: Receive, number: int) -> None:
    """A configuration ends while a later number is prepared and committed, and a replica has left the view."""
    other = next(node for node in s.members if node != s.me)
    busy = replace(
        s,
        accepted=s.accepted.set(number, Accepted(s.view, number, NULL)),
        prepared=s.prepared.set(number, Prepared(NULL, _votes(s, Prepare, s.view, number, NULL))),
        committed=s.committed.set(number, Committed(NULL, _votes(s, Commit, s.view, number, NULL))),
        changes=s.changes.set(other, s.keys.sign(ViewChange(other, b"", s.view + 1, s.stable.proof, ()))),
    )
    made = _given(busy, event)
    then = made.after
    votes = (one.votes[0] for one in (*then.prepared.values(), *then.committed.values()))
    for one in (*votes, *then.accepted.values(), *then.changes.values()):
        if one.view < then.first_view:
            refuse(made, f"{s.me} would keep {one} of a configuration that has ended")


def _overtaken(s: State, event: Receive) -> None:
    """A request that comes after a later one of its client gets no results."""
    if s.replica.applied + 1 not in s.committed:
        later = _operation(s, (b"INCR", b"a"))
        if results := _ordered(s, event, later).after.replica.answers(later.by, later.number - 1):
            title = f"{s.me} would answer an earlier operation of a client with {results}, the results of its last"
            raise Rejection("demand", f"{title}, by {named(s.replica.answers)}")


def _after_the_end(s: State, event: Receive) -> None:
    """What is committed after a replacement is void."""
    culprit, last = s.members[-1], s.replica.applied + 1
    if s.roster.can_replace(s.replica.replaced, culprit) and max(s.committed, default=0) < last:
        evidence = Evidence(*[s.keys.sign(Prepare(culprit, b"", s.view, 1, mark)) for mark in (b"a", b"b")])
        made = _ordered(s, event, _operation(s, command_of(evidence)), NULL)
        if made.after.replica.applied > last:
            refuse(made, f"{s.me} would execute number {last + 1}, though {last} has ended its configuration")
