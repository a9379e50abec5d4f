"""Startup, timers, and retransmission to replicas that are behind."""

from typing import Any

from impl.pbft.signed import replica
from impl.pbft.signed.clients import SIGNED, operation_of
from impl.pbft.signed.members import Roster
from impl.pbft.signed.messages import Checkpoint, Committed, Evidence, Handover, Operation, Stable, Status
from impl.pbft.signed.replacement import Replacement
from impl.pbft.signed.state import VIEWS, Call, Options, State
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Command, Peers, Request, Tick
from pyspec.runtime.core.protocol import Protocol, Setup, Stepped
from pyspec.runtime.core.turn import Turn, untimed
from pyspec.runtime.core.versions import ANY, DataVersions, stated


class SignedOrder[S: State](Replacement[S]):
    """The base class of the core, which implements the core hooks and calls `decide` with each commit certificate.

    `state` is the core's state class.
    """

    state: type[S]

    def tick(self, turn: Turn[S]) -> None:
        """Core hook: advance the timers of a voting replica."""
        raise NotImplementedError

    def repeat_view(self, turn: Turn[S], node: str) -> None:
        """Core hook: retransmit the messages that a replica needs to enter the current view."""
        raise NotImplementedError

    def repeat_votes(self, turn: Turn[S], node: str, executed: int) -> None:
        """Core hook: retransmit the votes for uncommitted numbers after `executed`."""
        raise NotImplementedError

    def protocol(self, name: str, records: tuple[type, ...]) -> Protocol:
        """Build the `Protocol` that the hosts run. `records` are the core's own record types."""
        messages, records = tuple(self.handlers), (Stable, *records, Committed, Evidence, Handover)
        return Protocol(
            name=name,
            codec=Codec(
                tuple(sorted({*messages, *records}, key=lambda kind: kind.__name__)), data=self.data_versions()
            ),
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
            admin_commands=tuple(self.orders),
            nodes=4,
        )

    def data_versions(self) -> DataVersions:
        """Return the versions of the operations and checkpoints in this protocol's messages and records."""

        def of_command(command: Command) -> int:
            if command[0] != SIGNED:
                return self.machine.needed((command,))
            operation = operation_of(command)
            return ANY if operation is None else replica.version_of(self.machine, operation)

        return DataVersions(
            self.machine.version,
            {
                Operation: lambda operation: replica.version_of(self.machine, operation),
                Stable: lambda stable: stated(stable.data),
                Request: lambda event: max(map(of_command, event.commands), default=ANY),
            },
        )

    def check(self, command: Command) -> str | None:
        """Return the error for an invalid client command, or None."""
        if command[0] != SIGNED:
            return self.machine.check(command)
        return None if len(command) == 5 else "ERR wrong number of arguments for 'signed' command"

    def boot(self, setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> Stepped:
        """Restore a node from its durable records."""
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
        """Replay the durable records."""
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
        """Run the periodic work: status messages, client timeouts, replacement requests and the core's timers."""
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
        """Send our status to all nodes, and retransmit unstable checkpoint votes and waiting requests."""
        s = turn.s
        # The source of a state transfer rotates, so a faulty replica cannot block it.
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
            # Section 4.1: a backup relays the request, because the client may not have reached the primary.
            elif s.primary != s.me:
                turn.send(s.primary, operation, held=False)

    def on_status(self, turn: Turn[S], sender: str, m: Status) -> None:
        """Retransmit whatever the sender's status shows that it lacks."""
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
        if m.low < s.low:
            for vote in s.stable.proof:
                turn.send(sender, vote)
        for number in sorted(s.committed):
            if number > m.executed:
                turn.send(sender, s.committed[number])
        self.repeat_votes(turn, sender, m.executed)

    def write(self, turn: Turn[S]) -> None:
        """Admin command for tests: submit an example write that no client waits for."""
        s = turn.s
        s.calls = (*s.calls, Call(0, s.name, 0, (self.machine.example(s.me.encode()),), since=s.ticks))
        self.submit(turn)

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node."""
        if s.me not in s.members:
            role = "replaced" if s.me in s.replica.replaced else "spare"
        elif not s.active:
            role = "changing view"
        else:
            role = "primary" if s.primary == s.me else "backup"
        return {
            "role": role,
            "leader": s.primary if s.active else None,
            "view": s.view - s.first_view,
            "members": list(s.members),
            "executed": s.replica.applied,
            "stable": s.low,
            "faulty": sorted(s.evidence),
        }
