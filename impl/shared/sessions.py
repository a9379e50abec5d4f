"""Client sessions on a state machine: a batch takes effect exactly once, however often it is ordered."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import IntEnum
from typing import Any

from impl.shared.machine import Results, StateMachine
from pyspec.runtime.core.effects import Command, Failure, Result, Status
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import Unreadable, extension, pack, unpack
from pyspec.runtime.core.versions import ANY, FIRST

NONE: Map[Any, Any] = Map()


class Kind(IntEnum):
    """The kind of a log entry."""

    NOOP = 0
    OPEN = 1
    BATCH = 2


@dataclass(frozen=True, slots=True)
class Entry:
    """One log entry. `time` is the log time when it was proposed; a late entry does not set the time back."""

    kind: int
    time: int
    data: bytes


NOOP = Entry(int(Kind.NOOP), 0, b"")


@dataclass(frozen=True, slots=True)
class Batch:
    """The data of a BATCH entry. Replies up to `acked` need not be kept. Session 0 means no session."""

    session: int
    seq: int
    acked: int
    commands: tuple[Command, ...]


@dataclass(frozen=True, slots=True)
class Session:
    """A node's session: its last executed batch, the replies that it may still need, and when it was last used."""

    owner: str
    nonce: int
    last: int = 0
    answers: Map[int, Results] = NONE
    used: int = 0


@dataclass(frozen=True, slots=True)
class Replica:
    """A state machine after the first `applied` entries. A session's id is the index of the entry that opened it."""

    value: Any
    sessions: Map[int, Session] = NONE
    applied: int = 0
    time: int = 0


@dataclass(frozen=True, slots=True)
class Outcome:
    """The outcome of a batch for its session's owner. `results` is None if the batch had no effect.

    In that case it was either `early`, ordered before its predecessor, and must be sent again; or its session is
    unknown.
    """

    session: int
    seq: int
    results: Results | None
    early: bool = False


def encode_batch(batch: Batch) -> bytes:
    """The data of a BATCH entry."""
    return pack((batch.session, batch.seq, batch.acked, batch.commands))


def unowned(*commands: Command) -> bytes:
    """Encode a BATCH entry without a session. It must never be retried."""
    return encode_batch(Batch(0, 0, 0, commands))


def encode_open(owner: str, nonce: int) -> bytes:
    """Encode an OPEN entry, which requests a session."""
    return pack((owner, nonce))


def decode_batch(data: bytes) -> Batch:
    """Decode a BATCH entry's data, which must have passed `valid`."""
    return Batch(*unpack(data))


def valid(machine: StateMachine, kind: int, data: bytes) -> bool:
    """Whether every replica can execute this entry. A peer's data is checked with it before it is ordered."""
    try:
        value = unpack(data)
    except Unreadable:
        return False
    if type(value) is not tuple:
        return False
    if kind == Kind.OPEN:
        return tuple(map(type, value)) == (str, int)
    shape = tuple(map(type, value)) == (int, int, int, tuple)
    return kind == Kind.BATCH and shape and all(map(machine.valid, value[3]))


def version_of(machine: StateMachine, kind: int, data: bytes) -> int:
    """Return the data version that a node needs to execute a valid entry."""
    return machine.needed(decode_batch(data).commands) if kind == Kind.BATCH and machine.version > FIRST else ANY


def apply(machine: StateMachine, replica: Replica, entry: Entry, most: int) -> tuple[Replica, Outcome | None]:
    """Apply the next entry. Return the new replica and the outcome, keeping at most `most` sessions."""
    replica = replace(replica, applied=replica.applied + 1, time=max(replica.time, entry.time))
    if entry.kind == Kind.BATCH:
        return _apply_batch(machine, replica, decode_batch(entry.data))
    if entry.kind == Kind.OPEN:
        owner, nonce = unpack(entry.data)
        return _open(replica, owner, nonce, most), None
    return replace(replica, value=machine.execute(replica.value, (), replica.time, None)[0]), None


def _open(replica: Replica, owner: str, nonce: int, most: int) -> Replica:
    sessions = replica.sessions
    if len(sessions) >= most:
        # Eviction depends only on replicated state, so all replicas evict the same session.
        sessions = sessions.delete(min(sessions, key=lambda number: (sessions[number].used, number)))
    return replace(replica, sessions=sessions.set(replica.applied, Session(owner, nonce, used=replica.time)))


def _apply_batch(machine: StateMachine, replica: Replica, batch: Batch) -> tuple[Replica, Outcome | None]:
    session = replica.sessions.get(batch.session)
    # An evicted session cannot detect duplicates, so its batches are not executed.
    if batch.session and session is None:
        return replica, Outcome(batch.session, batch.seq, None)
    if session is not None and batch.seq <= session.last:
        return replica, None  # a duplicate
    if session is not None and batch.seq > session.last + 1:
        return replica, Outcome(batch.session, batch.seq, None, early=True)  # executing it would reorder the session
    value, results = machine.execute(replica.value, batch.commands, replica.time, None)
    sessions = replica.sessions
    if session is not None:
        answers = forget(session.answers, batch.acked).set(batch.seq, results)
        session = replace(session, last=batch.seq, answers=answers, used=replica.time)
        sessions = sessions.set(batch.session, session)
    return replace(replica, value=value, sessions=sessions), Outcome(batch.session, batch.seq, results)


def forget(answers: Map[int, Results], acked: int) -> Map[int, Results]:
    """Return the replies without those that their owner has acknowledged."""
    for seq in [seq for seq in answers if seq <= acked]:
        answers = answers.delete(seq)
    return answers


STATUS, FAILURE = 1, 2


def pack_result(value: Any) -> Any:
    """Encode the result types that MessagePack does not know."""
    if isinstance(value, Status | Failure):
        return extension(STATUS if isinstance(value, Status) else FAILURE, value.text.encode())
    raise TypeError(f"{value!r} is no result")


def unpack_result(code: int, data: bytes) -> Result:
    """The reverse of `pack_result`."""
    return Status(data.decode()) if code == STATUS else Failure(data.decode())


def rows(sessions: Map[int, Session]) -> tuple[Any, ...]:
    """Sessions as plain data; equal ones give equal rows."""
    return tuple(
        (number, one.owner, one.nonce, one.last, tuple(sorted(one.answers.items())), one.used)
        for number, one in sorted(sessions.items())
    )


def of_rows(data: tuple[Any, ...]) -> Map[int, Session]:
    """The sessions that `rows` described."""
    return Map({row[0]: Session(row[1], row[2], row[3], Map(row[4]), row[5]) for row in data})


def dump(machine: StateMachine, replica: Replica, same: bool) -> Iterator[bytes]:
    """A replica as bytes, in pieces: a header, the length of its head, the head, and the machine's dump."""
    head = pack((replica.applied, replica.time, rows(replica.sessions)), pack_result)
    yield machine.header(replica.value) + len(head).to_bytes(4, "little") + head
    yield from machine.dump(replica.value, same)


def load(machine: StateMachine, data: bytes) -> Replica:
    """The replica that `dump` described."""
    data = machine.body(data)
    end = 4 + int.from_bytes(data[:4], "little")
    applied, time, known = unpack(data[4:end], unpack_result)
    return Replica(machine.load(data[end:]), of_rows(known), applied, time)
