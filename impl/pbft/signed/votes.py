"""Signed votes, certificates of 2f + 1 of them, and evidence against a replica that contradicts itself."""

from collections.abc import Sequence
from typing import Generic, TypeVar

from impl.pbft.signed.members import contradict, convicts
from impl.pbft.signed.messages import Checkpoint, Commit, Evidence, Prepare, Vote
from impl.pbft.signed.state import S, State
from pyspec.runtime.core.turn import Core, Turn

V = TypeVar("V", Prepare, Commit, Checkpoint)


class Votes(Core, Generic[S]):
    """Who has said what."""

    def vote(self, turn: Turn[S], kind: type[V], view: int, number: int, mark: bytes) -> V:
        """A vote of this replica, signed, and counted here."""
        vote = turn.s.keys.sign(kind(turn.s.me, b"", view, number, mark))
        turn.s.votes = turn.s.votes.set((kind.__name__, number, vote.by), vote)
        return vote

    def count(self, turn: Turn[S], vote: Prepare | Commit | Checkpoint) -> None:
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

    def accuse(self, turn: Turn[S], evidence: Evidence) -> None:
        """Remember that a replica is faulty, and show it to the others."""
        s, culprit = turn.s, evidence.one.by
        if culprit not in s.evidence:
            s.evidence = s.evidence.set(culprit, evidence)
            turn.persist(evidence)
            turn.note("faulty", replica=culprit, said=type(evidence.one).__name__, number=evidence.one.number)
            turn.broadcast(evidence)

    def on_evidence(self, turn: Turn[S], sender: str, m: Evidence) -> None:
        """Whoever sees it can check it."""
        s = turn.s
        if m.one.by in s.members and convicts(s.keys, m):
            self.accuse(turn, m)
