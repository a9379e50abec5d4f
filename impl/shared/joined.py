"""State-based CRDTs with one value per key, on top of `impl.shared.gossip`.

A data type defines a key's state, its commands, and a `join` that is commutative, associative and idempotent. These
laws make reordered and duplicated messages harmless. See Shapiro and others, Conflict-free Replicated Data Types
(2011); Almeida and others, Delta State Replicated Data Types (2018).
"""

import hashlib
import typing
import zlib
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from operator import itemgetter
from random import Random
from typing import Any, ClassVar

from impl.shared import gossip
from impl.shared.gossip import Gossip, Life
from pyspec.runtime.core import versions
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Command, Result
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import pack
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.core.replacing import FromPeers
from pyspec.runtime.core.turn import Turn, untimed

NONE: Map[Any, Any] = Map()
FIRST = itemgetter(0)
Item = tuple[bytes, Any]
"""A key and its state or delta."""

Parts = tuple[Sequence[Command], Callable[[list[Result]], Result]]
"""Single-key commands, and the function that combines their results."""
Each = Callable[[Sequence[Command]], list[Result]]


class DataType:
    """A state-based CRDT: the state of one key, and the commands on it."""

    reads: ClassVar[frozenset[bytes]]
    writes: ClassVar[frozenset[bytes]]
    compound: ClassVar[frozenset[bytes]] = frozenset()
    """Commands that do not just act on the key in their first argument. See `parts`."""
    version: ClassVar[int] = versions.FIRST
    """The latest version of this type's plain data. See `pyspec.runtime.core.versions`."""

    def data_version(self, data: Any) -> int:
        """Return the lowest version that reads a key's plain data: a state, a delta or an operation."""
        return versions.FIRST

    def needed(self, items: Iterable[Item]) -> int:
        """Return the data version that a node needs to read these keys and their plain data."""
        return max([self.data_version(data) for _, data in items], default=versions.FIRST)

    def join(self, a: Any, b: Any) -> Any:
        """Return the least upper bound of two states."""
        raise NotImplementedError

    def load(self, data: Any) -> Any:
        """Convert plain data to the in-memory state, if the two differ."""
        return data

    def merge(self, held: Any, data: Any) -> Any:
        """Join a state with plain data."""
        return self.join(held, self.load(data))

    def differs(self, merged: Any, held: Any) -> bool:
        """Whether the result of `merge` differs from the state before it, which may be None."""
        return bool(merged != held)

    def dump(self, held: Any) -> Any:
        """Convert a state to plain data. Equal states must give equal data."""
        return held

    def run(self, held: Any, actor: str, command: Command, now: int) -> tuple[Result, Any]:
        """Run a command on its key. Return the result, and the delta to join or None.

        `held` is the key's state, or None if it was never written. `actor` names this incarnation of the replica. `now`
        is its wall-clock time in milliseconds, or 0 if there is none.
        """
        raise NotImplementedError

    def parts(self, command: Command, items: Callable[[], Iterable[Item]]) -> Parts:
        """Split a `compound` command into single-key commands. `items` returns all keys with their states."""
        return (command,), FIRST

    def results(self, commands: Sequence[Command], items: Callable[[], Iterable[Item]], each: Each) -> list[Result]:
        """Return the results of client commands. `each` runs single-key commands."""
        if self.compound.isdisjoint(map(FIRST, commands)):
            return each(commands)
        return [together(each(parts)) for parts, together in (self.parts(command, items) for command in commands)]

    def valid(self, data: Any) -> bool:
        """Whether data from a peer is of this type."""
        raise NotImplementedError

    def check(self, command: Command) -> str | None:
        """Return the error for an invalid client command, or None."""
        return None

    def workload(self, random: Random) -> Command:
        """Return a random command for a simulated client."""
        raise NotImplementedError


@dataclass(frozen=True)
class Options(gossip.Options):
    """The gossip options, and the approximate size of a gossip message in bytes."""

    gossip_bytes: int = 1 << 20


@dataclass(frozen=True, slots=True)
class Change:
    """Message and record: states or deltas to join."""

    items: tuple[Item, ...]


@dataclass(frozen=True, slots=True)
class Digest:
    """Gossip: a fingerprint of each shard of the keys. With `back`, the receiver sends its own in return."""

    marks: tuple[bytes, ...]
    back: bool


@dataclass
class State(gossip.State):
    """The state of a replica. Each shard maps keys to their states."""

    def shard(self, key: bytes) -> int:
        """The shard of a key, the same at every node."""
        return zlib.crc32(key) % int(self.options.shards)

    def held(self, key: bytes) -> Any:
        """Return a key's state, or None."""
        return self.shards.get(self.shard(key), NONE).get(key)

    def items(self) -> list[Item]:
        """Return all keys with their states."""
        return [item for shard in self.shards.values() for item in shard.items()]


class Joined(Gossip):
    """The gossip core for one state-based data type."""

    made_of = (State, Options)
    message = record = Change

    def __init__(self, kind: DataType) -> None:
        super().__init__()
        self.kind = kind

    def protocol(self, name: str, more: tuple[type, ...] = ()) -> Protocol:
        """Build the `Protocol` that the hosts run. `more` lists a subclass's own messages."""
        with_items = [cls for cls in (Change, *more) if "items" in typing.get_type_hints(cls)]
        of = dict.fromkeys(with_items, lambda message: self.kind.needed(message.items))
        return Protocol(
            name=name,
            codec=Codec((Life, Change, Digest, *more), data=versions.DataVersions(self.kind.version, of)),
            boot=self.boot,
            step=self.step,
            observe=self.observe,
            reads=self.kind.reads,
            writes=self.kind.writes,
            messages=(Change, Digest, *more),
            records=(Life, Change),
            check=self.kind.check,
            workload=self.kind.workload,
            canonical=untimed,
            open=True,
            replacing=FromPeers(self.seed),
            admin_commands=tuple(self.orders),
        )

    def restore(self, s: Any, record: Any) -> None:
        """Join the items of a durable record."""
        self.join(s, record.items)

    def kind_of(self, s: State) -> DataType:
        """Return the data type. Override this if options affect how it joins."""
        return self.kind

    def join(self, s: State, items: Iterable[Item]) -> tuple[Item, ...]:
        """Join items into the state. Return those that changed it."""
        fresh, kind = [], self.kind_of(s)
        for key, more in items:
            shard = s.shards.get(number := s.shard(key), NONE)
            held = shard.get(key)
            known = kind.load(more) if held is None else kind.merge(held, more)
            if kind.differs(known, held):
                fresh.append((key, more))
                s.put(number, shard.set(key, known))
        return tuple(fresh)

    def run(
        self, turn: Turn[State], commands: tuple[Command, ...], wall: int
    ) -> tuple[tuple[Result, ...], tuple[Item, ...]]:
        """Run commands on the local state and persist their changes. Return the results and the changes."""
        changes: list[Item] = []
        results = self.kind.results(commands, turn.s.items, lambda some: self.each(turn.s, some, wall, changes))
        self.write(turn, tuple(changes))
        return tuple(results), tuple(changes)

    def each(self, s: State, commands: Iterable[Command], wall: int, changes: list[Item]) -> list[Result]:
        """Run single-key commands. Each shard is stored once, however many commands change it."""
        kind, actor = self.kind_of(s), s.actor
        results = []
        touched: dict[int, Map[bytes, Any]] = {}
        for command in commands:
            number = s.shard(key := command[1])
            shard = touched[number] if number in touched else s.shards.get(number, NONE)
            result, more = kind.run(held := shard.get(key), actor, command, wall)
            results.append(result)
            if more is not None:
                touched[number] = shard.set(key, kind.load(more) if held is None else kind.merge(held, more))
                changes.append((key, more))
        for number, shard in touched.items():
            s.put(number, shard)
        return results

    def on_change(self, turn: Turn[State], sender: str, message: Change) -> None:
        """Join the items that a peer has sent."""
        self.take(turn, message.items)

    def take(self, turn: Turn[State], items: tuple[Item, ...]) -> None:
        """Validate and join a peer's items, and persist those that changed anything."""
        if not all(self.kind.valid(more) for _, more in items):
            raise ValueError("data that does not have this protocol's type")
        self.write(turn, self.join(turn.s, items))

    def on_digest(self, turn: Turn[State], sender: str, message: Digest) -> None:
        """Compare a peer's fingerprints with ours, and send the shards that differ, up to the message size."""
        ours, size, items = self.fingerprints(turn.s), 0, list[Item]()
        for shard, mark in enumerate(message.marks[: len(ours)]):
            if mark != ours[shard] and size < turn.s.options.gossip_bytes:
                rows = self.rows(turn.s, shard)
                items += rows
                size += len(pack(rows))
        if items:
            turn.send(sender, Change(tuple(items)))
        if message.back and message.marks != ours:
            turn.send(sender, Digest(ours, False))

    def rows(self, s: State, shard: int) -> tuple[Item, ...]:
        """Return a shard's keys and states as plain data."""
        return tuple([(key, self.kind.dump(held)) for key, held in sorted(s.shards.get(shard, NONE).items())])

    def mark(self, s: State, shard: int) -> bytes:
        """The fingerprint of a shard."""
        return hashlib.blake2b(pack(self.rows(s, shard)), digest_size=12).digest()

    def digest(self, s: State) -> Digest:
        """Return the message that starts a round of gossip."""
        return Digest(self.fingerprints(s), True)

    def records(self, s: Any) -> tuple[Any, ...]:
        """Return the whole state as one record."""
        return (Change(tuple([item for shard in sorted(s.shards) for item in self.rows(s, shard)])),)

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node."""
        return {"role": "replica", "actor": s.actor, "life": s.life, "keys": sum(map(len, s.shards.values()))}
