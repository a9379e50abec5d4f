"""Adapt a state machine and the sessions of `impl.shared.sessions` to Raft's entry and snapshot formats."""

from collections.abc import Iterator

from impl.raft.messages import Entry, Kind
from impl.shared import keyspace, sessions
from impl.shared.keys import KEYS
from impl.shared.machine import StateMachine
from impl.shared.sessions import Replica, of_rows, pack_result, rows, unpack_result
from pyspec.runtime.core.packing import pack, unpack

EMPTY = Replica(KEYS.empty)


def ordered(entry: Entry) -> sessions.Entry:
    """Convert a Raft entry to a session entry. A no-op with data sets the offset of wall-clock time."""
    if entry.kind == Kind.NOOP and entry.data:
        return sessions.Entry(Kind.BATCH, entry.time, sessions.unowned((b"CLOCK", b"%d" % unpack(entry.data))))
    return sessions.Entry(entry.kind, entry.time, entry.data)


def dump(replica: Replica) -> bytes:
    """A replica as bytes; equal ones give equal bytes."""
    return KEYS.header(replica.value) + pack((replica.value.dump(), rows(replica.sessions)), pack_result)


def dump_parts(replica: Replica) -> Iterator[bytes]:
    """Yield a snapshot for `load` in parts, with keys in any order. An empty part lets the writer thread pause."""
    before = KEYS.header(replica.value) + keyspace.array(2)
    yield from keyspace.pieces(replica.value, before, pack(rows(replica.sessions), pack_result))


def load(data: bytes, index: int = 0, time: int = 0) -> Replica:
    """The replica that `dump` described, after the entry of this index and time."""
    keys, known = unpack(KEYS.body(data), unpack_result)
    return Replica(keyspace.load(keys), of_rows(known), index, time)


class SnapshotFormat:
    """Writes and reads the snapshots of a state machine, as the other protocols do."""

    def __init__(self, machine: StateMachine) -> None:
        self._machine = machine

    def dump(self, replica: Replica) -> bytes:
        """A replica as bytes; equal ones give equal bytes."""
        return b"".join(sessions.dump(self._machine, replica, True))

    def dump_parts(self, replica: Replica) -> Iterator[bytes]:
        """Yield a snapshot in parts."""
        return sessions.dump(self._machine, replica, False)

    def load(self, data: bytes, index: int, time: int) -> Replica:
        """The replica that `dump` described, after the entry of this index and time."""
        return sessions.load(self._machine, data)


class KeysFormat(SnapshotFormat):
    """The key-value store keeps the format in which released clusters have stored it."""

    def dump(self, replica: Replica) -> bytes:
        """See the function `dump`."""
        return dump(replica)

    def dump_parts(self, replica: Replica) -> Iterator[bytes]:
        """See the function `dump_parts`."""
        return dump_parts(replica)

    def load(self, data: bytes, index: int, time: int) -> Replica:
        """See the function `load`."""
        return load(data, index, time)


def format_of(machine: StateMachine) -> SnapshotFormat:
    """Return the format of a machine's snapshots."""
    return KeysFormat(machine) if machine is KEYS else SnapshotFormat(machine)
