"""Execution, checkpoints, watermarks and state transfer (Castro and Liskov 1999, section 4.3)."""

import hashlib
from dataclasses import replace
from typing import Any

from impl.pbft.signed import replica
from impl.pbft.signed.messages import Checkpoint, Committed, Stable
from impl.pbft.signed.state import State
from impl.pbft.signed.votes import Votes
from impl.shared.machine import StateMachine
from impl.shared.sessions import NONE
from pyspec.runtime.core.effects import Rewrite
from pyspec.runtime.core.signing import digest
from pyspec.runtime.core.turn import Turn


class Checkpoints[S: State](Votes[S]):
    """Executes committed operations and truncates the log at stable checkpoints."""

    def __init__(self, machine: StateMachine) -> None:
        super().__init__()
        self.machine = machine

    def propose(self, turn: Turn[S]) -> None:
        """Core hook: assign sequence numbers to waiting operations, if this replica is the primary."""
        raise NotImplementedError

    def forget(self, s: S) -> None:
        """Core hook: discard the log at and below the low watermark."""
        raise NotImplementedError

    def executed(self, turn: Turn[S], *clients: str) -> None:
        """Called when operations of these clients may have been executed."""
        raise NotImplementedError

    def records(self, s: S) -> tuple[Any, ...]:
        """Return the records to keep on disk beside the stable checkpoint."""
        return (*s.handovers, *[record for log in (s.committed, s.evidence) for _, record in sorted(log.items())])

    def on_committed(self, turn: Turn[S], sender: str, m: Committed) -> None:
        """Decide an operation that another replica sends with a valid commit certificate."""
        if self.proved(turn.s, m.votes) and digest(m.operation) == m.votes[0].digest:
            self.decide(turn, m)

    def decide(self, turn: Turn[S], committed: Committed) -> None:
        """Persist a committed operation and execute as far as possible."""
        s, number = turn.s, committed.votes[0].number
        if number in s.committed or not s.replica.applied < number <= s.high + 2 * s.options.checkpoint:
            return
        s.committed = s.committed.set(number, committed)
        turn.persist(committed)
        self.execute(turn)
        self.propose(turn)

    def execute(self, turn: Turn[S]) -> None:
        """Execute committed operations in sequence order up to the first gap, taking checkpoints when due."""
        s = turn.s
        # Nothing after a replacement is executed: the next configuration assigns those numbers again.
        while s.replica.applied + 1 in s.committed and not s.stopped:
            operation, floor = s.committed[s.replica.applied + 1].operation, s.replica.floor
            s.replica = replica.apply(self.machine, s.replica, operation, s.options.most_clients, s.roster)
            self.executed(turn, operation.by, *(s.waiting if s.replica.floor != floor else ()))
            large = s.replica.size >= s.options.checkpoint_bytes
            # These conditions depend only on replicated state, so all correct replicas checkpoint at the same numbers.
            if s.replica.applied % s.options.checkpoint == 0 or large or s.stopped:
                self.checkpoint(turn)

    def checkpoint(self, turn: Turn[S]) -> None:
        """Snapshot the state and broadcast a CHECKPOINT vote with its digest."""
        s = turn.s
        s.replica = replace(s.replica, size=0)
        data = replica.dump(self.machine, s.replica)
        s.states = s.states.set(s.replica.applied, data)
        vote = self.vote(turn, Checkpoint, s.first_view, s.replica.applied, hashlib.sha256(data).digest())
        turn.broadcast(vote)
        self.settle(turn, vote)

    def on_checkpoint(self, turn: Turn[S], sender: str, m: Checkpoint) -> None:
        """Count another replica's CHECKPOINT."""
        self.count(turn, m)
        self.settle(turn, m)

    def settle(self, turn: Turn[S], vote: Checkpoint) -> None:
        """Make a checkpoint stable once 2f + 1 replicas have signed its digest and our own state matches."""
        s, proof = turn.s, self.quorum(turn.s, vote)
        # A NEW-VIEW may have supplied the proof before we executed this far.
        proof = s.stable.proof if vote.number == s.low else proof
        data = s.states.get(vote.number, b"")
        if proof and s.lacks(vote.number) and hashlib.sha256(data).digest() == proof[0].digest:
            self.advance(turn, Stable(proof, data))
            self.propose(turn)

    def advance(self, turn: Turn[S], stable: Stable) -> None:
        """Advance the watermarks to a stable checkpoint. If its state is missing, it is fetched later."""
        s, low = turn.s, stable.proof[0].number
        s.stable = stable
        self.forget(s)
        s.states = after(s.states, low)
        s.votes = NONE.update({key: vote for key, vote in s.votes.items() if key[1] > min(low, s.replica.applied)})
        if stable.data:
            s.committed = after(s.committed, low)
            turn.note("stable", number=low)
            turn.out.append(Rewrite((stable, *self.records(s))))
        else:
            turn.persist(stable)

    def on_stable(self, turn: Turn[S], sender: str, m: Stable) -> None:
        """Install a transferred state. Any sender will do, because 2f + 1 replicas have signed its digest."""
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
    """Return the entries of a log whose sequence numbers are above `number`."""
    return NONE.update({place: one for place, one in log.items() if place > number})
