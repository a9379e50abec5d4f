"""Causal broadcast for operation-based CRDTs: every node applies each operation once, after its causal predecessors.

As in Birman, Schiper, Stephenson, Lightweight Causal and Atomic Group Multicast (1991), a packet carries the vector of
what its sender had delivered. Every node keeps a packet until all have it, and relays it to those that lack it. So an
operation that any surviving node has seen outlives its sender. See specs/lib/causal_broadcast.pspec.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from operator import le
from typing import Any, ClassVar

from impl.shared.joined import NONE, DataType, Item
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Command, Peers, Request, Result, Rewrite, Tick
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import pack
from pyspec.runtime.core.protocol import Protocol, Setup, Stepped
from pyspec.runtime.core.replacing import FromPeers, Inconsistent, Records
from pyspec.runtime.core.turn import Core, Turn, timer, untimed
from pyspec.runtime.core.versions import DataVersions

Vector = tuple[int, ...]
"""A packet count for each member, in member order."""

Packet = tuple[int, Vector, int, bytes, Any]
"""The sender's index among the members, the vector that it had delivered, its Lamport time, a key and an operation."""


class Operations(DataType):
    """An operation-based data type. Its `run` gets the Lamport time as `now` and returns an operation; no `join`."""

    def effect(self, held: Any, operation: Any) -> Any:
        """Return a key's state after an operation, or None if it is absent. Concurrent operations must commute."""
        raise NotImplementedError


@dataclass(frozen=True)
class Options:
    """The operator's options: ticks between gossip rounds, and the approximate size of a gossip reply in bytes."""

    gossip_ticks: int = 4
    gossip_bytes: int = 1 << 20
    compact_records: int = 5000


@dataclass(frozen=True, slots=True)
class Packets:
    """Message and record: packets in causal order."""

    packets: tuple[Packet, ...]


@dataclass(frozen=True, slots=True)
class Have:
    """Gossip: the packets that the sender has stored. The receiver replies with those that it lacks."""

    delivered: Vector


@dataclass(frozen=True, slots=True)
class Snapshot:
    """Record: the state that results from all earlier records."""

    delivered: Vector
    time: int
    data: tuple[tuple[bytes, Any], ...]
    kept: tuple[Packet, ...]


@dataclass
class State:
    """The state of a replica. `kept` has packets by sender and number; `known` has the vectors that others reported."""

    me: str
    members: tuple[str, ...]
    options: Options
    delivered: Vector
    time: int = 0
    data: Map[bytes, Any] = NONE
    kept: Map[tuple[int, int], Packet] = NONE
    known: Map[str, Vector] = NONE
    records: int = timer()
    clock: int = timer()
    quiet: int = timer()

    def items(self) -> Iterable[Item]:
        """Return all keys with their states."""
        return self.data.items()

    @property
    def others(self) -> list[str]:
        """The other members."""
        return [node for node in self.members if node != self.me]


class Causal(Core):
    """The causal broadcast core for one data type."""

    orders: ClassVar[Mapping[str, str]] = {"gossip": "gossip", "compact": "compact"}

    def __init__(self, kind: Operations) -> None:
        super().__init__()
        self.kind = kind

    def protocol(self, name: str) -> Protocol:
        """Build the `Protocol` that the hosts run."""
        data = DataVersions(
            self.kind.version,
            {
                Packets: lambda m: self.kind.needed([packet[3:] for packet in m.packets]),
                Snapshot: lambda m: self.kind.needed([*m.data, *(packet[3:] for packet in m.kept)]),
            },
        )
        return Protocol(
            name=name,
            codec=Codec((Packets, Have, Snapshot), data=data),
            boot=self.boot,
            step=self.step,
            observe=self.observe,
            reads=self.kind.reads,
            writes=self.kind.writes,
            messages=(Packets, Have),
            records=(Packets, Snapshot),
            check=self.kind.check,
            workload=self.kind.workload,
            canonical=untimed,
            admin_commands=tuple(self.orders),
            replacing=FromPeers(self.seed, all_peers=True),
        )

    def boot(self, setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> Stepped:
        """Restore a node. Its packet numbers continue from the disk, because no packet is sent before it is durable."""
        s = State(setup.node, setup.members, Options(**setup.options), (0,) * len(setup.members), clock=clock)
        for record in records:
            if type(record) is Snapshot:
                s.delivered, s.time, s.data = record.delivered, record.time, Map(record.data)
                s.kept = Map({(p[0], p[1][p[0]]): p for p in record.kept})
            else:
                for packet in record.packets:
                    self.deliver(s, packet)
        s.records = len(records)
        return s, (Peers(tuple([(node, "") for node in setup.members])),)

    def seed(self, setup: Setup, donors: Sequence[Records], random: int) -> Records:
        """Return the records for a node that has lost its disk: every packet that any other node has delivered.

        With fewer, it would reuse the numbers of its own packets, or lack packets that the others have pruned.
        """
        states = [self.boot(setup, records, 0, random)[0] for records in donors]
        s = max(states, key=lambda one: sum(one.delivered))
        for packet in sorted([packet for one in states for packet in one.kept.values()], key=lambda packet: packet[2]):
            if self.ready(s, packet):
                self.deliver(s, packet)
        if not all(all(map(le, one.delivered, s.delivered)) for one in states):
            raise Inconsistent("a node has pruned a packet that the others did not have yet when they were read")
        return (self.snapshot(s),)

    def request(self, turn: Turn[State], event: Request) -> None:
        """Apply commands locally, then broadcast and reply once they are durable."""
        s, made = turn.s, list[Packet]()
        results = self.kind.results(event.commands, s.items, lambda some: self.each(s, some, made))
        self.write(turn, made)
        # If a packet left earlier, a crash would make us reuse its number for a different operation.
        if made:
            turn.broadcast(Packets(tuple(made)))
        turn.reply(event.ticket, tuple(results), held=True)

    def each(self, s: State, commands: Iterable[Command], made: list[Packet]) -> list[Result]:
        """Run single-key commands. Return their results, and append the new packets to `made`."""
        me, results = s.members.index(s.me), []
        for command in commands:
            result, operation = self.kind.run(s.data.get(command[1]), s.me, command, s.time + 1)
            results.append(result)
            if operation is not None:
                made.append(packet := (me, s.delivered, s.time + 1, command[1], operation))
                self.deliver(s, packet)
        return results

    def ready(self, s: State, packet: Packet) -> bool:
        """Whether a packet can be delivered now."""
        sender, needs = packet[:2]
        # It must be its sender's next packet, which also filters duplicates, and we must have delivered everything that
        # the sender had.
        return needs[sender] == s.delivered[sender] and all(map(le, needs, s.delivered))

    def deliver(self, s: State, packet: Packet) -> None:
        """Apply a packet that is ready."""
        sender, needs, time, key, operation = packet
        held = self.kind.effect(s.data.get(key), operation)
        if held is not None:
            s.data = s.data.set(key, held)
        elif key in s.data:
            s.data = s.data.delete(key)
        delivered = list(s.delivered)
        delivered[sender] = needs[sender] + 1
        s.delivered, s.time = tuple(delivered), max(s.time, time)
        if len(s.members) > 1:
            s.kept = s.kept.set((sender, needs[sender]), packet)

    def on_packets(self, turn: Turn[State], sender: str, message: Packets) -> None:
        """Deliver the packets that are ready. Early ones are dropped; gossip brings them again in causal order."""
        size, fresh = len(turn.s.members), []
        for packet in message.packets:
            if not (0 <= packet[0] < size == len(packet[1]) and self.kind.valid(packet[4])):
                raise ValueError("malformed packet, or a packet from another cluster")
            if self.ready(turn.s, packet):
                self.deliver(turn.s, packet)
                fresh.append(packet)
        self.write(turn, fresh)

    def on_have(self, turn: Turn[State], sender: str, message: Have) -> None:
        """Send a node the packets that it lacks, and prune those that all nodes have."""
        s = turn.s
        before = s.known.get(sender, message.delivered)
        s.known = s.known.set(sender, tuple([max(pair) for pair in zip(before, message.delivered, strict=True)]))
        if missing := self.missing(s, s.known[sender]):
            turn.send(sender, Packets(missing))
        self.prune(s)

    def missing(self, s: State, have: Vector) -> tuple[Packet, ...]:
        """Return the packets beyond a vector, up to the message size. Sorting by Lamport time gives a causal order."""
        at, found, size = list(have), [], 0
        while size < s.options.gossip_bytes and (heads := [s.kept[n] for n in enumerate(at) if n in s.kept]):
            found.append(min(heads, key=lambda packet: packet[2]))
            at[found[-1][0]] += 1
            size += len(pack(found[-1]))
        return tuple(found)

    def prune(self, s: State) -> None:
        """Drop the packets that every member has stored."""
        # A member that has not reported yet may lack any packet, and could never get one that was dropped.
        if all(node in s.known for node in s.others):
            for sender, counts in enumerate(zip(s.delivered, *s.known.values(), strict=True)):
                number = min(counts) - 1
                while (sender, number) in s.kept:
                    s.kept, number = s.kept.delete((sender, number)), number - 1

    def ticked(self, turn: Turn[State], event: Tick) -> None:
        """Every `gossip_ticks`, send our vector to a random peer."""
        s = turn.s
        s.quiet += 1
        if not s.others:
            self.prune(s)
        elif s.quiet >= s.options.gossip_ticks:
            s.quiet = 0
            turn.send(s.others[event.random % len(s.others)], Have(s.delivered))

    def gossip(self, turn: Turn[State]) -> None:
        """Admin command: send our vector to all peers."""
        for node in turn.s.others:
            turn.send(node, Have(turn.s.delivered))

    def write(self, turn: Turn[State], packets: list[Packet]) -> None:
        """Persist delivered packets, and compact once the log is larger than the state."""
        if packets:
            turn.persist(Packets(tuple(packets)))
            turn.s.records += len(packets)
            if turn.s.records >= turn.s.options.compact_records + len(turn.s.data) + len(turn.s.kept):
                self.compact(turn)

    def compact(self, turn: Turn[State]) -> None:
        """Replace all records on disk with a snapshot."""
        turn.out.append(Rewrite((self.snapshot(turn.s),)))
        turn.s.records = 0

    def snapshot(self, s: State) -> Snapshot:
        """Return the state as one record."""
        kept = tuple([s.kept[name] for name in sorted(s.kept)])
        return Snapshot(s.delivered, s.time, tuple(sorted(s.data.items())), kept)

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node."""
        return {"role": "replica", "delivered": sum(s.delivered), "kept": len(s.kept), "keys": len(s.data)}
