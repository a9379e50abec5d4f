"""Practical Byzantine Fault Tolerance: the three-phase protocol that orders operations, and view changes.

Section numbers refer to Castro and Liskov, OSDI 1999; see also TOCS 20(4), 2002. Names follow
pbft_messages.pspec. "Number" means sequence number. Clients, checkpoints, evidence and the replacement of
replicas are in `impl.pbft.signed`.
"""

from dataclasses import dataclass, field
from typing import Any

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
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.signing import Signed, digest
from pyspec.runtime.core.turn import Turn, timer


@dataclass(frozen=True, slots=True)
class PrePrepare:
    """PRE-PREPARE: an operation, and the primary's vote that assigns it a sequence number."""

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
    """A prepared certificate: 2f + 1 matching PREPARE votes, where the primary's PRE-PREPARE counts as one."""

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
        """The sequence number of the sender's stable checkpoint."""
        return self.proof[0].number if self.proof else 0


@dataclass(frozen=True, slots=True)
class NewView(Signed):
    """NEW-VIEW: 2f + 1 VIEW-CHANGE messages. Each replica computes from them what is proposed again."""

    view: int
    changes: tuple[ViewChange, ...]


@dataclass
class State(state.State):
    """A replica's log by sequence number, and its view-change state.

    `begun` is the latest NEW-VIEW, and `settled` the last number that it assigns. `changes` has each replica's latest
    VIEW-CHANGE. `waited` counts the ticks spent waiting for `timed_request` or for a new view, and `failures`
    the timeouts since the last execution.
    """

    begun: NewView | None = None
    settled: int = 0
    accepted: Map[int, Accepted] = NONE
    prepared: Map[int, Prepared] = NONE
    changes: Map[str, ViewChange] = NONE
    waited: int = timer()
    failures: int = timer()
    timed_request: Operation | None = field(default=None, compare=False)

    @property
    def size(self) -> int:
        """The bytes of the operations accepted in this view. Those of earlier views may stay, so they do not count."""
        return sum([len(one.operation.data) for one in self.accepted.values() if one.view == self.view])


class Pbft(SignedOrder[State]):
    """The PBFT core: normal-case operation and view changes."""

    state = State
    orders = {"change_view": "change_view", "propose": "write", "heartbeat": "report"}

    # -------------------------------------------------------------------------------------- the three phases

    def propose(self, turn: Turn[State]) -> None:
        """As primary, assign sequence numbers to waiting operations, up to the high watermark."""
        s = turn.s
        if not s.active or s.primary != s.me or s.stopped:
            return
        mine = {number: one.operation for number, one in s.accepted.items() if one.view == s.view}
        in_flight = {operation for number, operation in mine.items() if number > s.replica.applied}
        # Numbers up to `settled` were assigned by the NEW-VIEW and must not be used again.
        last = max(s.low, s.settled, s.replica.applied, *mine)
        for _, operation in sorted(s.waiting.items()):
            has_room = last < s.high and s.size < 2 * s.options.checkpoint_bytes
            if has_room and operation not in in_flight:
                last += 1
                self.accept(turn, last, operation)

    def accept(self, turn: Turn[State], number: int, operation: Operation) -> None:
        """Accept an operation for a number in this view, and broadcast PREPARE, or PRE-PREPARE as primary."""
        s = turn.s
        accepted = Accepted(s.view, number, operation)
        s.accepted = s.accepted.set(number, accepted)
        # The vote is held until this record is durable. Otherwise a restarted replica could vote for a second
        # operation, which is a Byzantine fault.
        turn.persist(accepted)
        vote = self.vote(turn, Prepare, s.view, number, digest(operation))
        new = s.primary == s.me and number > s.settled
        turn.broadcast(PrePrepare(operation, vote) if new else vote)
        self.prepare(turn, number)

    def on_pre_prepare(self, turn: Turn[State], sender: str, m: PrePrepare) -> None:
        """Accept the primary's assignment of a sequence number if it meets the conditions of section 4.2."""
        s, vote = turn.s, m.vote
        self.count(turn, vote)  # a contradiction is evidence against the primary and ends this view
        accepted = s.accepted.get(vote.number)
        # One operation per view and number. Without this, a faulty primary could get two operations prepared.
        free = accepted is None or accepted.view < s.view
        ours = s.active and (vote.view, vote.by) == (s.view, s.primary) and vote.digest == digest(m.operation)
        # The watermarks keep a faulty primary from exhausting the sequence numbers or our memory, and `settled` keeps
        # it from overwriting what the NEW-VIEW carried over.
        inside = max(s.low, s.settled) < vote.number <= s.high and s.size < 4 * s.options.checkpoint_bytes
        # `count` stores a vote only if its signature is valid.
        counted = s.votes.get((Prepare.__name__, vote.number, vote.by)) == vote
        if ours and free and inside and counted and self.asked(s, m.operation):
            self.accept(turn, vote.number, m.operation)

    def on_prepare(self, turn: Turn[State], sender: str, m: Prepare) -> None:
        """Count another replica's PREPARE."""
        self.count(turn, m)
        self.prepare(turn, m.number)

    def prepare(self, turn: Turn[State], number: int) -> None:
        """Broadcast COMMIT once the operation is prepared, that is, 2f + 1 replicas have accepted it in this view."""
        s = turn.s
        accepted, prepared = s.accepted.get(number), s.prepared.get(number)
        if accepted is None or accepted.view != s.view:
            return
        if prepared and prepared.votes[0].view == s.view:
            return  # COMMIT was already sent
        # Section 4.2: two quorums share a correct replica, so at most one operation is prepared per view and number.
        votes = self.quorum(s, s.votes[Prepare.__name__, number, s.me])  # type: ignore[type-var]  # it is a Prepare
        if votes:
            certificate = Prepared(accepted.operation, votes)  # type: ignore[arg-type]  # likewise
            s.prepared = s.prepared.set(number, certificate)
            # The certificate must survive a crash: our VIEW-CHANGE has to report whatever we sent COMMIT for.
            turn.persist(certificate)
            vote = self.vote(turn, Commit, s.view, number, votes[0].digest)
            turn.broadcast(vote)
            self.commit(turn, vote)

    def on_commit(self, turn: Turn[State], sender: str, m: Commit) -> None:
        """Count another replica's COMMIT."""
        self.count(turn, m)
        self.commit(turn, m)

    def commit(self, turn: Turn[State], vote: Commit) -> None:
        """Decide the operation for a number once 2f + 1 replicas have sent matching COMMIT votes."""
        # Section 4.5.1: f + 1 correct replicas then hold a certificate, and every NEW-VIEW includes one of them.
        # Executing when merely prepared would let a later view assign the number to another operation.
        accepted = turn.s.accepted.get(vote.number)
        # A faulty primary may have sent us a different operation than the one that was committed.
        if accepted is not None and digest(accepted.operation) == vote.digest:
            votes = self.quorum(turn.s, vote)
            if votes:
                self.decide(turn, Committed(accepted.operation, votes))

    # ------------------------------------------------------------------------------------------ view changes

    def tick(self, turn: Turn[State]) -> None:
        """Start a view change when a request or a pending view change times out."""
        s = turn.s
        # Section 4.4: the timer follows one request and restarts only when that one stops waiting. Otherwise a primary
        # could starve one client by serving the others.
        if s.active and (s.timed_request is None or s.timed_request not in s.waiting.values()):
            s.timed_request = next((one for _, one in sorted(s.waiting.items())), None)
            s.waited = 0
        view_changes = [change for change in s.changes.values() if change.view >= s.view]
        # Section 4.5.2: during a view change the timer starts only with 2f + 1 VIEW-CHANGE messages. Otherwise an
        # isolated replica would run ahead through the views.
        waiting = s.timed_request is not None if s.active else len(view_changes) >= s.quorum
        if waiting:
            s.waited += 1
        # Section 4.5.2: the timeout doubles with each failure, here at most six times, to outlast message delays.
        if s.waited > s.options.patience << min(s.failures, 6):
            s.failures += 1
            self.change_view(turn)

    def executed(self, turn: Turn[State], *clients: str) -> None:
        """Reset the view-change backoff after an execution, and reply to the clients."""
        turn.s.failures = 0
        super().executed(turn, *clients)

    def change_view(self, turn: Turn[State], view: int = 0) -> None:
        """Stop voting in the current view and broadcast VIEW-CHANGE for `view`, by default the next one."""
        s = turn.s
        if not s.voting:
            return
        s.view = view or s.view + 1
        s.active, s.waited = False, 0
        prepared = tuple([one for _, one in sorted(s.prepared.items())])
        change = s.keys.sign(ViewChange(s.me, b"", s.view, s.stable.proof, prepared))
        s.changes = s.changes.set(s.me, change)
        # A restarted replica must not vote in the old view again: its VIEW-CHANGE would omit those votes.
        turn.persist(change)
        turn.note("change_view", view=s.view)
        turn.broadcast(change)
        self.lead(turn)

    def accuse(self, turn: Turn[State], evidence: Evidence) -> None:
        """Record evidence, and start a view change at once if it is against the current primary."""
        super().accuse(turn, evidence)
        if turn.s.active and turn.s.primary == evidence.one.by:
            self.change_view(turn)

    def sound(self, s: State, change: ViewChange) -> bool:
        """Whether a VIEW-CHANGE is signed by a member and proves its checkpoint and all its certificates."""
        return (
            change.by in s.members
            and s.keys.genuine(change)
            and s.current(change.view)
            # The checkpoint at which this configuration began is known to every member and needs no proof.
            and (change.low == s.start or self.proved(s, change.proof))
            and all(self.certified(s, change, one) for one in change.prepared)
        )

    def certified(self, s: State, change: ViewChange, one: Prepared) -> bool:
        """Whether a certificate is valid, comes from an earlier view, and lies between the sender's watermarks."""
        if not self.proved(s, one.votes):
            return False
        vote = one.votes[0]
        inside = change.low < vote.number <= change.low + 2 * s.options.checkpoint
        return inside and vote.view < change.view and vote.digest == digest(one.operation)

    def on_view_change(self, turn: Turn[State], sender: str, m: ViewChange) -> None:
        """Record a valid VIEW-CHANGE, and join the view change if f + 1 replicas are ahead."""
        s = turn.s
        known = s.changes.get(m.by)
        if (known is not None and m.view <= known.view) or not self.sound(s, m):
            return
        s.changes = s.changes.set(m.by, m)
        ahead = sorted([change.view for change in s.changes.values() if change.view > s.view])
        # Section 4.5.2: one of f + 1 replicas is correct, so we join without waiting for our timer. With fewer, faulty
        # replicas could force view changes at will.
        if len(ahead) >= s.weak_quorum:
            self.change_view(turn, ahead[0])
        self.lead(turn)

    def lead(self, turn: Turn[State]) -> None:
        """As primary of the new view, send NEW-VIEW once 2f + 1 replicas have sent VIEW-CHANGE for it."""
        s = turn.s
        changes = tuple([change for _, change in sorted(s.changes.items()) if change.view == s.view])
        if s.primary == s.me and not s.active and len(changes) >= s.quorum:
            begun = s.keys.sign(NewView(s.me, b"", s.view, changes[: s.quorum]))
            self.begin(turn, begun)

    def on_new_view(self, turn: Turn[State], sender: str, m: NewView) -> None:
        """Validate a NEW-VIEW and enter its view."""
        s = turn.s
        already_entered = m.view < s.view or (m.view == s.view and s.active)
        if already_entered or m.by != s.primary_of(m.view):
            return
        # Section 4.4: backups check the primary's work. With fewer than 2f + 1 distinct, valid VIEW-CHANGE messages
        # for this view, a faulty primary could leave out the certificate of a committed operation.
        senders = {change.by for change in m.changes if change.view == m.view}
        enough = len(senders) >= s.quorum and len(senders) == len(m.changes) and s.keys.genuine(m)
        if enough and all(s.changes.get(change.by) == change or self.sound(s, change) for change in m.changes):
            if m.view > s.view:
                self.change_view(turn, m.view)
            self.begin(turn, m)

    def begin(self, turn: Turn[State], begun: NewView) -> None:
        """Enter a new view: adopt its checkpoint, and vote for the operations that it carries over."""
        s = turn.s
        first, operations = proposals(begun)
        s.active, s.waited = True, 0
        s.begun, s.settled = begun, settled(begun)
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
        """Retransmit our VIEW-CHANGE, and the NEW-VIEW if we have entered the view."""
        s = turn.s
        if s.me in s.changes:
            turn.send(node, s.changes[s.me])
            if s.active and s.begun is not None:
                turn.send(node, s.begun)

    def repeat_votes(self, turn: Turn[State], node: str, executed: int) -> None:
        """Retransmit the PRE-PREPARE and our own votes for each uncommitted number after `executed`."""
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
        """Discard the log up to the stable checkpoint (section 4.3)."""
        s.accepted, s.prepared = after(s.accepted, s.low), after(s.prepared, s.low)

    def reset_configuration(self, s: State) -> None:
        """Discard the log and the view changes of the configuration that has ended."""
        s.accepted = s.prepared = s.changes = NONE
        s.begun, s.settled, s.waited = None, 0, 0

    def records(self, s: State) -> tuple[Any, ...]:
        """Return the records to keep beside the stable checkpoint: view messages, accepted operations, certificates."""
        views = [record for record in (s.begun, s.changes.get(s.me)) if record is not None]
        logs = [record for log in (s.accepted, s.prepared) for _, record in sorted(log.items())]
        return (*super().records(s), *views, *logs)

    def restore(self, turn: Turn[State], records: tuple[Any, ...]) -> None:
        """Replay the records and sign our votes again, so that a restart cannot contradict an earlier vote."""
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
    """Return the latest stable checkpoint in a NEW-VIEW, and the operations for the numbers after it.

    This is the set O of section 4.4. For each number the certificate of the highest view wins, because an older one may
    have been superseded by a committed operation. A number without a certificate gets the null request.
    """
    first = max([change.low for change in begun.changes])
    certificates = [one for change in begun.changes for one in change.prepared]
    newest = {one.votes[0].number: one.operation for one in sorted(certificates, key=lambda one: one.votes[0].view)}
    return first, [newest.get(number, NULL) for number in range(first + 1, max(newest, default=0) + 1)]


def settled(begun: NewView) -> int:
    """Return the last sequence number that a NEW-VIEW assigns."""
    first, operations = proposals(begun)
    return first + len(operations)
