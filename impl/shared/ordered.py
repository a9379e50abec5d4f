"""A state machine on a total order of entries: clients, sessions, retries, reads and snapshots, for any protocol.

A protocol orders entries and nothing else. Its core is a subclass of `Ordered`, with a method `on_...` for each
message, and a subclass of `State`. It gives

- `order(turn, entry)`: put an entry into the order. Called where `s.orderer` is this node; an entry may be lost, or
  come more than once;
- `records(s)`: what the disk must hold besides a snapshot of all that was delivered, and `restore`: take that up again;
- `caught_up(turn)`: entries came from another node;
- `prove(turn)`, if reads need not be ordered: begin to prove that this node is still the orderer, under a number that
  grows. Once others have confirmed it, the core calls `proved` with the number, and how long the order is at least.

It calls `deliver` with each entry of the order, `follow` when it learns who orders now, and `fetch` to get from another
node what was ordered and is not here.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from immutables import Map

from impl.shared import copies, gateway, sessions
from impl.shared.copies import Copies, Copy, Decided, Part
from impl.shared.gateway import Clients, Gateway
from impl.shared.sessions import NONE, Entry, Kind, Replica
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Changed, Effect, Peers, Request, Tick
from pyspec.runtime.core.protocol import Protocol, Setup
from pyspec.runtime.core.turn import Core, Turn, timer, untimed

TELL_EVERY = 1000
"""Milliseconds after which the machine may be told again what wall clocks show."""


@dataclass(frozen=True)
class Options(gateway.Options, copies.Options):
    """What an operator may set."""


@dataclass(frozen=True, slots=True)
class Forward:
    """An entry of a node's clients on its way to the orderer."""

    kind: int
    data: bytes


@dataclass(frozen=True, slots=True)
class Ask:
    """A node wants to read: its reads up to this number."""

    number: int


@dataclass(frozen=True, slots=True)
class Answer:
    """Reads up to this number are up to date after so many entries."""

    number: int
    index: int


@dataclass
class State:
    """A node. A core adds its own fields, each with a default.

    Of the orderer: who has `asked` up to which read, and the proof that it waits for; how many entries it has `made`
    up; when it has `told` the machine the time.
    """

    me: str
    members: tuple[str, ...]
    options: Any
    copy: Copy
    clients: Clients
    orderer: str | None = None
    asked: Map[str, tuple[int, int]] = NONE
    made: int = 0
    clock: int = timer()
    told: int = timer()

    @property
    def replica(self) -> Replica:
        """The machine after all that this node has executed."""
        return self.copy.replica

    @property
    def executed(self) -> int:
        """How many entries of the order this node has executed."""
        return self.copy.replica.applied

    @property
    def others(self) -> tuple[str, ...]:
        """The other members."""
        return tuple([node for node in self.members if node != self.me])


class Ordered(Copies, Gateway, Core):
    """The service. Its methods, and those of a core, take the turn of a step."""

    name: ClassVar[str]
    state: ClassVar[type[State]] = State
    options: ClassVar[type[Options]] = Options
    stored: ClassVar[tuple[type, ...]] = ()
    """The records of the core."""
    reads_ordered: ClassVar[bool] = True
    """Whether reads take a place in the order: else there is `prove`."""
    orders: ClassVar[Mapping[str, str]] = {"compact": "compact", "retry": "resend", "propose": "write"}

    def order(self, turn: Turn[Any], entry: Entry) -> None:
        """Put an entry into the order."""
        raise NotImplementedError

    def prove(self, turn: Turn[Any]) -> int:
        """Begin to prove that this node is still the orderer."""
        raise NotImplementedError

    def restore(self, turn: Turn[Any], records: tuple[Any, ...]) -> None:
        """Take up the core's part of what the disk held."""

    def tick(self, turn: Turn[Any], event: Tick) -> None:
        """A tick has passed."""

    def observe(self, s: Any) -> dict[str, Any]:
        """The public fields of a node, flat."""
        return {"leader": s.orderer, "executed": s.executed, "snapshot": s.copy.snapshot.index}

    # ------------------------------------------------------------------------------------------ the node

    def protocol(self) -> Protocol:
        """What the hosts run."""
        messages = tuple(self.handlers)
        classes = dict.fromkeys((Entry, *messages, *self.stored))
        own_last = sorted(classes, key=lambda one: one.__module__ == type(self).__module__)  # see layout.file_of
        return Protocol(
            name=self.name,
            codec=Codec(tuple(own_last)),
            boot=self.boot,
            step=self.step,
            observe=self.observe,
            reads=self.machine.reads,
            writes=self.machine.writes,
            messages=messages,
            records=(Part, Decided, *self.stored),
            check=self.machine.check,
            workload=self.machine.workload,
            canonical=untimed,
            orders=tuple(self.orders),
        )

    def boot(self, setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> tuple[Any, tuple[Effect, ...]]:
        """A node that starts with these durable records."""
        clients = gateway.no_clients(random)
        copy = self.load(records, clock)
        turn = Turn(self.state(setup.node, setup.members, self.options(**setup.options), copy, clients, clock=clock))
        self.restore(turn, records)
        turn.out.append(Peers(tuple([(node, "") for node in setup.members])))
        turn.note("boot", executed=turn.s.executed)
        return turn.s, tuple(turn.out)

    # ------------------------------------------------------------------------------------------- clients

    def request(self, turn: Turn[Any], event: Request) -> None:
        """Commands of this node's clients."""
        replica = turn.s.replica
        if event.reads and all(command[0] in self.machine.local for command in event.commands):
            turn.reply(event.ticket, self.machine.execute(replica.value, event.commands, replica.time, None)[1])
        else:  # a read whose answer depends on the time is ordered: the entry brings it
            self.admit(turn, event, not event.reads or self.reads_ordered or self.machine.timed(replica.value))

    def enter(self, turn: Turn[Any], kind: int, *items: bytes) -> None:
        """Bring entries to the orderer, be it us or another."""
        for data in items:
            if turn.s.orderer == turn.s.me:
                self.order(turn, Entry(int(kind), self.time(turn.s), data))
            elif turn.s.orderer is not None:
                turn.send(turn.s.orderer, Forward(int(kind), data), held=False)

    def on_forward(self, turn: Turn[Any], sender: str, message: Forward) -> None:
        """Another node's entry: it is ordered only if every replica will be able to execute it."""
        if turn.s.orderer == turn.s.me and sessions.valid(self.machine, message.kind, message.data):
            self.enter(turn, message.kind, message.data)

    def follow(self, turn: Turn[Any], orderer: str | None) -> None:
        """Who orders now: a new one is told what our clients still wait for."""
        if turn.s.orderer != orderer:
            turn.s.orderer = orderer
            if orderer is not None:
                self.resend(turn)

    def write(self, turn: Turn[Any]) -> None:
        """An explorer's order: as the orderer, order something that no client has asked for, and no one else has."""
        if turn.s.orderer == turn.s.me:
            turn.s.made += 1
            command = self.machine.example(b"%s.%d" % (turn.s.me.encode(), turn.s.made))
            self.enter(turn, Kind.BATCH, sessions.unowned(command))

    # ------------------------------------------------------------------------------------------- the order

    def deliver(self, turn: Turn[Any], entry: Entry) -> None:
        """Execute the next entry of the order; if it is ours, answer its client."""
        before = turn.s.copy.replica.value
        outcome = self.apply(turn, entry)
        value = turn.s.copy.replica.value
        if value is not before and self.machine.events(value):
            turn.out.append(Changed(self.machine.events(value)))
        self.applied(turn, entry.kind, outcome)

    def finish(self, turn: Turn[Any]) -> None:
        """At the end of a step, answer the reads that have waited for what it has executed."""
        self.serve(turn)
        self.compact_if_long(turn)

    def jumped(self, turn: Turn[Any]) -> None:
        """A snapshot has taken the place of entries."""
        turn.out.append(Changed(None))
        self.find_answers(turn)

    # ------------------------------------------------------------------------------------------- reads

    def question(self, number: int) -> Ask:
        """How far the reads up to a number must wait."""
        return Ask(number)

    def on_ask(self, turn: Turn[Any], sender: str, message: Ask) -> None:
        """A node (perhaps this one) wants to read: it may once it is sure that nobody else has ordered anything."""
        if turn.s.orderer == turn.s.me:
            proof = self.prove(turn)
            turn.s.asked = turn.s.asked.set(sender, (message.number, proof))

    def proved(self, turn: Turn[Any], proof: int, index: int) -> None:
        """This node was still the orderer after a proof began; the order has at least `index` entries."""
        for node, (read, waits) in sorted(turn.s.asked.items()):
            if waits <= proof:
                turn.s.asked = turn.s.asked.delete(node)
                turn.send(node, Answer(read, index), held=False)

    def on_answer(self, turn: Turn[Any], sender: str, message: Answer) -> None:
        """How far our reads must wait."""
        self.read_after(turn, message.number, message.index)

    # ------------------------------------------------------------------------------------------- time

    def time(self, s: Any) -> int:
        """The time of the order, as far as this node knows: it goes on from the latest entry, evenly."""
        return max(int(s.copy.replica.time), int(s.clock + s.copy.ahead))

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """The timers of the core, the machine and the clients."""
        turn.s.copy = replace(turn.s.copy, asked=False) if turn.s.copy.asked else turn.s.copy
        self.tick(turn, event)
        if turn.s.orderer == turn.s.me and event.wall:
            self.set_clock(turn, event.wall - self.time(turn.s))
        self.wait(turn)

    def set_clock(self, turn: Turn[Any], ahead: int) -> None:
        """As the orderer, let the machine know what wall clocks show, and what is due."""
        value = turn.s.copy.replica.value
        command = self.machine.tell(value, ahead) or self.machine.due(value, self.time(turn.s))
        if command is not None and turn.s.clock >= turn.s.told + TELL_EVERY:
            turn.s.told = turn.s.clock
            self.enter(turn, Kind.BATCH, sessions.unowned(command))
