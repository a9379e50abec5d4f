"""Leaderless replication: any node answers at once and broadcasts its changes, and gossip repairs message loss.

Data is split into shards, whose fingerprints the nodes compare. Each incarnation of a node (one run from boot to crash,
`life` in the code) is a separate actor. `joined` specializes this service to one value per key.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar

from impl.shared.sessions import NONE
from pyspec.runtime.core.effects import Command, Peers, Request, Result, Rewrite, Tick
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.protocol import Setup, Stepped
from pyspec.runtime.core.replacing import Records
from pyspec.runtime.core.turn import Core, Turn, timer

Changes = tuple[Any, ...]

REPLACED = 1 << 28
"""A replaced node counts its incarnations from a random number between this one and twice as much."""


@dataclass(frozen=True)
class Options:
    """The operator's options: ticks between gossip rounds, the number of shards, and records between compactions."""

    gossip_ticks: int = 4
    shards: int = 64
    compact_records: int = 5000


@dataclass(frozen=True, slots=True)
class Life:
    """Record: a new incarnation of this node has started. Its number is part of the actor name."""

    number: int


@dataclass
class State:
    """The state of a replica. `marks` caches the fingerprints of shards."""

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
        """The actor name of this incarnation."""
        return f"{self.me}.{self.life}"

    def put(self, number: int, shard: Any) -> None:
        """Replace a shard and invalidate its fingerprint."""
        self.shards = self.shards.set(number, shard)
        if number in self.marks:
            self.marks = self.marks.delete(number)


class Gossip(Core):
    """The base class of gossip-based cores."""

    orders: ClassVar[Mapping[str, str]] = {"gossip": "gossip", "heartbeat": "gossip", "compact": "compact"}
    made_of: ClassVar[tuple[type[State], type[Options]]]
    """The classes of states and options."""
    message: ClassVar[type]
    record: ClassVar[type]
    """The classes in which changes are sent and persisted."""

    def run(self, turn: Any, commands: tuple[Command, ...], wall: int) -> tuple[tuple[Result, ...], Changes]:
        """Run commands on the local state and persist their changes. Return the results and the changes."""
        raise NotImplementedError

    def restore(self, s: Any, record: Any) -> None:
        """Replay one durable record."""
        raise NotImplementedError

    def records(self, s: Any) -> tuple[Any, ...]:
        """Return the whole state as records."""
        raise NotImplementedError

    def mark(self, s: Any, shard: int) -> bytes:
        """Return a hash of a shard's contents."""
        raise NotImplementedError

    def digest(self, s: Any) -> Any:
        """Return the message that asks another node to compare fingerprints."""
        raise NotImplementedError

    def boot(self, setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> Stepped:
        """Restore a node and start a new incarnation."""
        state, options = self.made_of
        turn = Turn(state(setup.node, setup.members, options(**setup.options), clock=clock, records=len(records)))
        for record in records:
            if type(record) is Life:
                turn.s.life = record.number
            else:
                self.restore(turn.s, record)
        # Peers may know more about the previous incarnation than our disk does. Under the same actor name, new updates
        # could reuse its counters and be lost in a merge.
        turn.s.life += 1
        turn.out.append(Peers(tuple([(node, "") for node in setup.members])))
        turn.persist(Life(turn.s.life))
        turn.note("boot", life=turn.s.life)
        return turn.s, tuple(turn.out)

    def seed(self, setup: Setup, donors: Sequence[Records], random: int) -> Records:
        """Return the records for a node that has lost its disk: all that the others have, and unused actor names."""
        theirs = [record for records in donors for record in records if type(record) is not Life]
        return (Life(REPLACED + random % REPLACED), *theirs)

    def request(self, turn: Turn[Any], event: Request) -> None:
        """Run a local client's commands, then broadcast and reply once they are durable here."""
        results, changes = self.run(turn, event.commands, event.wall)
        if changes:
            turn.broadcast(self.message(changes))
        turn.reply(event.ticket, results, held=True)

    def write(self, turn: Turn[Any], fresh: Changes) -> None:
        """Persist new changes, and compact after `compact_records` writes."""
        if fresh:
            turn.persist(self.record(fresh))
            turn.s.records += 1
            if turn.s.records >= turn.s.options.compact_records:
                self.compact(turn)

    def compact(self, turn: Turn[Any]) -> None:
        """Replace all records on disk with the current state."""
        records = (Life(turn.s.life), *self.records(turn.s))
        turn.out.append(Rewrite(records))
        turn.s.records = len(records)

    def fingerprints(self, s: State) -> tuple[bytes, ...]:
        """Return the fingerprints of all shards, recomputing those that changed."""
        for shard in range(s.options.shards):
            if shard not in s.marks:
                s.marks = s.marks.set(shard, self.mark(s, shard))
        return tuple([s.marks[shard] for shard in range(s.options.shards)])

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """Every `gossip_ticks`, send our digest to a random peer."""
        s = turn.s
        s.quiet += 1
        others = [node for node in s.members if node != s.me]
        if s.quiet >= s.options.gossip_ticks and others:
            s.quiet = 0
            turn.send(others[event.random % len(others)], self.digest(s))

    def gossip(self, turn: Turn[Any]) -> None:
        """Admin command: send our digest to all peers."""
        turn.broadcast(self.digest(turn.s))
