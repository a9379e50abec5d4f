"""How a node starts, what it does with time, and how replicas help those that are behind."""

from typing import Any

from impl.pbft.signed import replica
from impl.pbft.signed.clients import SIGNED
from impl.pbft.signed.members import Roster
from impl.pbft.signed.messages import Checkpoint, Committed, Evidence, Handover, Stable, Status
from impl.pbft.signed.replacement import Replacement
from impl.pbft.signed.state import VIEWS, Call, Options, S, State
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Command, Peers, Tick
from pyspec.runtime.core.protocol import Protocol, Setup, Stepped
from pyspec.runtime.core.turn import Turn, untimed


class SignedOrder(Replacement[S]):
    """A protocol calls `decide` with each certificate, and gives the methods that are "of the protocol".

    `state` is the class of its states.
    """

    state: type[S]

    def tick(self, turn: Turn[S]) -> None:
        """Of the protocol: the timers of a replica that votes."""
        raise NotImplementedError

    def repeat_view(self, turn: Turn[S], node: str) -> None:
        """Of the protocol: tell a replica that is not active in this view how it has come about."""
        raise NotImplementedError

    def repeat_votes(self, turn: Turn[S], node: str, executed: int) -> None:
        """Of the protocol: say again what was said of later numbers that are not committed."""
        raise NotImplementedError

    def protocol(self, name: str, records: tuple[type, ...]) -> Protocol:
        """What the hosts run; `records` are the protocol's own."""
        messages, records = tuple(self.handlers), (Stable, *records, Committed, Evidence, Handover)
        return Protocol(
            name=name,
            codec=Codec(tuple(sorted({*messages, *records}, key=lambda kind: kind.__name__))),
            boot=self.boot,
            step=self.step,
            observe=self.observe,
            reads=self.machine.reads,
            writes=self.machine.writes | {SIGNED},
            messages=messages,
            records=records,
            check=self.check,
            workload=self.machine.workload,
            canonical=untimed,
            orders=tuple(self.orders),
            nodes=4,
        )

    def check(self, command: Command) -> str | None:
        """What is wrong with a client's command."""
        if command[0] != SIGNED:
            return self.machine.check(command)
        return None if len(command) == 5 else "ERR wrong number of arguments for 'signed' command"

    def boot(self, setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> Stepped:
        """A node that starts with these durable records."""
        empty = replica.Replica(self.machine.empty)
        name = f"{setup.node}.{random}"
        options = Options(**setup.options)
        roster = Roster(setup.members, options.spares)
        state = self.state(setup.node, roster.members(()), options, name, setup.keys, empty, roster, clock=clock)
        turn = Turn(state)
        self.restore(turn, records)
        self.execute(turn)
        turn.out.append(Peers(tuple([(node, "") for node in setup.members])))
        turn.note("boot", executed=turn.s.replica.applied, view=turn.s.view)
        return turn.s, tuple(turn.out)

    def restore(self, turn: Turn[S], records: tuple[Any, ...]) -> None:
        """Take up what the disk held."""
        s = turn.s
        for record in records:
            if type(record) is Stable:
                s.stable = record
                s.replica = replica.load(self.machine, record.data) if record.data else s.replica
            elif type(record) is Handover:
                self.take_over(s, record)
            elif type(record) is Committed:
                s.committed = s.committed.set(record.votes[0].number, record)
            elif type(record) is Evidence:
                s.evidence = s.evidence.set(record.one.by, record)

    def ticked(self, turn: Turn[S], event: Tick) -> None:
        """Report, give up, ask for replacements."""
        s = turn.s
        s.ticks, s.wall = s.ticks + 1, event.wall
        if s.ticks % s.options.status_ticks == 0:
            self.report(turn)
        self.give_up(turn)
        if s.voting:
            self.ask_for_replacement(turn)
            self.propose(turn)
            self.tick(turn)

    def report(self, turn: Turn[S]) -> None:
        """Say how far this replica is, and what still waits."""
        s = turn.s
        source = s.roster.nodes[s.ticks // s.options.status_ticks % len(s.roster.nodes)]
        for node in s.roster.nodes:
            if node != s.me:
                turn.send(node, Status(s.view, s.active, s.replica.applied, source, s.low), held=False)
        for number in sorted(s.states):
            if number > s.low:
                turn.broadcast(s.votes[Checkpoint.__name__, number, s.me])
        for _, operation in sorted(s.waiting.items()):
            if operation.by == s.name:
                turn.broadcast(operation, held=False)
            elif s.primary != s.me:
                turn.send(s.primary, operation, held=False)

    def on_status(self, turn: Turn[S], sender: str, m: Status) -> None:
        """Send again what another replica lacks."""
        s = turn.s
        if 0 <= m.view < s.first_view and m.source == s.me:
            turn.send(sender, s.handovers[m.view // VIEWS].stable)
        if not s.current(m.view) or not {sender, s.me} <= {*s.members}:
            return
        if (m.view, m.active) < (s.view, True):
            self.repeat_view(turn, sender)
        if m.executed < s.low:
            if m.source == s.me and s.stable.data:
                turn.send(sender, s.stable)
            return
        for vote in s.stable.proof if m.low < s.low else ():
            turn.send(sender, vote)
        for number in sorted(s.committed):
            if number > m.executed:
                turn.send(sender, s.committed[number])
        self.repeat_votes(turn, sender, m.executed)

    def write(self, turn: Turn[S]) -> None:
        """An explorer's order: as a client, ask for something that nobody waits for."""
        s = turn.s
        s.calls = (*s.calls, Call(0, s.name, 0, (self.machine.example(s.me.encode()),), since=s.ticks))
        self.submit(turn)

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node."""
        role = "changing view" if not s.active else "primary" if s.primary == s.me else "backup"
        return {
            "role": role if s.me in s.members else "replaced" if s.me in s.replica.replaced else "spare",
            "leader": s.primary if s.active else None,
            "view": s.view - s.first_view,
            "members": list(s.members),
            "executed": s.replica.applied,
            "stable": s.low,
            "faulty": sorted(s.evidence),
        }
