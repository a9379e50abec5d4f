"""Raft's messages and disk records."""

from dataclasses import dataclass
from enum import IntEnum

from impl.shared import sessions
from impl.shared.keys import KEYS
from impl.shared.machine import StateMachine
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Request
from pyspec.runtime.core.versions import ANY, FIRST, DataVersions, stated


class Kind(IntEnum):
    """The kind of a log entry."""

    NOOP = 0
    OPEN = 1
    BATCH = 2
    MEMBERS = 3


@dataclass(frozen=True, slots=True)
class Entry:
    """One log entry. `time` is the log time when it was appended, and never decreases along the log.

    The data of a NOOP entry, if any, is the offset of wall-clock time from log time.
    """

    index: int
    term: int
    time: int
    kind: int
    data: bytes


@dataclass(frozen=True, slots=True)
class Members:
    """A configuration: voters, non-voting learners, and their addresses."""

    voters: tuple[str, ...]
    learners: tuple[str, ...] = ()
    addresses: tuple[tuple[str, str], ...] = ()

    @property
    def everyone(self) -> tuple[str, ...]:
        """Voters and learners."""
        return self.voters + self.learners


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state machine after `index`, and the configuration that held there."""

    index: int
    term: int
    time: int
    members: Members
    data: bytes


@dataclass(frozen=True, slots=True)
class Hard:
    """Record: the term and the vote given in it."""

    term: int
    vote: str | None


@dataclass(frozen=True, slots=True)
class Appended:
    """Record: entries appended to the log. They replace any existing entries from their first index on."""

    entries: tuple[Entry, ...]


@dataclass(frozen=True, slots=True)
class Start:
    """Record: the log begins after this index, whose entry had this term and time."""

    index: int
    term: int
    time: int


@dataclass(frozen=True, slots=True)
class RequestVote:
    """A request for a vote. `pre` marks a pre-vote, and `transfer` an election that may depose a live leader."""

    term: int
    last_index: int
    last_term: int
    pre: bool
    transfer: bool = False


@dataclass(frozen=True, slots=True)
class VoteReply:
    """The answer to a RequestVote; `term` is the one asked for when granted, else the voter's own."""

    term: int
    granted: bool
    pre: bool


@dataclass(frozen=True, slots=True)
class Append:
    """AppendEntries; empty as a heartbeat. `round` numbers the leader's rounds, for reads and the quorum check."""

    term: int
    prev_index: int
    prev_term: int
    entries: tuple[Entry, ...]
    commit: int
    round: int


@dataclass(frozen=True, slots=True)
class AppendReply:
    """The reply to Append: accepted up to `index`, or rejected at `index` with a hint where the logs may match.

    In an accepting reply, `hint_index` carries the follower's wall-clock time in milliseconds, or 0.
    """

    term: int
    ok: bool
    index: int
    hint_index: int
    hint_term: int
    round: int


@dataclass(frozen=True, slots=True)
class Stored:
    """A held message from the leader to itself: its log, as of `term`, is durable up to `index`."""

    term: int
    index: int


@dataclass(frozen=True, slots=True)
class Install:
    """InstallSnapshot: one chunk in `snapshot.data`, its offset, and the size of the whole snapshot."""

    term: int
    snapshot: Snapshot
    offset: int
    size: int
    round: int


@dataclass(frozen=True, slots=True)
class InstallReply:
    """How much of the snapshot at `index` has arrived; `done` once it is installed."""

    term: int
    index: int
    offset: int
    done: bool
    round: int


@dataclass(frozen=True, slots=True)
class TimeoutNow:
    """The leader asks a follower to stand for election at once."""

    term: int


@dataclass(frozen=True, slots=True)
class Forward:
    """Client entries of one kind, forwarded in order to the leader."""

    kind: int
    items: tuple[bytes, ...]


@dataclass(frozen=True, slots=True)
class ReadAsk:
    """A request to the leader for a read index."""

    id: int


@dataclass(frozen=True, slots=True)
class ReadAnswer:
    """The read index for ReadAsk `id`. The leader confirmed its leadership after it received the request."""

    id: int
    index: int


@dataclass(frozen=True, slots=True)
class Admin:
    """A membership command, forwarded to the leader."""

    id: int
    words: tuple[bytes, ...]


@dataclass(frozen=True, slots=True)
class AdminReply:
    """The outcome of an Admin message: an error text, or None once the change is committed."""

    id: int
    error: str | None


RECORDS: tuple[type, ...] = (Hard, Appended, Snapshot, Start)
MESSAGES: tuple[type, ...] = (
    RequestVote,
    VoteReply,
    Append,
    AppendReply,
    Install,
    InstallReply,
    TimeoutNow,
    Forward,
    ReadAsk,
    ReadAnswer,
    Admin,
    AdminReply,
)

WITH_OFFSET = b"\x92\x96"
"""The start of a snapshot whose keyspace has a sixth field, the wall-clock offset. The first release reads five."""


def version_of(snapshot: Snapshot) -> int:
    """Return the data version of a snapshot, or of its first chunk."""
    return FIRST if snapshot.data.startswith(WITH_OFFSET) else stated(snapshot.data)


def data_versions(machine: StateMachine) -> DataVersions:
    """Return the versions of a machine's commands and snapshots in messages and records."""

    def of_snapshot(snapshot: Snapshot) -> int:
        return version_of(snapshot) if machine is KEYS else stated(snapshot.data)

    return DataVersions(
        machine.version,
        {
            Entry: lambda entry: sessions.version_of(machine, entry.kind, entry.data),
            Forward: lambda m: max([sessions.version_of(machine, m.kind, data) for data in m.items], default=ANY),
            Snapshot: of_snapshot,
            Install: lambda m: ANY if m.offset else of_snapshot(m.snapshot),
            Request: lambda event: machine.needed(event.commands),
        },
    )


CLASSES = (Entry, Members, *RECORDS, *MESSAGES, Stored)
DATA = data_versions(KEYS)
CODEC = Codec(CLASSES, data=DATA)
