"""Redis commands on the replicated set. Each returns its reply and the deltas that it produced."""

from collections import defaultdict
from collections.abc import Callable, Sequence

from impl.crdt_set.messages import Piece, piece_of
from impl.crdt_set.orset import EMPTY, Dot, Element, add, remove
from impl.crdt_set.state import State
from impl.shared.arguments import check_flush
from pyspec.runtime.core.effects import OK, Command, Failure, Result, Status

Deltas = list[Piece]
Ran = tuple[Result, Deltas]


def members(s: State, key: bytes) -> frozenset[bytes]:
    """The members of a key."""
    return frozenset(member for shard in s.shards.values() for member in shard.keys.get(key, EMPTY))


def has(s: State, key: bytes, member: bytes) -> bool:
    """Whether a key has a member."""
    return member in s.shard(s.number_of(key, member)).keys.get(key, EMPTY)


def keys(s: State) -> list[bytes]:
    """The keys that have members, in order."""
    return sorted({key for shard in s.shards.values() for key in shard.keys})


def additions(s: State, commands: Sequence[Command]) -> tuple[list[Result], Deltas]:
    """Run consecutive SADD commands with one delta per shard. An element that is named twice gets one dot."""
    first: dict[Element, int] = {}
    for place, command in enumerate(commands):
        for member in command[2:]:
            first.setdefault((command[1], member), place)
    wanted: dict[int, list[Element]] = defaultdict(list)
    for element in first:
        wanted[s.number_of(*element)].append(element)
    fresh, deltas, actor = [0] * len(commands), [], s.actor
    for number, elements in wanted.items():
        shard, added = add(s.shard(number), actor, elements)
        s.put(number, shard)
        seen, rows = list[Dot](), []
        for element, dot, old in added:
            if not old:
                fresh[first[element]] += 1
            seen += (*old, dot)
            rows.append((*element, (dot,)))
        deltas.append(Piece(number, (), tuple(sorted(seen)), tuple(rows), False))
    return [*fresh], deltas


def _sadd(s: State, command: Command) -> Ran:
    (fresh,), deltas = additions(s, (command,))
    return fresh, deltas


def removal(s: State, key: bytes, wanted: list[bytes]) -> Ran:
    """Remove the given members. Return how many were present, and the deltas."""
    deltas: Deltas = []
    for member in wanted:
        number = s.number_of(key, member)
        if has(s, key, member):
            shard, delta = remove(s.shard(number), (key, member))
            s.put(number, shard)
            deltas.append(piece_of(number, delta))
    return len(deltas), deltas


def _srem(s: State, command: Command) -> Ran:
    return removal(s, command[1], list(dict.fromkeys(command[2:])))


def _smembers(s: State, command: Command) -> Ran:
    return members(s, command[1]), []


def _sismember(s: State, command: Command) -> Ran:
    return int(has(s, command[1], command[2])), []


def _smismember(s: State, command: Command) -> Ran:
    return tuple(int(has(s, command[1], member)) for member in command[2:]), []


def _scard(s: State, command: Command) -> Ran:
    return len(members(s, command[1])), []


def _del(s: State, command: Command) -> Ran:
    gone, deltas = 0, []
    for key in dict.fromkeys(command[1:]):
        count, more = removal(s, key, sorted(members(s, key)))
        if count:
            gone += 1
        deltas += more
    return gone, deltas


def _exists(s: State, command: Command) -> Ran:
    known = set(keys(s))
    return sum(key in known for key in command[1:]), []


def _type(s: State, command: Command) -> Ran:
    return Status("set" if members(s, command[1]) else "none"), []


def _dbsize(s: State, command: Command) -> Ran:
    return len(keys(s)), []


def _flush(s: State, command: Command) -> Ran:
    return OK, _del(s, (b"DEL", *keys(s)))[1]


Run = Callable[[State, Command], Ran]

COMMANDS: dict[bytes, tuple[Run, int, int | None, bool]] = {
    b"SADD": (_sadd, 2, None, True),
    b"SREM": (_srem, 2, None, True),
    b"SMEMBERS": (_smembers, 1, 1, False),
    b"SISMEMBER": (_sismember, 2, 2, False),
    b"SMISMEMBER": (_smismember, 2, None, False),
    b"SCARD": (_scard, 1, 1, False),
    b"DEL": (_del, 1, None, True),
    b"EXISTS": (_exists, 1, None, False),
    b"TYPE": (_type, 1, 1, False),
    b"DBSIZE": (_dbsize, 0, 0, False),
    b"FLUSHDB": (_flush, 0, None, True),
    b"FLUSHALL": (_flush, 0, None, True),
}
"""For each command: its function, minimum and maximum number of arguments, and whether it writes."""

READS = frozenset(name for name, row in COMMANDS.items() if not row[3])
WRITES = frozenset(name for name, row in COMMANDS.items() if row[3])


def check(command: Command) -> str | None:
    """Return the error for an invalid client command, or None."""
    _, least, most, _ = COMMANDS[command[0]]
    if len(command) - 1 < least or (most is not None and len(command) - 1 > most):
        return f"ERR wrong number of arguments for '{command[0].decode().lower()}' command"
    return check_flush(command[1:]) if command[0] in (b"FLUSHDB", b"FLUSHALL") else None


def run(s: State, command: Command) -> Ran:
    """The reply to a command and the changes that it has made to the state."""
    found = COMMANDS.get(command[0])
    if found is None:
        return Failure("ERR unknown command"), []
    return found[0](s, command)
