"""A replica as a value."""

from dataclasses import dataclass, field
from typing import Any, TypeVar

from immutables import Map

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
from pyspec.runtime.core.signing import Keys
from pyspec.runtime.core.turn import timer

VIEWS = 1 << 32
"""Each configuration has so many views."""


@dataclass(frozen=True)
class Options:
    """What an operator may set; times in ticks.

    A checkpoint is taken after so many numbers, or bytes of operations; the window between the watermarks has twice as
    many. So a view change, which tells all of that, fits into a message. Who waits longer than `patience` for an
    operation or a new view wants another primary, each time twice as long. The last nodes may be `spares`.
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
    """What somebody waits for at this node: some results of an operation of a client. Number 0: it is not asked yet."""

    ticket: int
    client: str
    number: int
    commands: tuple[Any, ...]
    first: int = 0
    since: int = 0


@dataclass
class State:
    """A node: what is committed, by number; the latest votes of all; the operations that wait, by client.

    `name` is that under which this life of the node is a client itself, for those who send it plain commands. `members`
    are the replicas now. A replica is not `active` between two views.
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
        """That with which this configuration has begun."""
        return len(self.handovers) * VIEWS

    @property
    def start(self) -> int:
        """The number after which this configuration has begun."""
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
        """Whether a view is of this configuration."""
        return view // VIEWS == len(self.handovers)

    def primary_of(self, view: int) -> str:
        """Who gives numbers in a view of this configuration."""
        return self.members[view % len(self.members)]

    @property
    def low(self) -> int:
        """The number of the stable checkpoint: the low watermark."""
        return self.stable.proof[0].number if self.stable.proof else 0

    def lacks(self, number: int) -> bool:
        """Whether the state of a checkpoint is of use: it is a later one, or this node has only the proof."""
        return number > self.low or (number == self.low and not self.stable.data)

    @property
    def high(self) -> int:
        """The high watermark."""
        return self.low + 2 * self.options.checkpoint

    @property
    def primary(self) -> str:
        """Who gives numbers in this view."""
        return self.primary_of(self.view)

    @property
    def quorum(self) -> int:
        """More than two thirds: any two of them have a correct replica in common. With 3f + 1 replicas, 2f + 1."""
        return 2 * len(self.members) // 3 + 1

    @property
    def some(self) -> int:
        """f + 1: one of them is correct."""
        return (len(self.members) - 1) // 3 + 1


S = TypeVar("S", bound=State)
"""The state of a protocol on this service."""
