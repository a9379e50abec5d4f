"""Replicas without a leader: any node answers at once, changes spread and are joined, gossip repairs what was lost.

A data type says what a key holds: plain data that only grows by `join` (commutative, associative, idempotent), and what
commands make of it. Every life of a node has a name of its own, under which it counts. Shapiro and others,
Conflict-free Replicated Data Types (2011); Almeida and others, Delta State Replicated Data Types (2018).
"""

import hashlib
import zlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from operator import itemgetter
from random import Random
from typing import Any, ClassVar

from immutables import Map

from impl.runtime.core.codec import Codec
from impl.runtime.core.effects import Command, Effect, Peers, Request, Result, Rewrite, Tick
from impl.runtime.core.packing import pack
from impl.runtime.core.protocol import Protocol, Setup
from impl.runtime.core.turn import Core, Turn, timer, untimed

NONE: Map[Any, Any] = Map()
Item = tuple[bytes, Any]
"""A key, and what is known of it."""

Parts = tuple[Sequence[Command], Callable[[list[Result]], Result]]
"""Commands on one key each, and what their results make together."""


class DataType:
    """What a key holds."""

    reads: ClassVar[frozenset[bytes]]
    writes: ClassVar[frozenset[bytes]]

    def join(self, a: Any, b: Any) -> Any:
        """What is known by two replicas together."""
        raise NotImplementedError

    def load(self, data: Any) -> Any:
        """Plain data as a replica holds it, where it has another form."""
        return data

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
        """What a client's command is on single keys; `items` gives all there are."""
        return (command,), itemgetter(0)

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
class Options:
    """What an operator may set: ticks between two rounds of gossip, about how many bytes a message of it has."""

    gossip_ticks: int = 4
    gossip_bytes: int = 1 << 20
    shards: int = 64
    compact_records: int = 5000


@dataclass(frozen=True, slots=True)
class Life:
    """Record: a life of this node has begun; its number is part of the name under which it counts."""

    number: int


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
class State:
    """A replica. `shards` holds the keys by their shard, `marks` the fingerprints that are worked out."""

    me: str
    members: tuple[str, ...]
    options: Options
    life: int = 0
    shards: Map[int, Map[bytes, Any]] = NONE
    marks: Map[int, bytes] = field(default=NONE, compare=False)
    records: int = timer()
    clock: int = timer()
    quiet: int = timer()

    @property
    def actor(self) -> str:
        """The name under which this life counts."""
        return f"{self.me}.{self.life}"

    def shard(self, key: bytes) -> int:
        """The shard of a key, the same at every node."""
        return zlib.crc32(key) % self.options.shards

    def held(self, key: bytes) -> Any:
        """What is known of a key."""
        return self.shards.get(self.shard(key), NONE).get(key)

    def items(self) -> list[Item]:
        """Everything that is known."""
        return [item for shard in self.shards.values() for item in shard.items()]


class Joined(Core):
    """The service of one data type."""

    orders: ClassVar[Mapping[str, str]] = {"gossip": "gossip", "heartbeat": "gossip", "compact": "compact"}

    made_of: ClassVar[tuple[type[State], type[Options]]] = (State, Options)
    """The classes of states and options, where a subclass has its own."""

    def __init__(self, kind: DataType) -> None:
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

    def boot(self, setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> tuple[State, tuple[Effect, ...]]:
        """A node that starts begins a new life: others may know more of the last one than its disk."""
        state, options = self.made_of
        turn = Turn(state(setup.node, setup.members, options(**setup.options), clock=clock, records=len(records)))
        for record in records:
            if type(record) is Life:
                turn.s.life = record.number
            else:
                self.join(turn.s, record.items)
        turn.s.life += 1
        turn.out.append(Peers(tuple([(node, "") for node in setup.members])))
        turn.persist(Life(turn.s.life))
        turn.note("boot", life=turn.s.life)
        return turn.s, tuple(turn.out)

    def kind_of(self, s: State) -> DataType:
        """The data type, where options decide how it joins."""
        return self.kind

    def join(self, s: State, items: Iterable[Item]) -> tuple[Item, ...]:
        """Join what is known of some keys; those of which that was new."""
        fresh = []
        for key, more in items:
            shard = s.shard(key)
            held = s.shards.get(shard, NONE).get(key)
            known = self.kind.load(more) if held is None else self.kind_of(s).join(held, self.kind.load(more))
            if known != held:
                fresh.append((key, more))
                s.shards = s.shards.set(shard, s.shards.get(shard, NONE).set(key, known))
                s.marks = s.marks.delete(shard) if shard in s.marks else s.marks
        return tuple(fresh)

    def write(self, turn: Turn[State], fresh: tuple[Item, ...]) -> None:
        """Write down what was new."""
        if fresh:
            turn.persist(Change(fresh))
            turn.s.records += 1
            if turn.s.records >= turn.s.options.compact_records:
                self.compact(turn)

    def request(self, turn: Turn[State], event: Request) -> None:
        """Commands of this node's clients: answered here, once they are durable here."""
        results, changes = self.run(turn, event.commands, event.wall)
        for node in turn.s.members if changes else ():
            if node != turn.s.me:
                turn.send(node, Change(changes))
        turn.reply(event.ticket, results, held=True)

    def run(
        self, turn: Turn[State], commands: tuple[Command, ...], wall: int
    ) -> tuple[tuple[Result, ...], tuple[Item, ...]]:
        """The results of commands on what is known here, and what they change, which is written down."""
        results, changes = [], list[Item]()
        for command in commands:
            parts, together = self.kind.parts(command, turn.s.items)
            found = []
            for part in parts:
                result, more = self.kind_of(turn.s).run(turn.s.held(part[1]), turn.s.actor, part, wall)
                found.append(result)
                changes += () if more is None else self.join(turn.s, ((part[1], more),))
            results.append(together(found))
        self.write(turn, tuple(changes))
        return tuple(results), tuple(changes)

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

    def fingerprints(self, s: State) -> tuple[bytes, ...]:
        """The fingerprints of all shards, worked out where a shard has changed."""
        for shard in range(s.options.shards):
            if shard not in s.marks:
                mark = hashlib.blake2b(pack(self.rows(s, shard)), digest_size=12).digest()
                s.marks = s.marks.set(shard, mark)
        return tuple([s.marks[shard] for shard in range(s.options.shards)])

    def ticked(self, turn: Turn[State], event: Tick) -> None:
        """From time to time, compare with some other node."""
        s = turn.s
        s.quiet += 1
        others = [node for node in s.members if node != s.me]
        if s.quiet >= s.options.gossip_ticks and others:
            s.quiet = 0
            turn.send(others[event.random % len(others)], Digest(self.fingerprints(s), True))

    def gossip(self, turn: Turn[State]) -> None:
        """An order: compare with every other node."""
        for node in turn.s.members:
            if node != turn.s.me:
                turn.send(node, Digest(self.fingerprints(turn.s), True))

    def compact(self, turn: Turn[State]) -> None:
        """Write everything anew, in place of many records."""
        items = [item for shard in sorted(turn.s.shards) for item in self.rows(turn.s, shard)]
        turn.out.append(Rewrite((Life(turn.s.life), Change(tuple(items)))))
        turn.s.records = 2

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node."""
        return {"role": "replica", "actor": s.actor, "life": s.life, "keys": sum(map(len, s.shards.values()))}
