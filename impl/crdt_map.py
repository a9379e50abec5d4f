"""A replicated map with observed-remove semantics: a removal undoes exactly the updates that it has seen.

For each field and actor, a row counts that actor's updates and how many of them are undone. Setting a field undoes all
updates seen so far. Among concurrent sets the last writer wins, and concurrent increments are added to its value. See
crdt_map.pspec; Baquero, Almeida, Lerche, The problem with embedded CRDT counters and a solution (2016).
"""

from bisect import bisect_left
from random import Random
from typing import Any, NamedTuple

from impl.shared.arguments import NOT_AN_INTEGER, as_integer
from impl.shared.keyed import Keyed
from impl.shared.large_maps import LargeMaps
from pyspec.runtime.core.effects import OK, Command, Failure, Result
from pyspec.runtime.core.maps import Map

LIMIT = 1 << 62


class Row(NamedTuple):
    """One actor's contribution to a field: its number of `updates`, the sum that they `added`, and its last set `text`.

    `at` is the update that set the text (0 if undone), and `stamp` its timestamp. The first `undone` updates are
    undone; they had added `less`.
    """

    field: bytes
    actor: str
    updates: int = 0
    added: int = 0
    at: int = 0
    stamp: int = 0
    text: bytes = b""
    undone: int = 0
    less: int = 0


TYPES = [bytes, str, int, int, int, int, bytes, int, int]
Rows = tuple[Row, ...]
"""The rows of one field, sorted by actor."""
Held = Map[bytes, Rows]


def joined(a: Row, b: Row) -> Row:
    """Join two rows of one actor: take the later updates and the later removal, and drop a text that is undone."""
    if b.updates > a.updates and b.at > b.undone > a.undone:  # the usual case: its actor has set the field again
        return b
    # The two parts merge independently, so a removal cannot erase an update that it has not seen.
    newer, undone = max(a, b, key=lambda row: row.updates), max(a, b, key=lambda row: row.undone)
    found = newer._replace(undone=undone.undone, less=undone.less)
    return found if found.at > found.undone else found._replace(at=0, stamp=0, text=b"")


def cleared(row: Row) -> Row:
    """Return the row with all its updates undone."""
    # The totals stay. If they restarted at 0, an old copy of the row would look newer and undo the removal.
    return Row(row.field, row.actor, row.updates, row.added, 0, 0, b"", row.updates, row.added)


def integer(text: bytes) -> int | None:
    """Parse an integer that is small enough to add to. Return None if the text is not one."""
    number = as_integer(text)
    return number if number is not None and abs(number) < LIMIT else None


def absent(rows: Rows) -> bool:
    """Whether all updates of a field are undone."""
    return not [row for row in rows if row.updates != row.undone]


def value(rows: Rows) -> bytes | None:
    """Return a field's value: the last writer's text plus the remaining increments. None if it is absent."""
    if absent(rows):
        return None
    texts = [(row.stamp, row.actor, row.text) for row in rows if row.at]
    text = max(texts)[2] if texts else b"0"
    start, added = integer(text), sum(row.added - row.less for row in rows)
    return text if start is None or not added else b"%d" % (start + added)


def written(rows: Rows, actor: str, field: bytes, text: bytes, now: int) -> list[tuple[Any, ...]]:
    """Return the rows that set a field: every observed update undone, and one new update by `actor`."""
    found = []
    updates = added = 0
    stamp = now or 1
    for row in rows:
        # The new stamp exceeds all observed ones, even if this node's clock is behind.
        if stamp <= row.stamp:
            stamp = row.stamp + 1
        if row.actor == actor:
            updates, added = row.updates, row.added
        else:
            found.append(tuple(cleared(row)))
    found.append((field, actor, updates + 1, added, updates + 1, stamp, text, updates, added))
    return found


class Maps(Keyed):
    """A map under each key."""

    word = "hash"
    usages = {
        b"HSET": (3, None, True),
        b"HMSET": (3, None, True),
        b"HINCRBY": (3, 3, True),
        b"HDEL": (2, None, True),
        b"HGET": (2, 2, False),
        b"HMGET": (2, None, False),
        b"HGETALL": (1, 1, False),
        b"HKEYS": (1, 1, False),
        b"HVALS": (1, 1, False),
        b"HLEN": (1, 1, False),
        b"HEXISTS": (2, 2, False),
        b"HSTRLEN": (2, 2, False),
    }

    def join(self, a: Held, b: Held) -> Held:
        """Join two maps row by row."""
        return self.merge(a, self.dump(b))

    def merge(self, held: Held, data: tuple[tuple[Any, ...], ...]) -> Held:
        """Join each row with the same actor's row of its field, or insert it."""
        for plain in data:
            row = tuple.__new__(Row, plain)
            rows = list(held.get(row.field, ()))
            at = bisect_left(rows, plain[:2])
            if at < len(rows) and rows[at].actor == row.actor:
                rows[at] = joined(rows[at], row)
            else:
                rows.insert(at, row)
            if tuple(rows) != held.get(row.field):
                held = held.set(row.field, tuple(rows))
        return held

    def differs(self, merged: Held, held: Held) -> bool:
        """`merge` returns the same object if nothing changed, so no field has to be compared."""
        return merged is not held

    def load(self, data: tuple[tuple[Any, ...], ...]) -> Held:
        """Group plain rows by field."""
        return self.merge(Map(), data)

    def dump(self, held: Held) -> tuple[tuple[Any, ...], ...]:
        """All rows, in order."""
        return tuple([tuple(row) for _, rows in sorted(held.items()) for row in rows])

    def shown(self, held: Held) -> dict[bytes, bytes] | None:
        """Return the fields that are present, with their values."""
        shown = [(field, value(rows)) for field, rows in sorted(held.items())]
        return {field: text for field, text in shown if text is not None} or None

    def removed(self, held: Held, actor: str, now: int) -> Any:
        """Return the rows that undo every observed update of the map."""
        return self.dump(Map({field: tuple(map(cleared, rows)) for field, rows in held.items()}))

    def answer(self, held: Held | None, actor: str, command: Command, now: int) -> tuple[Result, Any]:
        """Run a hash command on the local state. Return the reply and the changed rows."""
        name, words = command[0], command[2:]
        known: Held = Map() if held is None else held
        if name in self.reads:
            return self.read(name, known, words), None
        if name == b"HINCRBY":
            return self.increment(known.get(words[0], ()), actor, words)
        if name == b"HDEL":
            gone = [field for field in dict.fromkeys(words) if value(known.get(field, ())) is not None]
            return len(gone), tuple([tuple(cleared(row)) for field in gone for row in known[field]]) or None
        fresh, rows = 0, []
        pairs = (words,) if len(words) == 2 else dict(zip(words[::2], words[1::2])).items()
        for field, text in pairs:
            old = known.get(field, ())
            if absent(old):
                fresh += 1
            rows += written(old, actor, field, text, now)
        return OK if name == b"HMSET" else fresh, tuple(rows)

    def increment(self, rows: Rows, actor: str, words: Command) -> tuple[Result, Any]:
        """Add to a field."""
        amount, text = integer(words[1]), value(rows)
        start = 0 if text is None else integer(text)
        if amount is None:
            return Failure(NOT_AN_INTEGER), None
        if start is None:
            return Failure("ERR hash value is not an integer"), None
        own = next((row for row in rows if row.actor == actor), Row(words[0], actor))
        if max(abs(start + amount), abs(own.added + amount)) >= LIMIT:
            return Failure("ERR increment or decrement would overflow"), None
        return start + amount, (tuple(own._replace(updates=own.updates + 1, added=own.added + amount)),)

    def read(self, name: bytes, known: Held, words: Command) -> Result:
        """Return the reply to a read command."""
        if words:
            texts = tuple([value(known.get(field, ())) for field in words])
            there = texts[0] is not None
            return {b"HMGET": texts, b"HGET": texts[0], b"HEXISTS": int(there), b"HSTRLEN": len(texts[0] or b"")}[name]
        seen = self.shown(known) or {}
        return {b"HGETALL": seen, b"HKEYS": tuple(seen), b"HVALS": tuple(seen.values()), b"HLEN": len(seen)}[name]

    def check(self, command: Command) -> str | None:
        """Check the arguments. HSET and HMSET need field-value pairs."""
        if len(command) % 2 and command[0] in (b"HSET", b"HMSET"):
            return f"ERR wrong number of arguments for '{command[0].decode().lower()}' command"
        return Keyed.check(self, command)

    def valid(self, data: Any) -> bool:
        """Whether data from a peer is the rows of a map."""
        return type(data) is tuple and all(
            type(row) is tuple
            and [*map(type, row)] == TYPES
            and 0 <= row[7] <= row[2] < LIMIT
            and max(abs(row[3]), abs(row[8]), row[5]) < LIMIT
            for row in data
        )

    def workload(self, random: Random) -> Command:
        """Return a random command on a few fields, so that updates conflict."""
        key, field, number = b"h%d" % random.randrange(2), b"f%d" % random.randrange(2), b"%d" % random.randrange(9)
        writes = ((b"HSET", key, field, number), (b"HINCRBY", key, field, number), (b"HDEL", key, field))
        return random.choice((*writes, (b"HGETALL", key)))


PROTOCOL = LargeMaps(Maps()).protocol("crdt_map")
