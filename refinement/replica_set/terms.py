"""Checks whole runs of impl/replica_set against replica_set.pspec and raft_mongo.pspec, term by term.

Terms without a primary are skipped. A primary's oplog only grows within its term, so the specification's secondary can
read from it whatever the real secondary received, however late.
"""

from collections.abc import Iterator
from itertools import pairwise

from impl.replica_set import PRIMARY, State
from pyspec.model.data.values import Rec
from pyspec.refine.mapping import Step
from pyspec.refine.mapping.whole_run import WholeRunMapping
from pyspec.refine.specification.abstract import OutOfBounds

TERMS, LENGTH = 100, 400


def terms(s: State) -> tuple[int, ...]:
    """The term of each entry."""
    return tuple(term for (_, start), (term, end) in pairwise(s.oplog) for _ in range(start, end))


def surviving(steps: list[Step]) -> Iterator[Step]:
    """The steps whose term and oplog have reached the disk."""
    durable = {}
    for step in steps:
        if not step.lost:
            durable[step.node] = (step.after.term, step.after.oplog)
        if step.before and durable.get(step.node) == (step.after.term, step.after.oplog):
            yield step


class RaftMongo(WholeRunMapping):
    """Checks elections and oplogs."""

    spec = "raft_mongo.pspec"
    role = "Node"
    sizes = {"FIRST": 0, "LAST": TERMS, "LENGTH": LENGTH}

    def follow(self, steps: list[Step]) -> None:
        """Takes the actions term by term, each term starting with its election."""
        self.begin(self.sizes)
        kept = sorted(surviving(steps), key=lambda step: step.after.term)
        self.ranks, self.primary = dict[int, int](), self.nodes[0]
        for step in self.through(kept):
            before, s = step.before, step.after
            if s.end >= LENGTH or len(self.ranks) >= TERMS:
                raise OutOfBounds("the terms or the oplog of the specification end")
            if s.role == PRIMARY and before.role != PRIMARY:
                self.primary, self.ranks[s.term] = s.me, self.ranks.get(s.term, len(self.ranks) + 1)
                self.elect(s)
            if (s.oplog, s.executed) != (before.oplog, before.executed):
                self.replicate(s, tuple(self.ranks.get(term, 0) for term in terms(s)))

    def elect(self, s: State) -> None:
        """Takes the election, which is atomic and has no voters in this specification."""
        self.cursor.take("become_primary", self.atom(s.me))

    def replicate(self, s: State, oplog: tuple[int, ...]) -> None:
        """Takes rollbacks, then writes or pulls, until the oplogs match."""
        me, source = self.atom(s.me), self.atom(self.primary)
        while (known := self.field(s.me, "oplog")) != oplog[: len(known)]:
            self.cursor.take("roll_back_oplog", me, source)
        for _ in oplog[len(known) :]:
            self.cursor.take("client_write", me) if s.role == PRIMARY else self.cursor.take("append_oplog", me, source)
        self.same(f"the oplog of {s.me}", self.field(s.me, "oplog"), oplog)


class ReplicaSet(RaftMongo):
    """Also checks voters, each node's term, and the commit point."""

    spec = "replica_set.pspec"
    sizes = {"TERMS": TERMS, "LENGTH": LENGTH, "CHAINING": False}

    def elect(self, s: State) -> None:
        """Takes the election with the real voters; the other nodes then learn the term."""
        me, voters = self.atom(s.me), s.votes | {s.me}
        self.cursor.take("become_primary", me, frozenset(map(self.atom, voters)))
        for node in sorted({*self.nodes} - voters):
            self.cursor.take("heartbeat_term", self.atom(node), me)

    def replicate(self, s: State, oplog: tuple[int, ...]) -> None:
        """Also checks that a primary committed what the node executes."""
        super().replicate(s, oplog)
        if s.executed > max((point["index"] for point in self.cursor.get("committed")), default=0):
            point = Rec("Point", ("term", "index"), (oplog[s.executed - 1], s.executed))
            self.cursor.take("advance_commit_point", self.atom(s.me), where=lambda after: point in after.committed)
