"""Strings, counters and expiry as an immutable value: what Redis commands mean, with time as an argument.

A `Keyspace` is immutable; `Draft` edits a copy for a batch of commands and freezes again. Time only moves forward and
comes from the log, so that every replica expires a key at the same place.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Any, NamedTuple

from immutables import Map

from pyspec.runtime.core.packing import pack

SWEEP_EVERY = 1000
"""Milliseconds between two removals of expired keys that nobody has touched."""


EMPTY: Map[bytes, Any] = Map()


class Item(NamedTuple):
    """A value, the time it expires (milliseconds) or None, and the count of writes when it was last written.

    `born` is that count when the key was last set, whatever became of its expiry since: a fencing token.
    """

    value: bytes
    deadline: int | None
    version: int
    born: int


@dataclass(frozen=True, slots=True)
class Keyspace:
    """The keys at one moment. `version` counts writes; a fencing token is such a count, and never below `least`.

    `now` only says how time has passed; a wall clock shows `offset` more.
    """

    items: Map[bytes, Item] = EMPTY
    volatile: Map[bytes, int] = EMPTY
    now: int = 0
    version: int = 0
    swept: int = 0
    least: int = 0
    offset: int = 0

    def at(self, now: int) -> "Keyspace":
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
"""Bytes of a piece of a large dump, and how many keys are packed without a break."""


def pieces(keys: Keyspace, before: bytes = b"", after: bytes = b"", same: bool = False) -> Iterator[bytes]:
    """What `dump` gives, packed, other data around it. An empty piece lets others work.

    The keys come in any order, unless equal keyspaces must give the `same` bytes.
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
    """How MessagePack begins an array of so many values."""
    if length < 16:
        return bytes([0x90 | length])
    return b"\xdc" + length.to_bytes(2) if length < 1 << 16 else b"\xdd" + length.to_bytes(4)


class Draft:
    """A keyspace being edited by one batch of commands, while a wall clock shows `clock`."""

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
        if self.now - self._swept >= SWEEP_EVERY:
            self.sweep()

    def freeze(self) -> Keyspace:
        """The edited keyspace, immutable again."""
        items, volatile = self._items.finish(), self._volatile.finish()
        return Keyspace(items, volatile, self.now, self.version, self._swept, self.least, self.offset)

    def sweep(self) -> None:
        """Remove every key whose time has come."""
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
        """Write a key, with or without a time at which it expires; `born` keeps what it was."""
        self.version += 1
        self._items[key] = Item(value, deadline, self.version, self.version if born is None else born)
        if deadline is not None:
            self._volatile[key] = deadline
        elif key in self._volatile:
            del self._volatile[key]

    def remove(self, key: bytes) -> bool:
        """Remove a key; whether it was alive. One that has expired is no write: elsewhere it may have been swept."""
        alive = self.find(key) is not None
        self.version += alive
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
