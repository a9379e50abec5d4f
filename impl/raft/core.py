"""The Raft core: `boot` restores a node from its records, and `step` dispatches events to the other modules."""

from dataclasses import replace
from functools import partial
from typing import Any

from impl.raft import (
    applying,
    compaction,
    config,
    election,
    machine,
    membership,
    messages,
    preparing,
    reads,
    replication,
    snapshots,
    spreading,
    timing,
)
from impl.raft.gateway import GATEWAY
from impl.raft.log import Log
from impl.raft.messages import Appended, Hard, Kind, Members, Snapshot, Start
from impl.raft.state import LEADER, NO_PIECES, Impossible, Options, State, Turn, pieces_of
from impl.shared import sessions
from impl.shared.gateway import no_clients
from impl.shared.keys import KEYS
from impl.shared.machine import StateMachine
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.effects import Command, Effect, Request, Saved, Tick
from pyspec.runtime.core.protocol import Protocol, Setup
from pyspec.runtime.core.replacing import ByMembership
from pyspec.runtime.core.turn import Core, untimed


def boot(
    setup: Setup, records: tuple[Any, ...], clock: int, random: int, replicated: StateMachine = KEYS
) -> tuple[State, tuple[Effect, ...]]:
    """The state of a node that starts with these durable records."""
    first = Snapshot(0, 0, 0, Members(setup.members), b"")
    state = State(setup.node, Options(**setup.options), no_clients(random), snapshot=first, clock=clock)
    state.machine, state.replica = replicated, sessions.Replica(replicated.empty)
    for record in records:
        restore(state, record)
    turn = Turn(state)
    s = turn.s
    if s.snapshot.data or s.pieces.parts:
        data = s.snapshot.data or b"".join(s.pieces.parts)
        s.replica = machine.format_of(replicated).load(data, s.snapshot.index, s.snapshot.time)
    # Section 3.8: the commit index is not persisted. It restarts at the snapshot and is learned again.
    s.commit = s.snapshot.index
    config.adopt(turn, s.log.between(s.snapshot.index + 1, s.log.last))
    config.refresh(turn)
    turn.note("boot", term=s.term, last=s.log.last, commit=s.commit)
    return s, tuple(turn.out)


def restore(state: State, record: Any) -> None:
    """Replay one durable record."""
    if isinstance(record, Hard):
        state.term, state.vote = record.term, record.vote
    elif isinstance(record, Snapshot):
        state.snapshot, state.pieces = record, NO_PIECES
    elif isinstance(record, messages.Install):  # a piece of a large snapshot
        parts = state.pieces.parts if record.offset else ()
        state.snapshot, state.pieces = (
            replace(record.snapshot, data=b""),
            pieces_of((*parts, record.snapshot.data)),
        )
    elif isinstance(record, Start):
        state.log = Log(record.index, record.term, record.time)
    elif isinstance(record, Appended):
        state.log = state.log.cut(record.entries[0].index - 1).append(record.entries)
    else:
        raise Impossible(f"a record of no known kind: {record!r}")


class Raft(Core):
    """Dispatches events to the modules that handle them."""

    parts = (election, replication, snapshots, reads, membership, GATEWAY)
    turn = Turn

    def __init__(self, machine: StateMachine = KEYS) -> None:
        super().__init__()
        self.machine = machine

    def protocol(self) -> Protocol:
        """Build the `Protocol` that the hosts run."""
        return Protocol(
            name="raft",
            codec=Codec(messages.CLASSES, data=messages.data_versions(self.machine)),
            boot=partial(boot, replicated=self.machine),
            step=self.step,
            observe=observe,
            reads=self.machine.reads,
            writes=self.machine.writes | {b"MEMBER"},
            messages=messages.MESSAGES,
            records=messages.RECORDS,
            check=self.check,
            workload=self.machine.workload,
            quiet_notes=frozenset(("commit",)),
            canonical=untimed,
            describe=describe,
            replacing=ByMembership(),
        )

    def check(self, command: Command) -> str | None:
        """Return the error for an invalid client command, or None."""
        return None if command[0] == b"MEMBER" else self.machine.check(command)

    def request(self, turn: Turn, event: Request) -> None:
        """Route a local client's commands to the membership code or to the gateway."""
        if event.commands and event.commands[0][0] == b"MEMBER":
            membership.order(turn, event)
        else:
            GATEWAY.admit(turn, event, ordered=not event.reads)

    def ticked(self, turn: Turn, event: Tick) -> None:
        """Advance all timers by one tick."""
        turn.s.wall = event.wall - turn.s.clock if event.wall else None
        if turn.s.role == LEADER:
            election.leader_tick(turn)
            if turn.s.role == LEADER:
                timing.tick(turn)
                reads.admit(turn)
            membership.promote(turn)
        else:
            election.tick(turn, event.random)
        membership.age_orders(turn)
        GATEWAY.wait(turn)

    def saved(self, turn: Turn, event: Saved) -> None:
        """Finish a background snapshot."""
        compaction.on_saved(turn, event.records)

    def nudged(self, turn: Turn, order: str) -> None:
        """Run an admin command. Exploration without clocks also uses these in place of timeouts."""
        if order == "campaign" and turn.s.role != LEADER:
            election.campaign(turn, transfer=True)
        elif order == "precampaign" and turn.s.role != LEADER:
            election.precampaign(turn)
        elif order == "heartbeat" and turn.s.role == LEADER:
            spreading.heartbeat(turn)
        elif order == "retry":
            GATEWAY.resend(turn)
        elif order == "resign":
            election.resign(turn)
        elif order == "compact":
            compaction.compact(turn)
        elif order == "propose" and turn.s.role == LEADER:
            command = turn.s.machine.example(b"%d.%d" % (turn.s.term, turn.s.log.last + 1))
            spreading.propose(turn, Kind.BATCH, sessions.unowned(command))

    def finish(self, turn: Turn) -> None:
        """End a step: apply remaining entries, serve reads, and send what the handlers deferred."""
        if turn.s.applied < turn.s.commit:
            applying.go_on(turn)
        GATEWAY.serve(turn)
        if turn.resend:
            GATEWAY.resend(turn)
        preparing.go_on(turn)
        if turn.spread and turn.s.role == LEADER:
            spreading.spread(turn)


step = Raft().step


def observe(state: State) -> dict[str, Any]:
    """The public fields of a node, flat, for traces and status."""
    return {
        "role": state.role,
        "term": state.term,
        "vote": state.vote,
        "leader": state.leader,
        "last": state.log.last,
        "last_term": state.log.last_term,
        "base": state.log.base,
        "snapshot": state.snapshot.index,
        "commit": state.commit,
        "applied": state.applied,
        "voters": list(state.members.voters),
        "learners": list(state.members.learners),
        "match": {node: progress.match for node, progress in sorted(state.progress.items())},
        "granted": sorted(state.granted),
    }


def describe(value: Any) -> Any:
    """Describe a log entry for a trace, with its commands decoded. Return None for other values."""
    if not isinstance(value, messages.Entry):
        return None
    plain: dict[str, Any] = {"index": value.index, "term": value.term, "time": value.time}
    plain["kind"] = Kind(value.kind).name.lower()
    if value.kind == Kind.BATCH:
        batch = sessions.decode_batch(value.data)
        plain |= {"session": batch.session, "seq": batch.seq, "commands": batch.commands}
    return plain
