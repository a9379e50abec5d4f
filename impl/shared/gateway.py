"""The client side of a node in a total-order protocol: sessions, retries and linearizable reads.

The orderer is the node that orders entries, usually the leader. Batches of commands are sent to it until this node sees
them executed; sessions make them take effect once. A read waits until this node has executed up to a read index that
the orderer confirms. The core's state must have `me`, `options`, `clients`, `orderer` and `replica`.
"""

from dataclasses import dataclass, replace
from typing import Any

from impl.shared import sessions
from impl.shared.machine import StateMachine
from impl.shared.sessions import NONE, Batch, Kind, Outcome
from pyspec.runtime.core.effects import BUSY, NO_LEADER, UNKNOWN, Request
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.turn import Turn, timer

LARGE = 1 << 20
"""Each multiple of this many unanswered bytes lengthens the retry interval."""


@dataclass(frozen=True)
class Options:
    """The operator's options. Times are in ticks."""

    retry_ticks: int = 10
    give_up_ticks: int = 200
    most_pending: int = 1024


@dataclass(frozen=True, slots=True)
class Call:
    """A local client's commands. For a read, `index` is its read index once that is known."""

    ticket: int
    commands: tuple[Any, ...]
    reads: bool
    index: int | None = None


@dataclass(frozen=True, slots=True)
class Clients:
    """The requests that local clients wait for: write batches in this node's session, and reads.

    `asking` is the last read covered by the read-index request in flight. `writes_waited` and `reads_waited` count the
    ticks since the last reply.
    """

    nonce: int
    session: int | None = None
    opening: bool = False
    seq: int = 0
    writes: Map[int, Call] = NONE
    read: int = 0
    reads: Map[int, Call] = NONE
    asking: int = 0
    writes_waited: int = timer()
    reads_waited: int = timer()
    hurry: bool = timer(False)

    @property
    def idle(self) -> bool:
        """Whether nothing depends on this incarnation's random number."""
        return not self.writes and not self.reads and self.session is None


def no_clients(random: int) -> Clients:
    """Return the initial client state. `random` keeps sessions and read numbers distinct from earlier incarnations."""
    return Clients(random, read=random << 30)


class Gateway:
    """Handles local clients. A protocol supplies the transport for entries and read-index requests."""

    machine: StateMachine

    def machine_of(self, s: Any) -> StateMachine:
        """Return the state machine that a node runs."""
        return self.machine

    def enter(self, turn: Any, kind: int, *items: bytes) -> None:
        """Hand entries to the orderer, which may be this node. Without an orderer they are dropped."""
        raise NotImplementedError

    def question(self, number: int) -> Any:
        """Return the message that asks the orderer for the read index of the reads up to `number`."""
        raise NotImplementedError

    def time(self, s: Any) -> int:
        """Return the log time as far as this node knows it."""
        raise NotImplementedError

    def admit(self, turn: Turn[Any], event: Request, ordered: bool) -> None:
        """Accept a local client's commands. `ordered` ones go through the log; only reads may skip it."""
        mine: Clients = turn.s.clients
        call = Call(event.ticket, event.commands, event.reads)
        if len(mine.writes) + len(mine.reads) >= turn.s.options.most_pending:
            turn.reply(event.ticket, (BUSY,) * len(event.commands))
        elif ordered:
            change(turn, seq=mine.seq + 1, writes=mine.writes.set(mine.seq + 1, call))
            self.submit(turn, mine.seq + 1)
        else:
            change(turn, read=mine.read + 1, reads=mine.reads.set(mine.read + 1, call))
            self.ask(turn)

    def resend(self, turn: Turn[Any]) -> None:
        """Send all unanswered batches and reads to the orderer again."""
        change(turn, opening=False, asking=0, hurry=False)
        if turn.s.clients.writes:
            self.submit(turn, *sorted(turn.s.clients.writes))
        self.ask(turn)

    # ------------------------------------------------------------------------------------------- batches

    def submit(self, turn: Turn[Any], *numbers: int) -> None:
        """Submit batches for ordering, or first request a session if there is none."""
        mine: Clients = turn.s.clients
        if mine.session is not None:
            acked = min(mine.writes, default=1) - 1
            batches = [Batch(mine.session, seq, acked, mine.writes[seq].commands) for seq in numbers]
            self.enter(turn, Kind.BATCH, *map(sessions.encode_batch, batches))
        elif not mine.opening:
            change(turn, opening=True)
            self.enter(turn, Kind.OPEN, sessions.encode_open(turn.s.me, mine.nonce))

    def applied(self, turn: Turn[Any], kind: int, outcome: Outcome | None) -> None:
        """Handle an executed entry: if it is ours, reply to its client."""
        if kind == Kind.OPEN:
            self.opened(turn, turn.s.replica.applied)
        elif outcome is not None and outcome.session == turn.s.clients.session:
            self.settle(turn, outcome)

    def opened(self, turn: Turn[Any], number: int) -> None:
        """Handle an opened session: if it is the one that we asked for, submit the waiting batches."""
        mine: Clients = turn.s.clients
        session = turn.s.replica.sessions[number]
        if mine.session is None and (session.owner, session.nonce) == (turn.s.me, mine.nonce):
            change(turn, session=number)
            self.submit(turn, *sorted(mine.writes))

    def settle(self, turn: Turn[Any], outcome: Outcome) -> None:
        """Handle the outcome of one of our batches."""
        mine: Clients = turn.s.clients
        if outcome.early:
            change(turn, hurry=True)
        elif outcome.results is None:
            self.lose_session(turn)
        elif outcome.seq in mine.writes:
            change(turn, writes=mine.writes.delete(outcome.seq), writes_waited=0)
            turn.reply(mine.writes[outcome.seq].ticket, outcome.results)

    def lose_session(self, turn: Turn[Any]) -> None:
        """Abandon our session. The writes in flight have an unknown outcome."""
        mine: Clients = turn.s.clients
        for _, call in sorted(mine.writes.items()):
            turn.reply(call.ticket, (NO_LEADER if call.reads else UNKNOWN,) * len(call.commands))
        change(turn, session=None, nonce=mine.nonce + 1, seq=0, writes=NONE, opening=False, writes_waited=0)

    def find_answers(self, turn: Turn[Any]) -> None:
        """Look up our session and its replies after a snapshot has replaced entries that we never executed."""
        for number in sorted(turn.s.replica.sessions):
            self.opened(turn, number)
        mine: Clients = turn.s.clients
        if mine.session is None:
            return
        if (session := turn.s.replica.sessions.get(mine.session)) is None:
            self.lose_session(turn)
            return
        for seq in sorted(mine.writes):
            if seq <= session.last:
                self.settle(turn, Outcome(mine.session, seq, session.answers[seq]))

    # ------------------------------------------------------------------------------------------- reads

    def ask(self, turn: Turn[Any]) -> None:
        """Request a read index for all waiting reads. Only one request is in flight at a time."""
        mine: Clients = turn.s.clients
        orderer = turn.s.orderer
        if orderer is not None and not mine.asking and any(call.index is None for call in mine.reads.values()):
            change(turn, asking=mine.read)
            turn.send(orderer, self.question(mine.read), held=False)

    def read_after(self, turn: Turn[Any], asked: int, index: int) -> None:
        """Assign a read index to the reads up to number `asked`."""
        mine: Clients = turn.s.clients
        # A number that we have not issued belongs to an earlier incarnation, and its index may be stale.
        if asked > mine.read:
            return
        reads = mine.reads
        for number, call in mine.reads.items():
            # A read that arrived after the request was sent needs a newer index: a write may have finished in between.
            if number <= asked and call.index is None:
                reads = reads.set(number, replace(call, index=index))
        change(turn, reads=reads, asking=0 if mine.asking <= asked else mine.asking)
        self.ask(turn)

    def serve(self, turn: Turn[Any]) -> None:
        """Answer the reads whose index has been executed."""
        reads, replica = turn.s.clients.reads, turn.s.replica
        if not reads:
            return
        for number, call in sorted(reads.items()):
            if call.index is not None and call.index <= replica.applied:
                change(turn, reads=turn.s.clients.reads.delete(number), reads_waited=0)
                clock = self.time(turn.s)
                machine = self.machine_of(turn.s)
                turn.reply(call.ticket, machine.execute(replica.value, call.commands, replica.time, clock)[1])

    # ------------------------------------------------------------------------------------------- time

    def wait(self, turn: Turn[Any]) -> None:
        """Advance the client timers: retry overdue requests, and finally fail them."""
        mine, options = turn.s.clients, turn.s.options
        if mine.reads:
            change(turn, reads_waited=(waited := mine.reads_waited + 1))
            if waited >= options.give_up_ticks:
                for _, call in sorted(mine.reads.items()):
                    turn.reply(call.ticket, (NO_LEADER,) * len(call.commands))
                change(turn, reads=NONE, asking=0, reads_waited=0)
            elif waited % options.retry_ticks == 0:
                change(turn, asking=0)
                self.ask(turn)
        if mine.writes:
            change(turn, writes_waited=(waited := mine.writes_waited + 1))
            if waited >= options.give_up_ticks:
                self.lose_session(turn)
            elif mine.hurry or (waited % options.retry_ticks == 0 and _due(mine, options, waited)):
                self.resend(turn)


def change(turn: Turn[Any], **changes: object) -> None:
    """Update fields of the client state."""
    turn.s.clients = replace(turn.s.clients, **changes)


def _due(mine: Clients, options: Options, waited: int) -> bool:
    """Whether to retry the batches now. The backoff is exponential, and longer for larger batches."""
    size = sum([_size(call.commands) for call in mine.writes.values()])
    longest = max(1, options.give_up_ticks // (2 * options.retry_ticks))
    times, rest = divmod(waited, options.retry_ticks * min(1 + size // LARGE, longest))
    return not rest and times.bit_count() == 1


def _size(part: Any) -> int:
    if type(part) is tuple:
        return sum(map(_size, part))
    return len(part) if type(part) is bytes else 0
