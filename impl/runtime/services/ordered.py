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

from impl.runtime.core.codec import Codec
from impl.runtime.core.effects import Changed, Effect, Failure, Peers, Request, Tick
from impl.runtime.core.protocol import Protocol, Setup
from impl.runtime.core.turn import Core, Turn, timer, untimed
from impl.runtime.services import copies, sessions
from impl.runtime.services.copies import Copies, Copy, Decided, Part
from impl.runtime.services.sessions import NONE, Batch, Entry, Kind, Outcome

BUSY = Failure("BUSY too many requests are waiting, try again")
UNKNOWN = Failure("UNKNOWN the outcome of this command is not known")
NO_LEADER = Failure("CLUSTERDOWN no leader could be reached in time")
TELL_EVERY = 1000
"""Milliseconds after which the machine may be told again what wall clocks show."""


@dataclass(frozen=True)
class Options(copies.Options):
    """What an operator may set, besides; times in ticks."""

    retry_ticks: int = 10
    give_up_ticks: int = 200
    most_pending: int = 1024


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


@dataclass(frozen=True, slots=True)
class Call:
    """Commands of this node's clients. `index`: after how many entries a read may be answered, once that is known."""

    ticket: int
    commands: tuple[Any, ...]
    reads: bool
    index: int | None = None


@dataclass(frozen=True, slots=True)
class Clients:
    """What this node's clients wait for: batches in a session of the order, and reads.

    `asking`: up to which read the orderer was asked. `asked` are the questions to this node as the orderer: who asks,
    up to which read, and the proof that it waits for.
    """

    nonce: int
    session: int | None = None
    opening: bool = False
    seq: int = 0
    writes: Map[int, Call] = NONE
    read: int = 0
    reads: Map[int, Call] = NONE
    asking: int = 0
    asked: Map[str, tuple[int, int]] = NONE
    made: int = 0
    waited: int = timer()
    hurry: bool = timer(False)
    told: int = timer()


@dataclass
class State:
    """A node. A core adds its own fields, each with a default."""

    me: str
    members: tuple[str, ...]
    options: Any
    copy: Copy
    clients: Clients
    orderer: str | None = None
    clock: int = timer()

    @property
    def executed(self) -> int:
        """How many entries of the order this node has executed."""
        return self.copy.replica.applied

    @property
    def others(self) -> tuple[str, ...]:
        """The other members."""
        return tuple([node for node in self.members if node != self.me])


class Ordered(Copies, Core):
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
        """A node that starts with these durable records. Its reads have other numbers than those of earlier lives."""
        clients = Clients(random, read=random << 30)
        copy = self.load(records, clock)
        turn = Turn(self.state(setup.node, setup.members, self.options(**setup.options), copy, clients, clock=clock))
        self.restore(turn, records)
        turn.out.append(Peers(tuple([(node, "") for node in setup.members])))
        turn.note("boot", executed=turn.s.executed)
        return turn.s, tuple(turn.out)

    # ------------------------------------------------------------------------------------------- clients

    def request(self, turn: Turn[Any], event: Request) -> None:
        """Commands of this node's clients."""
        mine: Clients = turn.s.clients
        if event.reads and all(command[0] in self.machine.local for command in event.commands):
            replica = turn.s.copy.replica
            turn.reply(event.ticket, self.machine.execute(replica.value, event.commands, replica.time, None)[1])
            return
        if len(mine.writes) + len(mine.reads) >= turn.s.options.most_pending:
            turn.reply(event.ticket, (BUSY,) * len(event.commands))
            return
        call = Call(event.ticket, event.commands, event.reads)
        waited = mine.waited if mine.writes or mine.reads else 0
        if event.reads and not self.reads_ordered and not self.machine.timed(turn.s.copy.replica.value):
            change(turn, waited=waited, read=mine.read + 1, reads=mine.reads.set(mine.read + 1, call))
            self.ask(turn)
        else:  # also a read whose answer depends on the time: the entry brings it
            change(turn, waited=waited, seq=mine.seq + 1, writes=mine.writes.set(mine.seq + 1, call))
            self.submit(turn, mine.seq + 1)

    def submit(self, turn: Turn[Any], *numbers: int) -> None:
        """Have batches ordered; without a session, ask for one first."""
        mine: Clients = turn.s.clients
        if mine.session is None:
            if not mine.opening:
                change(turn, opening=True)
                self.enter(turn, *sessions.open_entry(turn.s.me, mine.nonce))
            return
        acked = min(mine.writes, default=1) - 1
        for seq in numbers:
            batch = Batch(mine.session, seq, acked, mine.writes[seq].commands)
            self.enter(turn, *sessions.batch_entry(batch))

    def enter(self, turn: Turn[Any], kind: int, data: bytes) -> None:
        """Bring something to the orderer, be it us or another; without one it waits for the next."""
        orderer = turn.s.orderer
        if orderer == turn.s.me:
            self.order(turn, Entry(int(kind), self.time(turn.s), data))
        elif orderer is not None:
            turn.send(orderer, Forward(int(kind), data), held=False)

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

    def resend(self, turn: Turn[Any]) -> None:
        """Bring everything to the orderer again that nobody has answered."""
        change(turn, opening=False, asking=0, hurry=False)
        if turn.s.clients.writes:
            self.submit(turn, *sorted(turn.s.clients.writes))
        self.ask(turn)

    def write(self, turn: Turn[Any]) -> None:
        """An explorer's order: as the orderer, order something that no client has asked for, and no one else has."""
        if turn.s.orderer == turn.s.me:
            made = turn.s.clients.made + 1
            change(turn, made=made)
            command = self.machine.example(b"%s.%d" % (turn.s.me.encode(), made))
            self.enter(turn, *sessions.batch_entry(Batch(0, 0, 0, (command,))))

    # ------------------------------------------------------------------------------------------- the order

    def deliver(self, turn: Turn[Any], entry: Entry) -> None:
        """Execute the next entry of the order; if it is ours, answer its client."""
        before = turn.s.copy.replica.value
        outcome = self.apply(turn, entry)
        value = turn.s.copy.replica.value
        if value is not before and self.machine.events(value):
            turn.out.append(Changed(self.machine.events(value)))
        if entry.kind == Kind.OPEN:
            self.opened(turn, turn.s.executed)
        elif outcome is not None and outcome.session == turn.s.clients.session:
            self.settle(turn, outcome)

    def finish(self, turn: Turn[Any]) -> None:
        """At the end of a step, answer the reads that have waited for what it has executed."""
        self.serve(turn)
        self.compact_if_long(turn)

    def opened(self, turn: Turn[Any], number: int) -> None:
        """There is a session; if it is ours, and new, what has been waiting goes out."""
        mine: Clients = turn.s.clients
        session = turn.s.copy.replica.sessions.get(number)
        if session is not None and mine.session is None and (session.owner, session.nonce) == (turn.s.me, mine.nonce):
            change(turn, session=number)
            self.submit(turn, *sorted(mine.writes))

    def settle(self, turn: Turn[Any], outcome: Outcome) -> None:
        """What became of a batch of ours."""
        mine: Clients = turn.s.clients
        if outcome.early:
            change(turn, hurry=True)
        elif outcome.results is None:
            self.lose_session(turn)
        elif outcome.seq in mine.writes:
            change(turn, writes=mine.writes.delete(outcome.seq), waited=0)
            turn.reply(mine.writes[outcome.seq].ticket, outcome.results)

    def lose_session(self, turn: Turn[Any]) -> None:
        """Our session is gone: nobody can say what became, or becomes, of the batches under way."""
        mine: Clients = turn.s.clients
        for _, call in sorted(mine.writes.items()):
            turn.reply(call.ticket, (NO_LEADER if call.reads else UNKNOWN,) * len(call.commands))
        change(turn, session=None, nonce=mine.nonce + 1, seq=0, writes=NONE, opening=False)

    def jumped(self, turn: Turn[Any]) -> None:
        """A snapshot has taken the place of entries: find our answers in its sessions."""
        turn.out.append(Changed(None))
        for number in sorted(turn.s.copy.replica.sessions):
            self.opened(turn, number)
        mine: Clients = turn.s.clients
        session = None if mine.session is None else turn.s.copy.replica.sessions.get(mine.session)
        if session is not None:
            for seq in sorted(mine.writes):
                if seq <= session.last:
                    self.settle(turn, Outcome(mine.session or 0, seq, session.answers[seq]))
        elif mine.session is not None:
            self.lose_session(turn)

    # ------------------------------------------------------------------------------------------- reads

    def ask(self, turn: Turn[Any]) -> None:
        """Ask the orderer how far to wait before reading here: one question at a time, for all reads there are."""
        mine: Clients = turn.s.clients
        orderer = turn.s.orderer
        if orderer is not None and not mine.asking and any(call.index is None for call in mine.reads.values()):
            change(turn, asking=mine.read)
            turn.send(orderer, Ask(mine.read), held=False)

    def on_ask(self, turn: Turn[Any], sender: str, message: Ask) -> None:
        """A node (perhaps this one) wants to read: it may once it is sure that nobody else has ordered anything."""
        if turn.s.orderer == turn.s.me:
            proof = self.prove(turn)
            change(turn, asked=turn.s.clients.asked.set(sender, (message.number, proof)))

    def proved(self, turn: Turn[Any], proof: int, index: int) -> None:
        """This node was still the orderer after a proof began; the order has at least `index` entries."""
        for node, (read, waits) in sorted(turn.s.clients.asked.items()):
            if waits <= proof:
                change(turn, asked=turn.s.clients.asked.delete(node))
                turn.send(node, Answer(read, index), held=False)

    def on_answer(self, turn: Turn[Any], sender: str, message: Answer) -> None:
        """How far our reads must wait."""
        mine: Clients = turn.s.clients
        reads = mine.reads
        for number, call in mine.reads.items():
            if number <= message.number and call.index is None:
                reads = reads.set(number, replace(call, index=message.index))
        change(turn, reads=reads, asking=0 if mine.asking <= message.number else mine.asking)
        self.ask(turn)

    def serve(self, turn: Turn[Any]) -> None:
        """Answer the reads that have waited long enough."""
        reads, replica = turn.s.clients.reads, turn.s.copy.replica
        for number, call in sorted(reads.items()) if reads else ():
            if call.index is not None and call.index <= replica.applied:
                change(turn, reads=turn.s.clients.reads.delete(number), waited=0)
                clock = self.time(turn.s)
                turn.reply(call.ticket, self.machine.execute(replica.value, call.commands, replica.time, clock)[1])

    # ------------------------------------------------------------------------------------------- time

    def time(self, s: Any) -> int:
        """The time of the order, as far as this node knows: it goes on from the latest entry, evenly."""
        return max(int(s.copy.replica.time), int(s.clock + s.copy.ahead))

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """Send again what has waited long, the longer the rarer, and in the end give up on it."""
        turn.s.copy = replace(turn.s.copy, asked=False) if turn.s.copy.asked else turn.s.copy
        self.tick(turn, event)
        mine: Clients = turn.s.clients
        if turn.s.orderer == turn.s.me and event.wall:
            self.set_clock(turn, event.wall - self.time(turn.s))
        if not mine.writes and not mine.reads:
            return
        retry, waited = turn.s.options.retry_ticks, mine.waited + 1
        change(turn, waited=waited)
        if waited >= turn.s.options.give_up_ticks:
            self.give_up_calls(turn)
        elif mine.hurry or (waited % retry == 0 and (waited // retry).bit_count() == 1):
            self.resend(turn)

    def set_clock(self, turn: Turn[Any], ahead: int) -> None:
        """As the orderer, let the machine know what wall clocks show, and what is due."""
        value = turn.s.copy.replica.value
        command = self.machine.tell(value, ahead) or self.machine.due(value, self.time(turn.s))
        if command is not None and turn.s.clock >= turn.s.clients.told + TELL_EVERY:
            change(turn, told=turn.s.clock)
            self.enter(turn, *sessions.batch_entry(Batch(0, 0, 0, (command,))))

    def give_up_calls(self, turn: Turn[Any]) -> None:
        """Nobody was reached. Writes may still take effect, so the session ends with them."""
        for _, call in sorted(turn.s.clients.reads.items()):
            turn.reply(call.ticket, (NO_LEADER,) * len(call.commands))
        change(turn, reads=NONE, asking=0, waited=0)
        if turn.s.clients.writes:
            self.lose_session(turn)


def change(turn: Turn[Any], **changes: object) -> None:
    """Change what is known of the clients."""
    turn.s.clients = replace(turn.s.clients, **changes)
