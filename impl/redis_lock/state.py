"""The state of a node of the lock service, and the working copy that one step edits."""

from dataclasses import dataclass, field
from typing import Any

from impl.redis_lock.messages import Change, Position, Promise
from impl.shared.keyspace import Keyspace
from pyspec.runtime.core import turn
from pyspec.runtime.core.effects import Command, Result
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.turn import timer

REPLICA, PRECLAIMANT, CLAIMANT, LEADER = "replica", "preclaimant", "claimant", "leader"
NONE: Map[Any, Any] = Map()
START = Position(0, 0)
TOKENS_PER_EPOCH = 1 << 32


@dataclass(frozen=True, slots=True)
class Options:
    """The operator's options. Times are in ticks.

    A leader serves only within `lease_ticks` of sending a heartbeat that a majority acknowledged. A node that
    acknowledged one withholds its vote for `wait_ticks`. The difference allows for clock drift. For each incarnation of
    a peer, up to `served` request ids are remembered individually.
    """

    lease_ticks: int = 8
    wait_ticks: int = 12
    claim_ticks: int = 12
    give_up_ticks: int = 100
    backlog: int = 1000
    compact_changes: int = 4000
    most_pending: int = 4096
    served: int = 256


@dataclass(frozen=True, slots=True)
class Pending:
    """Results held until a majority acknowledges `round`. `id` is a local ticket or another node's request id."""

    round: int
    origin: str
    id: int
    results: tuple[Result, ...]


@dataclass(frozen=True, slots=True)
class Asked:
    """A local client's request. Once forwarded, `sent` is the leader's epoch and `number` the request id."""

    commands: tuple[Command, ...]
    reads: bool
    sent: int = 0
    number: int = 0
    age: int = 0


LIVES = 4
"""The number of incarnations per peer whose request ids are remembered."""


@dataclass(frozen=True, slots=True)
class Served:
    """The handled request ids of one incarnation of a peer: those in `above`, and by assumption all below `low`."""

    life: int
    low: int = 0
    above: frozenset[int] = frozenset()

    def __contains__(self, number: int) -> bool:
        return number < self.low or number in self.above

    def add(self, number: int, most: int) -> Served:
        """Add an id. Beyond `most` ids, the older half is folded into `low`."""
        above = self.above | {number}
        if len(above) <= most:
            return Served(self.life, self.low, above)
        low = sorted(above)[most // 2]
        return Served(self.life, low, frozenset(one for one in above if one >= low))


@dataclass(frozen=True, slots=True)
class Follower:
    """The leader's view of a replica: the last round that it acknowledged, and its position."""

    round: int = 0
    at: Position = START


@dataclass
class State:
    """The state of a node. `quiet` counts ticks since its vote was last bound, `waited` is its election timer.

    `clock` is monotonic, in milliseconds. `wall` is the offset from it to the wall clock, and `ahead` the offset to the
    data's time (None until known).

    `questions` maps the id of each forwarded request in flight to its ticket in `asked`.
    """

    me: str
    members: tuple[str, ...]
    options: Options
    next_id: int
    promise: Promise = field(default_factory=lambda: Promise(0, ""))
    keys: Keyspace = field(default_factory=Keyspace)
    at: Position = START
    role: str = REPLICA
    leader: str | None = None
    clock: int = timer()
    wall: int | None = timer(None)
    ahead: int | None = timer(None)
    ticks: int = timer()
    quiet: int = timer()
    waited: int = timer()
    jitter: int | None = timer(None)
    granted: frozenset[str] = frozenset()
    round: int = 0
    sent_at: tuple[tuple[int, int], ...] = timer(())
    followers: Map[str, Follower] = field(default_factory=Map)
    start: Position = START
    backlog: tuple[Change, ...] = ()
    pending: tuple[Pending, ...] = ()
    asked: Map[int, Asked] = field(default_factory=Map)
    questions: Map[int, int] = field(default_factory=Map)
    last_question: int = 0
    served: Map[str, tuple[Served, ...]] = field(default_factory=Map)
    uncompacted: int = timer()


Turn = turn.Turn[State]


def data_time(s: State) -> int:
    """Return the time by which keys expire. It advances steadily and continues across leader changes."""
    return s.keys.now if s.ahead is None else max(s.keys.now, s.clock + s.ahead)
