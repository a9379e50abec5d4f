"""State machine replication on any total-order protocol: clients, sessions, retries, reads and snapshots.

A protocol only has to order entries. Its core subclasses `Ordered`, with an `on_...` method for each message, and its
state subclasses `State`. The core implements:

- `order(turn, entry)`: propose an entry. It is called on the orderer (the leader), where `s.orderer` is this node. An
  entry may be lost or ordered more than once.
- `records(s)` and `restore`: the records to keep on disk beside a snapshot, and how to replay them.
- `caught_up(turn)`: called after entries have arrived from another node.
- `prove(turn)`, if reads skip the log: start a round that confirms that this node is still the orderer, and return its
  increasing number. Once it is confirmed, the core calls `proved` with that number and the read index.

The core calls `deliver` with each entry in order, `follow` when it learns of a new orderer, and `fetch` to get missing
entries from another node.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from impl.shared import copies, gateway, sessions
from impl.shared.copies import Copies, Copy, Decided, Part
from impl.shared.gateway import Clients, Gateway
from impl.shared.sessions import NONE, Entry, Kind, Replica
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Changed, Effect, Peers, Request, Tick
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.protocol import Protocol, Setup
from pyspec.runtime.core.replacing import AfterBarrier
from pyspec.runtime.core.turn import Core, Turn, timer, untimed
from pyspec.runtime.core.versions import ANY, DataVersions, stated

TELL_EVERY = 1000
"""The minimum number of milliseconds between two clock or expiry commands that the orderer proposes."""


@dataclass(frozen=True)
class Options(gateway.Options, copies.Options):
    """The operator's options for clients and snapshots."""


@dataclass(frozen=True, slots=True)
class Forward:
    """A client's entry, forwarded to the orderer."""

    kind: int
    data: bytes


@dataclass(frozen=True, slots=True)
class Ask:
    """A request for the read index of the sender's reads up to `number`."""

    number: int


@dataclass(frozen=True, slots=True)
class Answer:
    """The read index for the reads up to `number`."""

    number: int
    index: int


@dataclass
class State:
    """The state of a node. A core adds its own fields, each with a default.

    Orderer only: `asked` has each node's latest read number and the round that must confirm it. `made` counts example
    writes, and `last_proposed` is when the last clock or expiry command was proposed.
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
    last_proposed: int = timer()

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
    """The base class of total-order cores."""

    name: ClassVar[str]
    state: ClassVar[type[State]] = State
    options: ClassVar[type[Options]] = Options
    stored: ClassVar[tuple[type, ...]] = ()
    """The core's own record types."""
    reads_ordered: ClassVar[bool] = True
    """Whether reads go through the log. If not, the core implements `prove`."""
    orders: ClassVar[Mapping[str, str]] = {"compact": "compact", "retry": "resend", "propose": "write"}
    replacing: ClassVar[AfterBarrier | None] = None
    """How a node that has lost its disk is replaced, if the core is known to allow it."""

    def order(self, turn: Turn[Any], entry: Entry) -> None:
        """Propose an entry for the total order."""
        raise NotImplementedError

    def prove(self, turn: Turn[Any]) -> int:
        """Start a round that confirms that this node is still the orderer. Return its number."""
        raise NotImplementedError

    def restore(self, turn: Turn[Any], records: tuple[Any, ...]) -> None:
        """Replay the core's own durable records."""

    def tick(self, turn: Turn[Any], event: Tick) -> None:
        """Advance the core's timers by one tick."""

    def observe(self, s: Any) -> dict[str, Any]:
        """The public fields of a node, flat."""
        return {"leader": s.orderer, "executed": s.executed, "snapshot": s.copy.snapshot.index}

    # ------------------------------------------------------------------------------------------ the node

    def protocol(self) -> Protocol:
        """Build the `Protocol` that the hosts run."""
        messages = tuple(self.handlers)
        classes = dict.fromkeys((Entry, *messages, *self.stored))
        own_last = sorted(classes, key=lambda one: one.__module__ == type(self).__module__)  # see layout.file_of
        return Protocol(
            name=self.name,
            codec=Codec(tuple(own_last), data=self.data_versions()),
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
            admin_commands=tuple(self.orders),
            replacing=self.replacing,
        )

    def data_versions(self) -> DataVersions:
        """Return the versions of the commands and snapshots in this protocol's messages and records."""

        def of_entry(entry: Entry | Forward) -> int:
            return sessions.version_of(self.machine, entry.kind, entry.data)

        def of_part(part: Part) -> int:
            return ANY if part.offset else stated(part.data)  # without the first part, the others are ignored

        of = {Entry: of_entry, Forward: of_entry, Part: of_part, Request: self.version_of_request}
        return DataVersions(self.machine.version, of)  # type: ignore[arg-type]  # each takes its key's type

    def version_of_request(self, event: Request) -> int:
        """Return the data version that a node needs to execute a client's commands."""
        return self.machine.needed(event.commands)

    def boot(self, setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> tuple[Any, tuple[Effect, ...]]:
        """Restore a node from its durable records."""
        clients = gateway.no_clients(random)
        copy = self.load(records, clock)
        turn = Turn(self.state(setup.node, setup.members, self.options(**setup.options), copy, clients, clock=clock))
        self.restore(turn, records)
        turn.out.append(Peers(tuple([(node, "") for node in setup.members])))
        turn.note("boot", executed=turn.s.executed)
        return turn.s, tuple(turn.out)

    # ------------------------------------------------------------------------------------------- clients

    def request(self, turn: Turn[Any], event: Request) -> None:
        """Answer local reads at once, and pass all other commands to the gateway."""
        replica = turn.s.replica
        if event.reads and all(command[0] in self.machine.local for command in event.commands):
            turn.reply(event.ticket, self.machine.execute(replica.value, event.commands, replica.time, None)[1])
        else:  # a read that depends on time goes through the log, where its entry carries the time
            self.admit(turn, event, not event.reads or self.reads_ordered or self.machine.timed(replica.value))

    def enter(self, turn: Turn[Any], kind: int, *items: bytes) -> None:
        """Order entries if this node is the orderer, or else forward them to it."""
        for data in items:
            if turn.s.orderer == turn.s.me:
                self.order(turn, Entry(int(kind), self.time(turn.s), data))
            elif turn.s.orderer is not None:
                turn.send(turn.s.orderer, Forward(int(kind), data), held=False)

    def on_forward(self, turn: Turn[Any], sender: str, message: Forward) -> None:
        """Order a forwarded entry if it is valid. An invalid one, once decided, could crash every replica."""
        if turn.s.orderer == turn.s.me and sessions.valid(self.machine, message.kind, message.data):
            self.enter(turn, message.kind, message.data)

    def follow(self, turn: Turn[Any], orderer: str | None) -> None:
        """Record the orderer, and send pending client requests again to a new one."""
        if turn.s.orderer != orderer:
            turn.s.orderer = orderer
            if orderer is not None:
                self.resend(turn)

    def write(self, turn: Turn[Any]) -> None:
        """Admin command for tests: as orderer, propose a unique example write that no client waits for."""
        if turn.s.orderer == turn.s.me:
            turn.s.made += 1
            command = self.machine.example(b"%s.%d" % (turn.s.me.encode(), turn.s.made))
            self.enter(turn, Kind.BATCH, sessions.unowned(command))

    # ------------------------------------------------------------------------------------------- the order

    def deliver(self, turn: Turn[Any], entry: Entry) -> None:
        """Execute the next entry, and reply if it came from a local client."""
        before = turn.s.copy.replica.value
        outcome = self.apply(turn, entry)
        value = turn.s.copy.replica.value
        if value is not before and self.machine.events(value):
            turn.out.append(Changed(self.machine.events(value)))
        self.applied(turn, entry.kind, outcome)

    def finish(self, turn: Turn[Any]) -> None:
        """End a step: answer the reads whose index is now executed, and compact if needed."""
        self.serve(turn)
        self.compact_if_long(turn)

    def jumped(self, turn: Turn[Any]) -> None:
        """After a snapshot, tell the front end that changes were skipped, and look up our replies."""
        turn.out.append(Changed(None))
        self.find_answers(turn)

    # ------------------------------------------------------------------------------------------- reads

    def question(self, number: int) -> Ask:
        """Return the request for a read index."""
        return Ask(number)

    def on_ask(self, turn: Turn[Any], sender: str, message: Ask) -> None:
        """As orderer, queue a read request from any node, including this one, until leadership is confirmed."""
        if turn.s.orderer == turn.s.me:
            proof = self.prove(turn)
            turn.s.asked = turn.s.asked.set(sender, (message.number, proof))

    def proved(self, turn: Turn[Any], proof: int, index: int) -> None:
        """Answer the read requests that round `proof` confirms, with the read index `index`."""
        for node, (read, waits) in sorted(turn.s.asked.items()):
            # A round that began before the request arrived does not rule out writes by a newer orderer.
            if waits <= proof:
                turn.s.asked = turn.s.asked.delete(node)
                turn.send(node, Answer(read, index), held=False)

    def on_answer(self, turn: Turn[Any], sender: str, message: Answer) -> None:
        """Record the read index that the orderer has confirmed."""
        self.read_after(turn, message.number, message.index)

    # ------------------------------------------------------------------------------------------- time

    def time(self, s: Any) -> int:
        """Return the log time: that of the latest entry, advanced by this node's monotonic clock."""
        return max(int(s.copy.replica.time), int(s.clock + s.copy.ahead))

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """Advance the timers of the core, the machine and the clients."""
        if turn.s.copy.asked:
            turn.s.copy = replace(turn.s.copy, asked=False)
        self.tick(turn, event)
        if turn.s.orderer == turn.s.me and event.wall:
            self.set_clock(turn, event.wall - self.time(turn.s))
        self.wait(turn)

    def set_clock(self, turn: Turn[Any], ahead: int) -> None:
        """As orderer, propose a new wall-clock offset or a command that is due, if the machine has one."""
        value = turn.s.copy.replica.value
        command = self.machine.tell(value, ahead) or self.machine.due(value, self.time(turn.s))
        if command is not None and turn.s.clock >= turn.s.last_proposed + TELL_EVERY:
            turn.s.last_proposed = turn.s.clock
            self.enter(turn, Kind.BATCH, sessions.unowned(command))
