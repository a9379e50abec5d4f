"""Practical Byzantine Fault Tolerance: three phases give each operation a number; a view change deposes a primary.

Castro and Liskov, OSDI 1999, sections 4.2 and 4.4; TOCS 20(4), 2002. The names are those of specs/pbft_messages.pspec;
clients, checkpoints, evidence and the replacement of replicas are those of `impl.pbft.signed`.
"""

from dataclasses import dataclass, field
from typing import Any

from immutables import Map

from impl.pbft.signed import state
from impl.pbft.signed.checkpoints import after
from impl.pbft.signed.messages import (
    NULL,
    Checkpoint,
    Commit,
    Committed,
    Evidence,
    Operation,
    Prepare,
    Stable,
)
from impl.pbft.signed.service import SignedOrder
from impl.shared.sessions import NONE
from pyspec.runtime.core.signing import Signed, digest
from pyspec.runtime.core.turn import Turn, timer


@dataclass(frozen=True, slots=True)
class PrePrepare:
    """PRE-PREPARE: an operation, and the vote of the primary, which gives it a number."""

    operation: Operation
    vote: Prepare


@dataclass(frozen=True, slots=True)
class Accepted:
    """Record: the operation for which this replica has voted in a view."""

    view: int
    number: int
    operation: Operation


@dataclass(frozen=True, slots=True)
class Prepared:
    """A certificate: 2f + 1 votes to prepare an operation."""

    operation: Operation
    votes: tuple[Prepare, ...]


@dataclass(frozen=True, slots=True)
class ViewChange(Signed):
    """VIEW-CHANGE: the stable checkpoint with its proof, and the certificates for the numbers after it."""

    view: int
    proof: tuple[Checkpoint, ...]
    prepared: tuple[Prepared, ...]

    @property
    def low(self) -> int:
        """The number of the checkpoint."""
        return self.proof[0].number if self.proof else 0


@dataclass(frozen=True, slots=True)
class NewView(Signed):
    """NEW-VIEW: what 2f + 1 replicas have told about the views before; what is proposed again follows from that."""

    view: int
    changes: tuple[ViewChange, ...]


@dataclass
class State(state.State):
    """The log, by number; who has left which view. Up to `settled` numbers are what the view has `begun` with."""

    begun: NewView | None = None
    settled: int = 0
    accepted: Map[int, Accepted] = NONE
    prepared: Map[int, Prepared] = NONE
    changes: Map[str, ViewChange] = NONE
    patient: int = timer()
    failures: int = timer()
    watched: Operation | None = field(default=None, compare=False)

    @property
    def size(self) -> int:
        """The bytes of this view's operations between the watermarks. What an earlier one has left may never go."""
        return sum([len(one.operation.data) for one in self.accepted.values() if one.view == self.view])


class Pbft(SignedOrder[State]):
    """The core."""

    state = State
    orders = {"change_view": "change_view", "propose": "write", "heartbeat": "report"}

    # -------------------------------------------------------------------------------------- the three phases

    def propose(self, turn: Turn[State]) -> None:
        """The primary gives the next numbers to the operations that wait, as far as the window reaches."""
        s = turn.s
        if not s.active or s.primary != s.me or s.stopped:
            return
        mine = {number: one.operation for number, one in s.accepted.items() if one.view == s.view}
        under_way = {operation for number, operation in mine.items() if number > s.replica.applied}
        last = max(s.low, s.settled, s.replica.applied, *mine)
        for _, operation in sorted(s.waiting.items()):
            if operation not in under_way and last < s.high and s.size < 2 * s.options.checkpoint_bytes:
                last += 1
                self.accept(turn, last, operation)

    def accept(self, turn: Turn[State], number: int, operation: Operation) -> None:
        """PREPARE, or PRE-PREPARE: in this view this replica accepts nothing else for the number."""
        s = turn.s
        accepted = Accepted(s.view, number, operation)
        s.accepted = s.accepted.set(number, accepted)
        turn.persist(accepted)
        vote = self.vote(turn, Prepare, s.view, number, digest(operation))
        new = s.primary == s.me and number > s.settled
        turn.broadcast(PrePrepare(operation, vote) if new else vote)
        self.prepare(turn, number)

    def on_pre_prepare(self, turn: Turn[State], sender: str, m: PrePrepare) -> None:
        """The primary of this view gives a number to an operation that its client has signed."""
        s, vote = turn.s, m.vote
        self.count(turn, vote)  # if it contradicts an earlier one, this view has ended
        accepted = s.accepted.get(vote.number)
        free = accepted is None or accepted.view < s.view
        ours = s.active and (vote.view, vote.by) == (s.view, s.primary) and vote.digest == digest(m.operation)
        inside = max(s.low, s.settled) < vote.number <= s.high and s.size < 4 * s.options.checkpoint_bytes
        counted = s.votes.get((Prepare.__name__, vote.number, vote.by)) == vote
        if ours and free and inside and counted and self.asked(s, m.operation):
            self.accept(turn, vote.number, m.operation)

    def on_prepare(self, turn: Turn[State], sender: str, m: Prepare) -> None:
        """Another replica has accepted something."""
        self.count(turn, m)
        self.prepare(turn, m.number)

    def prepare(self, turn: Turn[State], number: int) -> None:
        """COMMIT, once 2f + 1 replicas have accepted the same in this view: later views will know of it."""
        s = turn.s
        accepted, prepared = s.accepted.get(number), s.prepared.get(number)
        if accepted is None or accepted.view != s.view or (prepared and prepared.votes[0].view == s.view):
            return
        votes = self.quorum(s, s.votes[Prepare.__name__, number, s.me])  # type: ignore[type-var]  # it is a Prepare
        if votes:
            certificate = Prepared(accepted.operation, votes)  # type: ignore[arg-type]  # likewise
            s.prepared = s.prepared.set(number, certificate)
            turn.persist(certificate)
            vote = self.vote(turn, Commit, s.view, number, votes[0].digest)
            turn.broadcast(vote)
            self.commit(turn, vote)

    def on_commit(self, turn: Turn[State], sender: str, m: Commit) -> None:
        """Another replica has a certificate."""
        self.count(turn, m)
        self.commit(turn, m)

    def commit(self, turn: Turn[State], vote: Commit) -> None:
        """2f + 1 replicas have a certificate: the operation has this number for ever."""
        accepted = turn.s.accepted.get(vote.number)
        if accepted is not None and digest(accepted.operation) == vote.digest:
            votes = self.quorum(turn.s, vote)
            if votes:
                self.decide(turn, Committed(accepted.operation, votes))

    # ------------------------------------------------------------------------------------------ view changes

    def tick(self, turn: Turn[State]) -> None:
        """Who waits too long, for the same operation or for a new view, wants the next view."""
        s = turn.s
        if s.active and (s.watched is None or s.watched not in s.waiting.values()):
            s.watched, s.patient = next((one for _, one in sorted(s.waiting.items())), None), 0
        asked = [change for change in s.changes.values() if change.view >= s.view]
        if s.watched is not None if s.active else len(asked) >= s.quorum:
            s.patient += 1
        if s.patient > s.options.patience << min(s.failures, 6):
            s.failures += 1
            self.change_view(turn)

    def executed(self, turn: Turn[State], *clients: str) -> None:
        """This view works."""
        turn.s.failures = 0
        super().executed(turn, *clients)

    def change_view(self, turn: Turn[State], view: int = 0) -> None:
        """VIEW-CHANGE: no more votes in the old view; tell what is prepared. Without a number, into the next view."""
        s = turn.s
        if not s.voting:
            return
        s.view, s.active, s.patient = view or s.view + 1, False, 0
        prepared = tuple([one for _, one in sorted(s.prepared.items())])
        change = s.keys.sign(ViewChange(s.me, b"", s.view, s.stable.proof, prepared))
        s.changes = s.changes.set(s.me, change)
        turn.persist(change)
        turn.note("change_view", view=s.view)
        turn.broadcast(change)
        self.lead(turn)

    def accuse(self, turn: Turn[State], evidence: Evidence) -> None:
        """A primary that contradicts itself is not waited for."""
        super().accuse(turn, evidence)
        if turn.s.active and turn.s.primary == evidence.one.by:
            self.change_view(turn)

    def sound(self, s: State, change: ViewChange) -> bool:
        """Whether all that a VIEW-CHANGE tells is proved. Where the configuration has begun is known."""
        return (
            change.by in s.members
            and s.keys.genuine(change)
            and s.current(change.view)
            and (change.low == s.start or self.proved(s, change.proof))
            and all(self.certified(s, change, one) for one in change.prepared)
        )

    def certified(self, s: State, change: ViewChange, one: Prepared) -> bool:
        """Whether a certificate is one, of an earlier view, for a number in the window."""
        if not self.proved(s, one.votes):
            return False
        vote = one.votes[0]
        inside = change.low < vote.number <= change.low + 2 * s.options.checkpoint
        return inside and vote.view < change.view and vote.digest == digest(one.operation)

    def on_view_change(self, turn: Turn[State], sender: str, m: ViewChange) -> None:
        """Another replica has left a view. If f + 1 have, at least one of them is correct: follow them."""
        s = turn.s
        known = s.changes.get(m.by)
        if (known is not None and m.view <= known.view) or not self.sound(s, m):
            return
        s.changes = s.changes.set(m.by, m)
        ahead = sorted([change.view for change in s.changes.values() if change.view > s.view])
        if len(ahead) >= s.some:
            self.change_view(turn, ahead[0])
        self.lead(turn)

    def lead(self, turn: Turn[State]) -> None:
        """NEW-VIEW, by its primary, once 2f + 1 replicas have asked for it."""
        s = turn.s
        changes = tuple([change for _, change in sorted(s.changes.items()) if change.view == s.view])
        if s.primary == s.me and not s.active and len(changes) >= s.quorum:
            begun = s.keys.sign(NewView(s.me, b"", s.view, changes[: s.quorum]))
            self.begin(turn, begun)

    def on_new_view(self, turn: Turn[State], sender: str, m: NewView) -> None:
        """The primary shows why it may begin, and with what."""
        s = turn.s
        if m.view < s.view or (m.view == s.view and s.active) or m.by != s.primary_of(m.view):
            return
        whose = {change.by for change in m.changes if change.view == m.view}
        enough = len(whose) >= s.quorum and len(whose) == len(m.changes) and s.keys.genuine(m)
        if enough and all(s.changes.get(change.by) == change or self.sound(s, change) for change in m.changes):
            if m.view > s.view:
                self.change_view(turn, m.view)
            self.begin(turn, m)

    def begin(self, turn: Turn[State], begun: NewView) -> None:
        """Vote for what the view changes tell, and go on after it."""
        s = turn.s
        first, operations = proposals(begun)
        s.active, s.begun, s.settled, s.patient = True, begun, settled(begun), 0
        turn.persist(begun)
        if s.primary == s.me:
            turn.broadcast(begun)
        turn.note("new_view", view=s.view, primary=s.primary)
        if first > s.low:
            newest = max(begun.changes, key=lambda change: change.low)
            self.advance(turn, Stable(newest.proof, s.states.get(first, b"")))
        for number, operation in enumerate(operations, first + 1):
            if number > s.low and s.voting:
                self.accept(turn, number, operation)
        self.propose(turn)

    # ------------------------------------------------------------------------------ what was lost, and the disk

    def repeat_view(self, turn: Turn[State], node: str) -> None:
        """This replica's VIEW-CHANGE, and the NEW-VIEW."""
        s = turn.s
        if s.me in s.changes:
            turn.send(node, s.changes[s.me])
            if s.active and s.begun is not None:
                turn.send(node, s.begun)

    def repeat_votes(self, turn: Turn[State], node: str, executed: int) -> None:
        """Each operation as its primary has proposed it, and this replica's votes."""
        s = turn.s
        for number in sorted({*after(s.accepted, executed)} - {*s.committed}):
            one = s.accepted[number]
            proposed = s.votes.get((Prepare.__name__, number, s.primary_of(one.view)))
            if type(proposed) is Prepare and (proposed.view, proposed.digest) == (one.view, digest(one.operation)):
                turn.send(node, PrePrepare(one.operation, proposed))
            for kind in (Prepare, Commit):
                if (kind.__name__, number, s.me) in s.votes:
                    turn.send(node, s.votes[kind.__name__, number, s.me])

    def forget(self, s: State) -> None:
        """The log begins after the stable checkpoint."""
        s.accepted, s.prepared = after(s.accepted, s.low), after(s.prepared, s.low)

    def begin_anew(self, s: State) -> None:
        """What the replicas before a replacement have prepared is void."""
        s.accepted = s.prepared = s.changes = NONE
        s.begun, s.settled, s.patient = None, 0, 0

    def records(self, s: State) -> tuple[Any, ...]:
        """What was said in this view, and is not stable."""
        views = [record for record in (s.begun, s.changes.get(s.me)) if record is not None]
        logs = [record for log in (s.accepted, s.prepared) for _, record in sorted(log.items())]
        return (*super().records(s), *views, *logs)

    def restore(self, turn: Turn[State], records: tuple[Any, ...]) -> None:
        """What this replica has signed, it has signed."""
        SignedOrder.restore(self, turn, records)
        s = turn.s
        for record in records:
            if type(record) is Accepted:
                s.accepted = s.accepted.set(record.number, record)
            elif type(record) is Prepared:
                s.prepared = s.prepared.set(record.votes[0].number, record)
            elif type(record) is ViewChange:
                s.view, s.changes = record.view, s.changes.set(s.me, record)
            elif type(record) is NewView:
                s.begun = record
        if s.view > s.first_view:
            s.active = s.begun is not None and s.begun.view == s.view
            s.settled = settled(s.begun) if s.begun is not None and s.active else 0
        self.forget(s)
        for number, accepted in s.accepted.items():
            if accepted.view == s.view:
                self.vote(turn, Prepare, s.view, number, digest(accepted.operation))
        for number, prepared in s.prepared.items():
            self.vote(turn, Commit, prepared.votes[0].view, number, prepared.votes[0].digest)


def proposals(begun: NewView) -> tuple[int, list[Operation]]:
    """What a new view begins with: the newest stable checkpoint, and the operations of the numbers after it.

    For each the certificate of the newest view counts; a number without one gets the null request.
    """
    first = max([change.low for change in begun.changes])
    certificates = [one for change in begun.changes for one in change.prepared]
    newest = {one.votes[0].number: one.operation for one in sorted(certificates, key=lambda one: one.votes[0].view)}
    return first, [newest.get(number, NULL) for number in range(first + 1, max(newest, default=0) + 1)]


def settled(begun: NewView) -> int:
    """The last number that a new view begins with."""
    first, operations = proposals(begun)
    return first + len(operations)
