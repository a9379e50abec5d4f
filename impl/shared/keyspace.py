"""Strings, counters and expiry as an immutable value, with time as an argument.

A `Draft` edits a `Keyspace` for one batch of commands and freezes the result. Time comes from the log and only moves
forward, so every replica expires a key at the same entry.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Any, NamedTuple

from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import pack

SWEEP_EVERY = 1000
"""Milliseconds between sweeps that remove expired keys."""


EMPTY: Map[bytes, Any] = Map()


class Item(NamedTuple):
    """A value, its deadline in milliseconds or None, and the write counter at its last write.

    `born` is the write counter when the value was last set. Changing the expiry keeps it, so it serves as a fencing
    token.
    """

    value: bytes
    deadline: int | None
    version: int
    born: int


@dataclass(frozen=True, slots=True)
class Keyspace:
    """The keys at one moment. `version` counts writes; a fencing token is such a count, and at least `least`.

    `now` is log time, and `now + offset` is wall-clock time.
    """

    items: Map[bytes, Item] = EMPTY
    volatile: Map[bytes, int] = EMPTY
    now: int = 0
    version: int = 0
    swept: int = 0
    least: int = 0
    offset: int = 0

    def at(self, now: int) -> Keyspace:
        """The same keys at a later time."""
        return Draft(self, now).freeze()

    def dump(self) -> tuple[Any, ...]:
        """Plain data from which `load` rebuilds this value, in key order."""
        items, *plain = self.head()
        return (tuple((key, *items[key]) for key in sorted(items)), *plain)

    def head(self) -> tuple[Any, ...]:
        """The items, and the plain data that follows them in a dump."""
        plain = (self.items, self.now, self.version, self.swept, self.least)
        return (*plain, self.offset) if self.offset else plain


def load(data: tuple[Any, ...]) -> Keyspace:
    """The keyspace that `dump` described."""
    rows, now, version, swept, least, *rest = data
    if len(rest) > 1:
        raise ValueError("a later version of pyspec wrote this snapshot")
    items = Map({row[0]: Item(*row[1:]) for row in rows})
    volatile = Map({row[0]: row[2] for row in rows if row[2] is not None})
    return Keyspace(items, volatile, now, version, swept, least, *rest)


PART, ROWS = 1 << 20, 200
"""The size of one piece of a large dump in bytes, and the number of keys packed between pauses."""


def pieces(keys: Keyspace, before: bytes = b"", after: bytes = b"", same: bool = False) -> Iterator[bytes]:
    """Yield a packed `dump` in pieces, between `before` and `after`. An empty piece lets the writer thread pause.

    Keys come in any order, unless `same` asks for equal bytes from equal keyspaces.
    """
    items, *plain = keys.head()
    held = [before, array(1 + len(plain)), array(len(items))]
    rows = iter(sorted(items.items()) if same else items.items())
    while some := list(islice(rows, ROWS)):
        held += [pack((key, *item)) for key, item in some]
        yield b""
        if sum(map(len, held)) >= PART:
            yield b"".join(held)
            held = []
    yield b"".join([*held, *map(pack, plain), after])


def array(length: int) -> bytes:
    """Return the MessagePack header of an array with `length` elements."""
    if length < 16:
        return bytes([0x90 | length])
    return b"\xdc" + length.to_bytes(2) if length < 1 << 16 else b"\xdd" + length.to_bytes(4)


class Draft:
    """A keyspace being edited by one batch of commands. `clock` is the wall-clock time for TIME."""

    def __init__(self, base: Keyspace, now: int, clock: int | None = None) -> None:
        self._base = base
        self._items = base.items.mutate()
        self._volatile = base.volatile.mutate()
        self._swept = base.swept
        self.now = max(base.now, now)
        self.offset = base.offset
        self.clock = self.now + base.offset if clock is None else clock
        self.version = base.version
        self.least = base.least
        self.read = 0  # bytes returned so far
        if self.now - self._swept >= SWEEP_EVERY:
            self.sweep()

    def freeze(self) -> Keyspace:
        """The edited keyspace, immutable again."""
        items, volatile = self._items.finish(), self._volatile.finish()
        return Keyspace(items, volatile, self.now, self.version, self._swept, self.least, self.offset)

    def sweep(self) -> None:
        """Remove all expired keys."""
        self._swept = self.now
        volatile = self._volatile.finish()
        self._volatile = volatile.mutate()
        due = [key for key, deadline in volatile.items() if deadline <= self.now]
        for key in due:
            del self._volatile[key]
            del self._items[key]

    def find(self, key: bytes) -> Item | None:
        """The live item under `key`; an expired one counts as absent."""
        item = self._items.get(key)
        if item is not None and item.deadline is not None and item.deadline <= self.now:
            return None
        return item

    def put(self, key: bytes, value: bytes, deadline: int | None = None, born: int | None = None) -> None:
        """Write a key with an optional deadline. Pass `born` to keep its fencing token."""
        self.version += 1
        self._items[key] = Item(value, deadline, self.version, self.version if born is None else born)
        if deadline is not None:
            self._volatile[key] = deadline
        elif key in self._volatile:
            del self._volatile[key]

    def remove(self, key: bytes) -> bool:
        """Remove a key. Return whether it was live."""
        alive = self.find(key) is not None
        # An expired key does not count as a write: another replica may have swept it already.
        if alive:
            self.version += 1
        if key in self._items:
            del self._items[key]
            if key in self._volatile:
                del self._volatile[key]
        return alive

    def clear(self) -> None:
        """Remove every key."""
        self.version += 1
        self._items, self._volatile = Map[bytes, Item]().mutate(), Map[bytes, int]().mutate()

    def live(self) -> list[bytes]:
        """The live keys in order."""
        items = self._items.finish()
        self._items = items.mutate()
        return sorted(key for key in items if self.find(key) is not None)

    def count(self) -> int:
        """How many keys are alive."""
        self.sweep()
        return len(self._items)
