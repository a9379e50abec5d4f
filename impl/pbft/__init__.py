"""Practical Byzantine Fault Tolerance: a key-value store that goes on correctly although some of its replicas lie.

Castro and Liskov, OSDI 1999; TOCS 20(4), 2002. `core` has the three phases and checkpoints, `views` how a primary
is deposed, `replacement` how a faulty replica loses its seat, `clients` who asks and is answered; here is how a node
starts, and how replicas help those behind. The names are those of specs/pbft_messages.pspec.
"""

from collections.abc import Mapping
from typing import Any, ClassVar

from impl.pbft import replica
from impl.pbft.clients import SIGNED
from impl.pbft.core import after
from impl.pbft.members import Roster
from impl.pbft.messages import (
    Accepted,
    Checkpoint,
    Commit,
    Committed,
    Evidence,
    Handover,
    NewView,
    Prepare,
    Prepared,
    PrePrepare,
    Stable,
    Status,
    ViewChange,
)
from impl.pbft.replacement import Replacement
from impl.pbft.state import VIEWS, Call, Options, State
from impl.pbft.views import Views, settled
from impl.runtime.core.codec import Codec
from impl.runtime.core.effects import Command, Effect, Peers, Tick
from impl.runtime.core.protocol import Protocol, Setup
from impl.runtime.core.signing import digest
from impl.runtime.core.turn import Turn, untimed
from impl.runtime.services.timeless import STORE


def check(command: Command) -> str | None:
    """What is wrong with a client's command."""
    if command[0] != SIGNED:
        return STORE.check(command)
    return None if len(command) == 5 else "ERR wrong number of arguments for 'signed' command"


class Pbft(Replacement, Views):
    """The core."""

    orders: ClassVar[Mapping[str, str]] = {"change_view": "change_view", "propose": "write", "heartbeat": "report"}

    def protocol(self) -> Protocol:
        """What the hosts run."""
        messages = tuple(self.handlers)
        stored = (Accepted, Prepared, Handover)
        return Protocol(
            name="pbft",
            codec=Codec(tuple(sorted({*messages, *stored}, key=lambda kind: kind.__name__))),
            boot=self.boot,
            step=self.step,
            observe=self.observe,
            reads=self.machine.reads,
            writes=self.machine.writes | {SIGNED},
            messages=messages,
            records=(Stable, ViewChange, NewView, Accepted, Prepared, Committed, Evidence, Handover),
            check=check,
            workload=self.machine.workload,
            canonical=untimed,
            orders=tuple(self.orders),
            nodes=4,
        )

    def boot(self, setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> tuple[State, tuple[Effect, ...]]:
        """A node that starts with these durable records."""
        empty = replica.Replica(self.machine.empty)
        name = f"{setup.node}.{random}"
        options = Options(**setup.options)
        roster = Roster(setup.members, options.spares)
        state = State(setup.node, roster.members(()), options, name, setup.keys, empty, roster, clock=clock)
        turn = Turn(state)
        self.restore(turn, records)
        turn.out.append(Peers(tuple([(node, "") for node in setup.members])))
        turn.note("boot", executed=turn.s.replica.applied, view=turn.s.view)
        return turn.s, tuple(turn.out)

    def restore(self, turn: Turn[State], records: tuple[Any, ...]) -> None:
        """Take up what the disk held. What this replica has signed, it has signed."""
        s = turn.s
        for record in records:
            if type(record) is Stable:
                s.stable = record
                s.replica = replica.load(self.machine, record.data) if record.data else s.replica
            elif type(record) is Handover:
                self.take_over(s, record)
            elif type(record) is Accepted:
                s.accepted = s.accepted.set(record.number, record)
            elif type(record) is Prepared:
                s.prepared = s.prepared.set(record.votes[0].number, record)
            elif type(record) is Committed:
                s.committed = s.committed.set(record.votes[0].number, record)
            elif type(record) is ViewChange:
                s.view, s.changes = record.view, s.changes.set(s.me, record)
            elif type(record) is NewView:
                s.begun = record
            elif type(record) is Evidence:
                s.evidence = s.evidence.set(record.one.by, record)
        if s.view > s.first_view:
            s.active = s.begun is not None and s.begun.view == s.view
            s.settled = settled(s.begun) if s.begun is not None and s.active else 0
        s.accepted, s.prepared = after(s.accepted, s.low), after(s.prepared, s.low)
        for number, accepted in s.accepted.items():
            if accepted.view == s.view:
                self.vote(turn, Prepare, s.view, number, digest(accepted.operation))
        for number, prepared in s.prepared.items():
            self.vote(turn, Commit, prepared.votes[0].view, number, prepared.votes[0].digest)
        self.execute(turn)

    def records(self, s: State) -> tuple[Any, ...]:
        """The handovers, what was said in this view and is not stable, and the evidence."""
        views = [record for record in (s.begun, s.changes.get(s.me)) if record is not None]
        logs = (s.accepted, s.prepared, s.committed, s.evidence)
        return (*s.handovers, *views, *[record for log in logs for _, record in sorted(log.items())])

    # ----------------------------------------------------------------------------------- time, and what was lost

    def ticked(self, turn: Turn[State], event: Tick) -> None:
        """Who waits too long, for the same operation or for a new view, wants the next view."""
        s = turn.s
        s.ticks, s.wall = s.ticks + 1, event.wall
        if s.ticks % s.options.status_ticks == 0:
            self.report(turn)
        self.give_up(turn)
        if not s.voting:
            return
        self.ask_for_replacement(turn)
        self.propose(turn)
        if s.active and (s.watched is None or s.watched not in s.waiting.values()):
            s.watched, s.patient = next((one for _, one in sorted(s.waiting.items())), None), 0
        asked = [change for change in s.changes.values() if change.view >= s.view]
        if s.watched is not None if s.active else len(asked) >= s.quorum:
            s.patient += 1
        if s.patient > s.options.patience << min(s.failures, 6):
            s.failures += 1
            self.change_view(turn)

    def report(self, turn: Turn[State]) -> None:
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

    def on_status(self, turn: Turn[State], sender: str, m: Status) -> None:
        """Send again what another replica lacks."""
        s = turn.s
        if 0 <= m.view < s.first_view and m.source == s.me:
            turn.send(sender, s.handovers[m.view // VIEWS].stable)
        if not s.current(m.view) or not {sender, s.me} <= {*s.members}:
            return
        if (m.view, m.active) < (s.view, True) and s.me in s.changes:
            turn.send(sender, s.changes[s.me])
            if s.active and s.begun is not None:
                turn.send(sender, s.begun)
        if m.executed < s.low:
            if m.source == s.me and s.stable.data:
                turn.send(sender, s.stable)
            return
        for vote in s.stable.proof if m.low < s.low else ():
            turn.send(sender, vote)
        for number in range(m.executed + 1, max(s.replica.applied, *s.accepted, 0) + 1):
            if number in s.committed:
                turn.send(sender, s.committed[number])
            elif number in s.accepted:
                self.repeat(turn, sender, s.accepted[number])

    def repeat(self, turn: Turn[State], node: str, accepted: Accepted) -> None:
        """The votes for a number, and the operation as its primary has proposed it."""
        s = turn.s
        proposed = s.votes.get((Prepare.__name__, accepted.number, s.primary_of(accepted.view)))
        if type(proposed) is Prepare and (proposed.view, proposed.digest) == (
            accepted.view,
            digest(accepted.operation),
        ):
            turn.send(node, PrePrepare(accepted.operation, proposed))
        for kind in (Prepare, Commit):
            if (kind.__name__, accepted.number, s.me) in s.votes:
                turn.send(node, s.votes[kind.__name__, accepted.number, s.me])

    def write(self, turn: Turn[State]) -> None:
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


PROTOCOL = Pbft(STORE).protocol()
