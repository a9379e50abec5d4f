"""Keys and sessions (`impl.shared.sessions`) in the form that Raft's entries and snapshots have."""

from collections.abc import Iterator

from impl.raft.messages import Entry, Kind
from impl.shared import keyspace, sessions
from impl.shared.keys import KEYS
from impl.shared.sessions import Replica, of_rows, pack_result, rows, unpack_result
from pyspec.runtime.core.packing import pack, unpack

EMPTY = Replica(KEYS.empty)


def ordered(entry: Entry) -> sessions.Entry:
    """An entry of the log as one of the order. An empty one may tell how far wall clocks are ahead."""
    if entry.kind == Kind.NOOP and entry.data:
        return sessions.Entry(Kind.BATCH, entry.time, sessions.unowned((b"CLOCK", b"%d" % unpack(entry.data))))
    return sessions.Entry(entry.kind, entry.time, entry.data)


def dump(replica: Replica) -> bytes:
    """A replica as bytes; equal ones give equal bytes."""
    return pack((replica.value.dump(), rows(replica.sessions)), pack_result)


def dump_parts(replica: Replica) -> Iterator[bytes]:
    """What `load` takes, in parts, with the keys in any order. Now and then a part is empty: others may work there."""
    return keyspace.pieces(replica.value, keyspace.array(2), pack(rows(replica.sessions), pack_result))


def load(data: bytes, index: int = 0, time: int = 0) -> Replica:
    """The replica that `dump` described, after the entry of this index and time."""
    keys, known = unpack(data, unpack_result)
    return Replica(keyspace.load(keys), of_rows(known), index, time)
