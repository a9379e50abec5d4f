"""The state of a Raft node, and the working copy that one step edits."""

from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import accumulate

from immutables import Map

from impl.raft.log import Log
from impl.raft.machine import EMPTY
from impl.raft.messages import Hard, Members, Snapshot
from impl.shared import ordered
from impl.shared.gateway import Clients
from impl.shared.sessions import NONE, Replica
from pyspec.runtime.core import turn
from pyspec.runtime.core.turn import timer

FOLLOWER, PRECANDIDATE, CANDIDATE, LEADER = "follower", "precandidate", "candidate", "leader"


NO_MEMBERS = Members(())
NO_SNAPSHOT = Snapshot(0, 0, 0, NO_MEMBERS, b"")


@dataclass(frozen=True)
class Options(ordered.Options):
    """What an operator may set, besides. A step applies entries until they have `step_bytes`."""

    election_ticks: int = 10
    heartbeat_ticks: int = 1
    append_bytes: int = 1 << 20
    inflight: int = 64
    step_bytes: int = 2 << 20
    clock_grain: int = 10


@dataclass(frozen=True, slots=True)
class Pieces:
    """The data of a snapshot, which is never put together: that would take the longer, the more there is."""

    parts: tuple[bytes, ...] = ()
    starts: tuple[int, ...] = ()
    size: int = 0

    def at(self, offset: int, most: int) -> bytes:
        """Some bytes that stand at an offset."""
        place = bisect_right(self.starts, offset) - 1
        begin = offset - self.starts[place]
        return self.parts[place][begin : begin + most]


NO_PIECES = Pieces()


def pieces_of(parts: Iterable[bytes]) -> Pieces:
    """Pieces that follow each other."""
    kept = tuple(parts)
    ends = tuple(accumulate(map(len, kept), initial=0))
    return Pieces(kept, ends[:-1], ends[-1])


@dataclass(frozen=True, slots=True)
class Progress:
    """What the leader knows of one node's log. `probing`: one message at a time until they agree.

    `wall` is what the node's wall clock shows, less the leader's steady clock.
    """

    match: int = 0
    next: int = 1
    probing: bool = True
    paused: bool = False
    inflight: tuple[int, ...] = ()
    active: bool = True
    round: int = 0
    commit: int = 0
    offset: int = 0
    installing: int = 0
    wall: int | None = None


@dataclass(frozen=True, slots=True)
class LeaderRead:
    """A read the leader answers once a quorum has acknowledged `round`; `index` is None until it can be fixed."""

    origin: str
    id: int
    index: int | None
    round: int


@dataclass
class State:
    """Everything a node knows. A step edits a copy; the values inside are immutable.

    `clock` is steady: it counts milliseconds from anywhere. `wall` is by how much the node's wall clock is ahead of it,
    and `ahead` the log's time (None until a leader has told it); `compared` is when the leader has last compared
    clocks, `early` the batches that wait until it knows the time.

    The data of a large snapshot is in `pieces`, not in the snapshot; `saving` describes the one that is being written.
    `admin` has ticket and age of each order about members that a client of this node waits for.
    """

    me: str
    options: Options
    clients: Clients
    term: int = 0
    vote: str | None = None
    log: Log = field(default_factory=Log)
    snapshot: Snapshot = NO_SNAPSHOT
    configs: tuple[tuple[int, Members], ...] = ()
    members: Members = NO_MEMBERS
    role: str = FOLLOWER
    leader: str | None = None
    commit: int = 0
    applied_bytes: int = timer()
    replica: Replica = EMPTY
    clock: int = timer()
    wall: int | None = timer(None)
    ahead: int | None = timer(None)
    compared: int = timer()
    early: tuple[bytes, ...] = ()
    elapsed: int = timer()
    jitter: int | None = timer(None)
    beat: int = timer()
    granted: frozenset[str] = frozenset()
    refused: frozenset[str] = frozenset()
    progress: Map[str, Progress] = field(default_factory=Map)
    round: int = 0
    reads: tuple[LeaderRead, ...] = ()
    orders: tuple[tuple[int, str, int], ...] = ()
    admin: Map[int, tuple[int, int]] = NONE
    received: tuple[Snapshot, tuple[bytes, ...]] | None = None
    saving: Snapshot | None = None
    pieces: Pieces = NO_PIECES

    @property
    def applied(self) -> int:
        """The index of the last entry that was executed."""
        return self.replica.applied

    @property
    def orderer(self) -> str | None:
        """Whom the gateway turns to."""
        return self.leader


class Impossible(Exception):
    """Something the algorithm excludes has happened: stop rather than go on with a wrong log."""


class Turn(turn.Turn[State]):
    """One step in the making: the working copy `s` and the effects so far.

    `spread` and `resend` ask for something at the end of the step: entries to everyone, and the clients' open
    requests to a new leader.
    """

    spread = resend = False

    def persist_vote(self) -> None:
        """Write term and vote."""
        self.persist(Hard(self.s.term, self.s.vote))


def config_at_end(snapshot: Snapshot, configs: tuple[tuple[int, Members], ...]) -> Members:
    """The configuration in force: the latest in the log, committed or not."""
    return configs[-1][1] if configs else snapshot.members


def majority(members: Members, nodes: frozenset[str]) -> bool:
    """Whether these nodes hold more than half of the votes."""
    return turn.majority(members.voters, nodes)


def log_time(s: State) -> int:
    """The time of the log at this moment, as far as this node knows."""
    return s.log.last_time if s.ahead is None else max(s.log.last_time, s.clock + s.ahead)


def committed_in_term(s: State) -> bool:
    """Only then does the leader know how far the log is committed."""
    return s.log.term_at(s.commit) == s.term
