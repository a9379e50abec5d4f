"""The state of a Raft node, and the working copy that one step edits."""

from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import accumulate

from impl.raft.log import Log
from impl.raft.machine import EMPTY
from impl.raft.messages import Hard, Members, Snapshot
from impl.shared import ordered
from impl.shared.gateway import Clients
from impl.shared.keys import KEYS
from impl.shared.machine import StateMachine
from impl.shared.sessions import NONE, Replica
from pyspec.runtime.core import turn
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.turn import timer

FOLLOWER, PRECANDIDATE, CANDIDATE, LEADER = "follower", "precandidate", "candidate", "leader"


NO_MEMBERS = Members(())
NO_SNAPSHOT = Snapshot(0, 0, 0, NO_MEMBERS, b"")


@dataclass(frozen=True)
class Options(ordered.Options):
    """Raft's options, in addition to the shared ones. One step applies about `step_bytes` of entries at most."""

    election_ticks: int = 10
    heartbeat_ticks: int = 1
    append_bytes: int = 1 << 20
    inflight: int = 64
    step_bytes: int = 2 << 20
    clock_grain: int = 10


@dataclass(frozen=True, slots=True)
class Pieces:
    """A snapshot's data in parts. They are not joined, because that would stall the node on a large snapshot."""

    parts: tuple[bytes, ...] = ()
    starts: tuple[int, ...] = ()
    size: int = 0

    def at(self, offset: int, most: int) -> bytes:
        """Return up to `most` bytes from `offset`, without crossing into the next part."""
        place = bisect_right(self.starts, offset) - 1
        begin = offset - self.starts[place]
        return self.parts[place][begin : begin + most]


NO_PIECES = Pieces()


def pieces_of(parts: Iterable[bytes]) -> Pieces:
    """Index consecutive parts by their offsets."""
    kept = tuple(parts)
    ends = tuple(accumulate(map(len, kept), initial=0))
    return Pieces(kept, ends[:-1], ends[-1])


@dataclass(frozen=True, slots=True)
class Progress:
    """The leader's view of one node's log. While `probing`, it sends one message at a time until the logs match.

    `wall` is the node's wall-clock time minus the leader's monotonic clock.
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
    """The state of a Raft node. A step edits a shallow copy; the field values are immutable.

    `clock` is monotonic, in milliseconds. `wall` is the offset from it to the wall clock, and `ahead` the offset to log
    time (None until known). `compared` is when the leader last compared clocks. `early` has the batches that wait until
    the leader knows the log time.

    A large snapshot's data is in `pieces`, not in `snapshot`; `saving` describes the one being written. `admin` has the
    ticket and age of each MEMBER command that a local client waits for. A leader's `unprepared` batches wait for the
    machine's `prepare`, and `tip` is a replica of its log that may be ahead of the committed entries.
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
    unprepared: tuple[bytes, ...] = ()
    tip: Replica | None = field(default=None, compare=False, repr=False)
    machine: StateMachine = field(default=KEYS, compare=False, repr=False)

    @property
    def applied(self) -> int:
        """The index of the last entry that was executed."""
        return self.replica.applied

    @property
    def timed(self) -> bool:
        """Whether time alone can change the machine's results, as when keys expire."""
        return self.machine.timed(self.replica.value)

    @property
    def orderer(self) -> str | None:
        """The node to which the gateway sends requests."""
        return self.leader


class Impossible(Exception):
    """A state that Raft rules out was reached. The step fails instead of continuing with a corrupt log."""


class Turn(turn.Turn[State]):
    """One step in progress: the working copy `s` and the effects so far.

    Two flags defer work to the end of the step: `spread` sends entries to all followers, and `resend` sends pending
    client requests to a new leader.
    """

    spread = resend = False

    def persist_vote(self) -> None:
        """Persist the current term and vote."""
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
    """Whether an entry of the current term is committed. Only then is a leader's commit index known to be current."""
    return s.log.term_at(s.commit) == s.term
