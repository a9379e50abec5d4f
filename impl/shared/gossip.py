"""Replicas without a leader: any node answers at once, changes spread, gossip repairs what was lost.

Data is kept in shards, whose fingerprints nodes compare. Every life of a node has a name of its own, under which it
counts. `joined` is this service for data types that hold one value under each key.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar

from immutables import Map

from impl.shared.sessions import NONE
from pyspec.runtime.core.effects import Command, Peers, Request, Result, Rewrite, Tick
from pyspec.runtime.core.protocol import Setup, Stepped
from pyspec.runtime.core.turn import Core, Turn, timer

Changes = tuple[Any, ...]


@dataclass(frozen=True)
class Options:
    """What an operator may set: ticks between two rounds of gossip, after how many records all is written anew."""

    gossip_ticks: int = 4
    shards: int = 64
    compact_records: int = 5000


@dataclass(frozen=True, slots=True)
class Life:
    """Record: a life of this node has begun; its number is part of the name under which it counts."""

    number: int


@dataclass
class State:
    """A replica. `marks` are the fingerprints of shards that are worked out."""

    me: str
    members: tuple[str, ...]
    options: Any
    life: int = 0
    shards: Map[int, Any] = NONE
    marks: Map[int, bytes] = field(default=NONE, compare=False)
    records: int = timer()
    clock: int = timer()
    quiet: int = timer()

    @property
    def actor(self) -> str:
        """The name under which this life counts."""
        return f"{self.me}.{self.life}"

    def put(self, number: int, shard: Any) -> None:
        """A shard has changed."""
        self.shards = self.shards.set(number, shard)
        if number in self.marks:
            self.marks = self.marks.delete(number)


class Gossip(Core):
    """The service."""

    orders: ClassVar[Mapping[str, str]] = {"gossip": "gossip", "heartbeat": "gossip", "compact": "compact"}
    made_of: ClassVar[tuple[type[State], type[Options]]]
    """The classes of states and options."""
    message: ClassVar[type]
    record: ClassVar[type]
    """The classes in which changes travel, and are written down."""

    def run(self, turn: Any, commands: tuple[Command, ...], wall: int) -> tuple[tuple[Result, ...], Changes]:
        """The results of commands on what is known here, and what they change, which is written down."""
        raise NotImplementedError

    def restore(self, s: Any, record: Any) -> None:
        """Take up a record."""
        raise NotImplementedError

    def records(self, s: Any) -> tuple[Any, ...]:
        """Everything that is known, as records."""
        raise NotImplementedError

    def mark(self, s: Any, shard: int) -> bytes:
        """A fingerprint that differs where shards differ."""
        raise NotImplementedError

    def digest(self, s: Any) -> Any:
        """The message that asks another node to compare."""
        raise NotImplementedError

    def boot(self, setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> Stepped:
        """A node that starts begins a new life: others may know more of the last one than its disk."""
        state, options = self.made_of
        turn = Turn(state(setup.node, setup.members, options(**setup.options), clock=clock, records=len(records)))
        for record in records:
            if type(record) is Life:
                turn.s.life = record.number
            else:
                self.restore(turn.s, record)
        turn.s.life += 1
        turn.out.append(Peers(tuple([(node, "") for node in setup.members])))
        turn.persist(Life(turn.s.life))
        turn.note("boot", life=turn.s.life)
        return turn.s, tuple(turn.out)

    def request(self, turn: Turn[Any], event: Request) -> None:
        """Commands of this node's clients: answered here, once they are durable here."""
        results, changes = self.run(turn, event.commands, event.wall)
        if changes:
            turn.broadcast(self.message(changes))
        turn.reply(event.ticket, results, held=True)

    def write(self, turn: Turn[Any], fresh: Changes) -> None:
        """Write down what was new."""
        if fresh:
            turn.persist(self.record(fresh))
            turn.s.records += 1
            if turn.s.records >= turn.s.options.compact_records:
                self.compact(turn)

    def compact(self, turn: Turn[Any]) -> None:
        """Write everything anew, in place of many records."""
        records = (Life(turn.s.life), *self.records(turn.s))
        turn.out.append(Rewrite(records))
        turn.s.records = len(records)

    def fingerprints(self, s: State) -> tuple[bytes, ...]:
        """The fingerprints of all shards, worked out where a shard has changed."""
        for shard in range(s.options.shards):
            if shard not in s.marks:
                s.marks = s.marks.set(shard, self.mark(s, shard))
        return tuple([s.marks[shard] for shard in range(s.options.shards)])

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """From time to time, compare with some other node."""
        s = turn.s
        s.quiet += 1
        others = [node for node in s.members if node != s.me]
        if s.quiet >= s.options.gossip_ticks and others:
            s.quiet = 0
            turn.send(others[event.random % len(others)], self.digest(s))

    def gossip(self, turn: Turn[Any]) -> None:
        """An order: compare with every other node."""
        turn.broadcast(self.digest(turn.s))
