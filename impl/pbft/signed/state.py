"""The options and the state of a PBFT node."""

from dataclasses import dataclass, field
from typing import Any

from impl.pbft.signed.members import Roster
from impl.pbft.signed.messages import (
    NOTHING,
    Checkpoint,
    Commit,
    Committed,
    Evidence,
    Handover,
    Operation,
    Prepare,
    Stable,
)
from impl.pbft.signed.replica import Replica
from impl.shared.sessions import NONE
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.signing import Keys
from pyspec.runtime.core.turn import timer

VIEWS = 1 << 32
"""The number of views reserved for each configuration."""


@dataclass(frozen=True)
class Options:
    """The operator's options. Times are in ticks.

    A checkpoint is taken every `checkpoint` sequence numbers or `checkpoint_bytes` of operations. The watermarks are
    twice that far apart, which keeps a VIEW-CHANGE within one message. `patience` is the initial view-change timeout;
    it doubles with each failure. The last `spares` nodes start as spares.
    """

    checkpoint: int = 128
    checkpoint_bytes: int = 2 << 20
    patience: int = 20
    status_ticks: int = 4
    give_up_ticks: int = 200
    most_clients: int = 1024
    most_waiting: int = 1024
    spares: int = 0


@dataclass(frozen=True, slots=True)
class Call:
    """A local request that waits for an operation's results, from index `first`.

    `number` is 0 until it is submitted.
    """

    ticket: int
    client: str
    number: int
    commands: tuple[Any, ...]
    first: int = 0
    since: int = 0


@dataclass
class State:
    """The state of a node: committed operations by number, each replica's latest votes, waiting operations by client.

    `name` is the client name under which this incarnation signs plain commands. `members` are the current replicas.
    `active` is false during a view change.
    """

    me: str
    members: tuple[str, ...]
    options: Options
    name: str
    keys: Keys = field(compare=False)
    replica: Replica
    roster: Roster
    handovers: tuple[Handover, ...] = ()
    view: int = 0
    active: bool = True
    stable: Stable = NOTHING
    committed: Map[int, Committed] = NONE
    votes: Map[tuple[str, int, str], Prepare | Commit | Checkpoint] = NONE
    states: Map[int, bytes] = NONE
    waiting: Map[str, Operation] = NONE
    evidence: Map[str, Evidence] = NONE
    calls: tuple[Call, ...] = ()
    number: int = 0
    clock: int = timer()
    wall: int = timer()
    ticks: int = timer()

    @property
    def first_view(self) -> int:
        """The first view of the current configuration."""
        return len(self.handovers) * VIEWS

    @property
    def start(self) -> int:
        """The sequence number after which the current configuration began."""
        return self.handovers[-1].stable.proof[0].number if self.handovers else 0

    @property
    def stopped(self) -> bool:
        """Whether this node has executed the last operation of its configuration."""
        return len(self.replica.replaced) > len(self.handovers)

    @property
    def voting(self) -> bool:
        """Whether this node is a replica, and has not stopped."""
        return self.me in self.members and not self.stopped

    def current(self, view: int) -> bool:
        """Whether a view belongs to the current configuration."""
        return view // VIEWS == len(self.handovers)

    def primary_of(self, view: int) -> str:
        """Return the primary of a view of the current configuration."""
        return self.members[view % len(self.members)]

    @property
    def low(self) -> int:
        """The number of the stable checkpoint: the low watermark."""
        return self.stable.proof[0].number if self.stable.proof else 0

    def lacks(self, number: int) -> bool:
        """Whether we need a checkpoint's state: it is later than our stable one, or we have only its proof."""
        return number > self.low or (number == self.low and not self.stable.data)

    @property
    def high(self) -> int:
        """The high watermark."""
        return self.low + 2 * self.options.checkpoint

    @property
    def primary(self) -> str:
        """The primary of the current view."""
        return self.primary_of(self.view)

    @property
    def quorum(self) -> int:
        """The quorum size, 2f + 1 of 3f + 1 replicas. Any two quorums share a correct replica."""
        return 2 * len(self.members) // 3 + 1

    @property
    def weak_quorum(self) -> int:
        """f + 1, the smallest number of replicas that must include a correct one."""
        return (len(self.members) - 1) // 3 + 1
