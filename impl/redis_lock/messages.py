"""The messages and disk records of the lock service."""

from dataclasses import dataclass
from typing import Any

from impl.shared.keys import KEYS
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Failure, Request, Status
from pyspec.runtime.core.packing import unpack
from pyspec.runtime.core.versions import FIRST, DataVersions, stated


@dataclass(frozen=True, slots=True)
class Position:
    """A position in the replication stream: the epoch of the last write, and the number of writes up to it."""

    epoch: int
    offset: int

    def key(self) -> tuple[int, int]:
        """Return the sort key: first the epoch, then the offset."""
        return (self.epoch, self.offset)


@dataclass(frozen=True, slots=True)
class Change:
    """Record and message part: the commands of the write at `offset`, executed at `time`."""

    epoch: int
    offset: int
    time: int
    data: bytes


@dataclass(frozen=True, slots=True)
class Image:
    """Record and message part: a snapshot of all data up to a position."""

    at: Position
    data: bytes


@dataclass(frozen=True, slots=True)
class Promise:
    """Record: this node follows only `leader` in `epoch`, and no leader of an earlier epoch."""

    epoch: int
    leader: str


@dataclass(frozen=True, slots=True)
class Claim:
    """A request to lead `epoch`, with the claimant's position. `pre` marks a pre-vote."""

    epoch: int
    at: Position
    pre: bool


@dataclass(frozen=True, slots=True)
class Grant:
    """The answer to a Claim; `epoch` is the claimed one when granted, else the one the voter has promised."""

    epoch: int
    granted: bool
    pre: bool


@dataclass(frozen=True, slots=True)
class Beat:
    """The leader's heartbeat, numbered by `round`."""

    epoch: int
    round: int


@dataclass(frozen=True, slots=True)
class BeatReply:
    """The reply to a heartbeat: the epoch that the sender follows, and the position of its data."""

    epoch: int
    round: int
    at: Position


@dataclass(frozen=True, slots=True)
class Stream:
    """The changes that follow the position `after`. The leader does not wait for them to arrive."""

    epoch: int
    after: Position
    changes: tuple[Change, ...]


@dataclass(frozen=True, slots=True)
class Sync:
    """A full resynchronization, for a replica whose data is not a prefix that the backlog can extend."""

    epoch: int
    image: Image


@dataclass(frozen=True, slots=True)
class Ask:
    """Client commands forwarded to the leader. Each id is sent once."""

    id: int
    commands: tuple[Any, ...]
    reads: bool


@dataclass(frozen=True, slots=True)
class Answer:
    """The results of an Ask."""

    id: int
    results: tuple[Any, ...]


RECORDS: tuple[type, ...] = (Change, Image, Promise)
MESSAGES: tuple[type, ...] = (Claim, Grant, Beat, BeatReply, Stream, Sync, Ask, Answer)

WITH_OFFSET = b"\x96"
"""The start of an image whose keyspace has a sixth field, the wall-clock offset. The first release reads five."""

DATA = DataVersions(
    KEYS.version,
    {
        Change: lambda change: KEYS.needed(unpack(change.data)),
        Image: lambda image: FIRST if image.data.startswith(WITH_OFFSET) else stated(image.data),
        Ask: lambda ask: KEYS.needed(ask.commands),
        Request: lambda event: KEYS.needed(event.commands),
    },
)
CODEC = Codec((Status, Failure, Position, *RECORDS, *MESSAGES), data=DATA)
