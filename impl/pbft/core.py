"""The normal case, checkpoints and watermarks (sections 4.2 and 4.3 of the paper)."""

import hashlib
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, TypeVar

from impl.pbft import replica
from impl.pbft.members import contradict, convicts
from impl.pbft.messages import (
    Accepted,
    Checkpoint,
    Commit,
    Committed,
    Evidence,
    Operation,
    Prepare,
    Prepared,
    PrePrepare,
    Stable,
    Vote,
)
from impl.pbft.state import State
from impl.runtime.core.effects import Rewrite
from impl.runtime.core.signing import digest
from impl.runtime.core.turn import Core, Turn
from impl.runtime.services.machine import StateMachine
from impl.runtime.services.sessions import NONE

V = TypeVar("V", Prepare, Commit, Checkpoint)


class Agreement(Core):
    """How replicas agree on an operation for each number, and forget what all of them need no longer."""

    def __init__(self, machine: StateMachine) -> None:
        super().__init__()
        self.machine = machine

    def executed(self, turn: Turn[State], *clients: str) -> None:
        """Operations of these clients may have been executed."""
        raise NotImplementedError

    def records(self, s: State) -> tuple[Any, ...]:
        """What a disk must hold besides the stable checkpoint."""
        raise NotImplementedError

    # ---------------------------------------------------------------------------------------------- votes

    def vote(self, turn: Turn[State], kind: type[V], view: int, number: int, mark: bytes) -> V:
        """A vote of this replica, signed, and counted here."""
        vote = turn.s.keys.sign(kind(turn.s.me, b"", view, number, mark))
        turn.s.votes = turn.s.votes.set((kind.__name__, number, vote.by), vote)
        return vote

    def count(self, turn: Turn[State], vote: Prepare | Commit | Checkpoint) -> None:
        """Keep a vote, the latest one of its replica. Two of one view that differ are evidence against it."""
        s, key = turn.s, (type(vote).__name__, vote.number, vote.by)
        old = s.votes.get(key)
        near = min(s.low, s.replica.applied) < vote.number <= s.high + 2 * s.options.checkpoint
        if old == vote or not near or not s.current(vote.view) or vote.by not in s.members or not s.keys.genuine(vote):
            return
        if old is None or old.view < vote.view:
            s.votes = s.votes.set(key, vote)
        elif contradict(old, vote):
            self.accuse(turn, Evidence(old, vote))

    def quorum(self, s: State, vote: V) -> tuple[V, ...]:
        """2f + 1 votes like this one, if there are so many."""
        found = [s.votes.get((type(vote).__name__, vote.number, node)) for node in s.members]
        same = [one for one in found if one is not None and (one.view, one.digest) == (vote.view, vote.digest)]
        return tuple(same) if len(same) >= s.quorum else ()  # type: ignore[arg-type]  # they are of one kind

    def proved(self, s: State, votes: Sequence[Vote]) -> bool:
        """Whether these are votes of 2f + 1 replicas for the same."""
        return (
            len({vote.by for vote in votes} & {*s.members}) >= s.quorum
            and len({(type(vote), vote.view, vote.number, vote.digest) for vote in votes}) == 1
            and s.current(votes[0].view)
            and all(map(s.keys.genuine, votes))
        )

    def accuse(self, turn: Turn[State], evidence: Evidence) -> None:
        """Remember that a replica is faulty, and show it to the others."""
        s, culprit = turn.s, evidence.one.by
        if culprit not in s.evidence:
            s.evidence = s.evidence.set(culprit, evidence)
            turn.persist(evidence)
            turn.note("faulty", replica=culprit, said=type(evidence.one).__name__, number=evidence.one.number)
            turn.broadcast(evidence)

    def on_evidence(self, turn: Turn[State], sender: str, m: Evidence) -> None:
        """Whoever sees it can check it."""
        s = turn.s
        if m.one.by in s.members and convicts(s.keys, m):
            self.accuse(turn, m)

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

    def asked(self, s: State, operation: Operation) -> bool:
        """Whether a client has signed this, and every replica can execute it."""
        return s.keys.genuine(operation) and replica.valid(self.machine, s.keys, operation)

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

    def on_committed(self, turn: Turn[State], sender: str, m: Committed) -> None:
        """What another replica has executed, with its proof."""
        if self.proved(turn.s, m.votes) and digest(m.operation) == m.votes[0].digest:
            self.decide(turn, m)

    def decide(self, turn: Turn[State], committed: Committed) -> None:
        """Execute what is committed, in the order of the numbers."""
        s, number = turn.s, committed.votes[0].number
        if number in s.committed or not s.replica.applied < number <= s.high + 2 * s.options.checkpoint:
            return
        s.committed = s.committed.set(number, committed)
        turn.persist(committed)
        self.execute(turn)
        self.propose(turn)

    def execute(self, turn: Turn[State]) -> None:
        """Execute all that comes next."""
        s = turn.s
        while s.replica.applied + 1 in s.committed and not s.stopped:
            operation, floor = s.committed[s.replica.applied + 1].operation, s.replica.floor
            s.replica = replica.apply(self.machine, s.replica, operation, s.options.most_clients, s.roster)
            self.executed(turn, operation.by, *(s.waiting if s.replica.floor != floor else ()))
            large = s.replica.size >= s.options.checkpoint_bytes
            if s.replica.applied % s.options.checkpoint == 0 or large or s.stopped:
                self.checkpoint(turn)

    # ------------------------------------------------------------------------------------------ checkpoints

    def checkpoint(self, turn: Turn[State]) -> None:
        """CHECKPOINT: what the state is now."""
        s = turn.s
        s.replica = replace(s.replica, size=0)
        data = replica.dump(self.machine, s.replica)
        s.states = s.states.set(s.replica.applied, data)
        vote = self.vote(turn, Checkpoint, s.first_view, s.replica.applied, hashlib.sha256(data).digest())
        turn.broadcast(vote)
        self.settle(turn, vote)

    def on_checkpoint(self, turn: Turn[State], sender: str, m: Checkpoint) -> None:
        """Another replica's state."""
        self.count(turn, m)
        self.settle(turn, m)

    def settle(self, turn: Turn[State], vote: Checkpoint) -> None:
        """2f + 1 replicas had the same state: it is stable, and what led to it can be forgotten."""
        s, proof = turn.s, self.quorum(turn.s, vote)
        proof = s.stable.proof if vote.number == s.low else proof
        data = s.states.get(vote.number, b"")
        if proof and s.lacks(vote.number) and hashlib.sha256(data).digest() == proof[0].digest:
            self.advance(turn, Stable(proof, data))
            self.propose(turn)

    def advance(self, turn: Turn[State], stable: Stable) -> None:
        """Move the watermarks. What is known to be stable, but not here, has yet to be fetched."""
        s, low = turn.s, stable.proof[0].number
        s.stable = stable
        s.accepted, s.prepared = after(s.accepted, low), after(s.prepared, low)
        s.states = after(s.states, low)
        s.votes = NONE.update({key: vote for key, vote in s.votes.items() if key[1] > min(low, s.replica.applied)})
        if stable.data:
            s.committed = after(s.committed, low)
            turn.note("stable", number=low)
            turn.out.append(Rewrite((stable, *self.records(s))))
        else:
            turn.persist(stable)

    def on_stable(self, turn: Turn[State], sender: str, m: Stable) -> None:
        """The state that this replica lacks: its digest has 2f + 1 signatures, so it does not matter who sends it."""
        s = turn.s
        if not m.proof or not self.proved(s, m.proof) or hashlib.sha256(m.data).digest() != m.proof[0].digest:
            return
        number = m.proof[0].number
        if not s.lacks(number):
            return
        if number > s.replica.applied:
            s.replica = replica.load(self.machine, m.data)
            turn.note("install", number=number)
        self.advance(turn, m)
        self.executed(turn, *s.waiting)
        self.execute(turn)
        self.propose(turn)


def after(log: Any, number: int) -> Any:
    """What a log holds after a number."""
    return NONE.update({place: one for place, one in log.items() if place > number})
