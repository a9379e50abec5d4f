"""Data types that replicas join, on `impl.shared.gossip`.

A data type says what a key holds: plain data that only grows by `join` (commutative, associative, idempotent), and what
commands make of it. Shapiro and others,
Conflict-free Replicated Data Types (2011); Almeida and others, Delta State Replicated Data Types (2018).
"""

import hashlib
import zlib
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from operator import itemgetter
from random import Random
from typing import Any, ClassVar

from immutables import Map

from impl.shared import gossip
from impl.shared.gossip import Gossip, Life
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Command, Result
from pyspec.runtime.core.packing import pack
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.core.turn import Turn, untimed

NONE: Map[Any, Any] = Map()
FIRST = itemgetter(0)
Item = tuple[bytes, Any]
"""A key, and what is known of it."""

Parts = tuple[Sequence[Command], Callable[[list[Result]], Result]]
"""Commands on one key each, and what their results make together."""
Each = Callable[[Sequence[Command]], list[Result]]


class DataType:
    """What a key holds."""

    reads: ClassVar[frozenset[bytes]]
    writes: ClassVar[frozenset[bytes]]
    compound: ClassVar[frozenset[bytes]] = frozenset()
    """Commands that are not simply on the key that is their first argument: see `parts`."""

    def join(self, a: Any, b: Any) -> Any:
        """What is known by two replicas together."""
        raise NotImplementedError

    def load(self, data: Any) -> Any:
        """Plain data as a replica holds it, where it has another form."""
        return data

    def merge(self, held: Any, data: Any) -> Any:
        """What a replica holds, joined with plain data."""
        return self.join(held, self.load(data))

    def dump(self, held: Any) -> Any:
        """What a replica holds as plain data; equal values give equal data."""
        return held

    def run(self, held: Any, actor: str, command: Command, now: int) -> tuple[Result, Any]:
        """The result of a command on its key, and what is to be joined to it, or None.

        `held` is None where the key was never written; `actor` is the name under which this replica counts, `now` what
        its wall clock shows: milliseconds, 0 if there is none.
        """
        raise NotImplementedError

    def parts(self, command: Command, items: Callable[[], Iterable[Item]]) -> Parts:
        """What a client's command is on single keys; `items` gives all there are. Only `compound` ones have several."""
        return (command,), FIRST

    def results(self, commands: Sequence[Command], items: Callable[[], Iterable[Item]], each: Each) -> list[Result]:
        """The results of clients' commands; `each` carries out those on single keys."""
        if self.compound.isdisjoint(map(FIRST, commands)):
            return each(commands)
        return [together(each(parts)) for parts, together in (self.parts(command, items) for command in commands)]

    def valid(self, data: Any) -> bool:
        """Whether data from a peer is of this type."""
        raise NotImplementedError

    def check(self, command: Command) -> str | None:
        """What is wrong with a client's command."""
        return None

    def workload(self, random: Random) -> Command:
        """A command of a simulated client."""
        raise NotImplementedError


@dataclass(frozen=True)
class Options(gossip.Options):
    """What an operator may set, besides: about how many bytes a message of gossip has."""

    gossip_bytes: int = 1 << 20


@dataclass(frozen=True, slots=True)
class Change:
    """Message and record: something to join."""

    items: tuple[Item, ...]


@dataclass(frozen=True, slots=True)
class Digest:
    """Gossip: a fingerprint of each shard of the keys. With `back`, the receiver sends its own in return."""

    marks: tuple[bytes, ...]
    back: bool


@dataclass
class State(gossip.State):
    """A replica: each shard has what is known of its keys."""

    def shard(self, key: bytes) -> int:
        """The shard of a key, the same at every node."""
        return zlib.crc32(key) % int(self.options.shards)

    def held(self, key: bytes) -> Any:
        """What is known of a key."""
        return self.shards.get(self.shard(key), NONE).get(key)

    def items(self) -> list[Item]:
        """Everything that is known."""
        return [item for shard in self.shards.values() for item in shard.items()]


class Joined(Gossip):
    """The service of one data type."""

    made_of = (State, Options)
    message = record = Change

    def __init__(self, kind: DataType) -> None:
        super().__init__()
        self.kind = kind

    def protocol(self, name: str, more: tuple[type, ...] = ()) -> Protocol:
        """What the hosts run; `more` are messages of a subclass."""
        return Protocol(
            name=name,
            codec=Codec((Life, Change, Digest, *more)),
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
            orders=tuple(self.orders),
        )

    def restore(self, s: Any, record: Any) -> None:
        """Join what was written down."""
        self.join(s, record.items)

    def kind_of(self, s: State) -> DataType:
        """The data type, where options decide how it joins."""
        return self.kind

    def join(self, s: State, items: Iterable[Item]) -> tuple[Item, ...]:
        """Join what is known of some keys; those of which that was new."""
        fresh, kind = [], self.kind_of(s)
        for key, more in items:
            shard = s.shards.get(number := s.shard(key), NONE)
            held = shard.get(key)
            known = kind.load(more) if held is None else kind.merge(held, more)
            if known != held:
                fresh.append((key, more))
                s.put(number, shard.set(key, known))
        return tuple(fresh)

    def run(
        self, turn: Turn[State], commands: tuple[Command, ...], wall: int
    ) -> tuple[tuple[Result, ...], tuple[Item, ...]]:
        """The results of commands on what is known here, and what they change, which is written down."""
        changes: list[Item] = []
        results = self.kind.results(commands, turn.s.items, lambda some: self.each(turn.s, some, wall, changes))
        self.write(turn, tuple(changes))
        return tuple(results), tuple(changes)

    def each(self, s: State, commands: Iterable[Command], wall: int, changes: list[Item]) -> list[Result]:
        """The results of commands on one key each. A shard is put back once, however many of them change it."""
        results, touched, kind, actor = [], dict[int, Map[bytes, Any]](), self.kind_of(s), s.actor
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
        """What another node knows."""
        self.take(turn, message.items)

    def take(self, turn: Turn[State], items: tuple[Item, ...]) -> None:
        """Join what a peer has said, and write down what was new."""
        if not all(self.kind.valid(more) for _, more in items):
            raise ValueError("data that is not of this protocol's type")
        self.write(turn, self.join(turn.s, items))

    def on_digest(self, turn: Turn[State], sender: str, message: Digest) -> None:
        """How another node's shards look: it gets ours where they differ, as much as a message may hold."""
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
        """What is known of the keys of a shard, as plain data."""
        return tuple([(key, self.kind.dump(held)) for key, held in sorted(s.shards.get(shard, NONE).items())])

    def mark(self, s: State, shard: int) -> bytes:
        """The fingerprint of a shard."""
        return hashlib.blake2b(pack(self.rows(s, shard)), digest_size=12).digest()

    def digest(self, s: State) -> Digest:
        """Gossip begins."""
        return Digest(self.fingerprints(s), True)

    def records(self, s: Any) -> tuple[Any, ...]:
        """Everything that is known."""
        return (Change(tuple([item for shard in sorted(s.shards) for item in self.rows(s, shard)])),)

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node."""
        return {"role": "replica", "actor": s.actor, "life": s.life, "keys": sum(map(len, s.shards.values()))}
