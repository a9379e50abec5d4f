"""Signed votes, certificates of 2f + 1 of them, and evidence against a replica that contradicts itself."""

from collections.abc import Sequence

from impl.pbft.signed.members import contradict, convicts
from impl.pbft.signed.messages import Checkpoint, Commit, Evidence, Prepare, Vote
from impl.pbft.signed.state import State
from pyspec.runtime.core.turn import Core, Turn


class Votes[S: State](Core):
    """Stores and counts signed votes."""

    def vote[V: (Prepare, Commit, Checkpoint)](
        self, turn: Turn[S], kind: type[V], view: int, number: int, mark: bytes
    ) -> V:
        """Sign a vote, store it, and return it."""
        vote = turn.s.keys.sign(kind(turn.s.me, b"", view, number, mark))
        turn.s.votes = turn.s.votes.set((kind.__name__, number, vote.by), vote)
        return vote

    def count(self, turn: Turn[S], vote: Prepare | Commit | Checkpoint) -> None:
        """Store a valid vote if it is the signer's latest. Two different votes in one view become evidence."""
        s, key = turn.s, (type(vote).__name__, vote.number, vote.by)
        old = s.votes.get(key)
        # Bounding the numbers keeps a faulty replica from filling our memory with votes.
        near = min(s.low, s.replica.applied) < vote.number <= s.high + 2 * s.options.checkpoint
        if old == vote or not near:
            return
        if not s.current(vote.view) or vote.by not in s.members or not s.keys.genuine(vote):
            return
        if old is None or old.view < vote.view:
            s.votes = s.votes.set(key, vote)
        elif contradict(old, vote):
            self.accuse(turn, Evidence(old, vote))

    def quorum[V: (Prepare, Commit, Checkpoint)](self, s: State, vote: V) -> tuple[V, ...]:
        """Return the stored votes that match `vote` if they form a quorum, or else an empty tuple."""
        found = [s.votes.get((type(vote).__name__, vote.number, node)) for node in s.members]
        same = [one for one in found if one is not None and (one.view, one.digest) == (vote.view, vote.digest)]
        return tuple(same) if len(same) >= s.quorum else ()  # type: ignore[arg-type]  # they are of one kind

    def proved(self, s: State, votes: Sequence[Vote]) -> bool:
        """Whether `votes` is a certificate: matching, validly signed votes from a quorum of distinct members."""
        return (
            len({vote.by for vote in votes} & {*s.members}) >= s.quorum
            and len({(type(vote), vote.view, vote.number, vote.digest) for vote in votes}) == 1
            and s.current(votes[0].view)
            and all(map(s.keys.genuine, votes))
        )

    def accuse(self, turn: Turn[S], evidence: Evidence) -> None:
        """Persist and broadcast the first evidence against a replica."""
        s, culprit = turn.s, evidence.one.by
        if culprit not in s.evidence:
            s.evidence = s.evidence.set(culprit, evidence)
            turn.persist(evidence)
            turn.note("faulty", replica=culprit, said=type(evidence.one).__name__, number=evidence.one.number)
            turn.broadcast(evidence)

    def on_evidence(self, turn: Turn[S], sender: str, m: Evidence) -> None:
        """Verify evidence from another replica before accepting it, so that no correct replica can be framed."""
        s = turn.s
        if m.one.by in s.members and convicts(s.keys, m):
            self.accuse(turn, m)
