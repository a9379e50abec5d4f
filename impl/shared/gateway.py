"""A node's side towards its clients, where entries are put into one order: sessions, retries, and reads.

Batches go to the node that orders until they are seen executed, and take effect once. Reads wait until this node has
executed as much as that one names. The state has `me`, `options`, `clients`, `orderer` and `replica`.
"""

from dataclasses import dataclass, replace
from typing import Any

from immutables import Map

from impl.shared import sessions
from impl.shared.machine import StateMachine
from impl.shared.sessions import NONE, Batch, Kind, Outcome
from pyspec.runtime.core.effects import BUSY, NO_LEADER, UNKNOWN, Request
from pyspec.runtime.core.turn import Turn, timer

LARGE = 1 << 20
"""Bytes of unanswered batches that make a node wait longer before it sends them again."""


@dataclass(frozen=True)
class Options:
    """What an operator may set; times in ticks."""

    retry_ticks: int = 10
    give_up_ticks: int = 200
    most_pending: int = 1024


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

    `asking`: up to which read the orderer was asked. Batches and reads each count the ticks since one was answered.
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
        """Whether nothing depends on the random numbers of this life."""
        return not self.writes and not self.reads and self.session is None


def no_clients(random: int) -> Clients:
    """Of a node that starts: its session and its reads have other numbers than those of its other lives."""
    return Clients(random, read=random << 30)


class Gateway:
    """The service. A protocol says how entries and questions travel."""

    machine: StateMachine

    def enter(self, turn: Any, kind: int, *items: bytes) -> None:
        """Bring entries to the orderer, be it this node or another; without one they are dropped."""
        raise NotImplementedError

    def question(self, number: int) -> Any:
        """The message that asks the orderer how far the reads up to a number must wait."""
        raise NotImplementedError

    def time(self, s: Any) -> int:
        """The time of the order, as far as this node knows."""
        raise NotImplementedError

    def admit(self, turn: Turn[Any], event: Request, ordered: bool) -> None:
        """Commands of this node's clients; only reads need not be `ordered`."""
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
        """Bring everything to the orderer again that nobody has answered."""
        change(turn, opening=False, asking=0, hurry=False)
        if turn.s.clients.writes:
            self.submit(turn, *sorted(turn.s.clients.writes))
        self.ask(turn)

    # ------------------------------------------------------------------------------------------- batches

    def submit(self, turn: Turn[Any], *numbers: int) -> None:
        """Have batches ordered; without a session, ask for one first."""
        mine: Clients = turn.s.clients
        if mine.session is not None:
            acked = min(mine.writes, default=1) - 1
            batches = [Batch(mine.session, seq, acked, mine.writes[seq].commands) for seq in numbers]
            self.enter(turn, Kind.BATCH, *map(sessions.encode_batch, batches))
        elif not mine.opening:
            change(turn, opening=True)
            self.enter(turn, Kind.OPEN, sessions.encode_open(turn.s.me, mine.nonce))

    def applied(self, turn: Turn[Any], kind: int, outcome: Outcome | None) -> None:
        """An entry was executed; if it is ours, answer its client."""
        if kind == Kind.OPEN:
            self.opened(turn, turn.s.replica.applied)
        elif outcome is not None and outcome.session == turn.s.clients.session:
            self.settle(turn, outcome)

    def opened(self, turn: Turn[Any], number: int) -> None:
        """There is a session; if it is ours, and new, what has been waiting goes out."""
        mine: Clients = turn.s.clients
        session = turn.s.replica.sessions[number]
        if mine.session is None and (session.owner, session.nonce) == (turn.s.me, mine.nonce):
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
            change(turn, writes=mine.writes.delete(outcome.seq), writes_waited=0)
            turn.reply(mine.writes[outcome.seq].ticket, outcome.results)

    def lose_session(self, turn: Turn[Any]) -> None:
        """Our session is gone: nobody can say what became, or becomes, of the batches under way."""
        mine: Clients = turn.s.clients
        for _, call in sorted(mine.writes.items()):
            turn.reply(call.ticket, (NO_LEADER if call.reads else UNKNOWN,) * len(call.commands))
        change(turn, session=None, nonce=mine.nonce + 1, seq=0, writes=NONE, opening=False, writes_waited=0)

    def find_answers(self, turn: Turn[Any]) -> None:
        """A snapshot has taken the place of entries: our answers are in its sessions."""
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
        """Ask the orderer how far to wait before reading here: one question at a time, for all reads there are."""
        mine: Clients = turn.s.clients
        orderer = turn.s.orderer
        if orderer is not None and not mine.asking and any(call.index is None for call in mine.reads.values()):
            change(turn, asking=mine.read)
            turn.send(orderer, self.question(mine.read), held=False)

    def read_after(self, turn: Turn[Any], asked: int, index: int) -> None:
        """The reads up to a number are fresh after so many entries. A number not given yet is of another life."""
        mine: Clients = turn.s.clients
        if asked > mine.read:
            return
        reads = mine.reads
        for number, call in mine.reads.items():
            if number <= asked and call.index is None:
                reads = reads.set(number, replace(call, index=index))
        change(turn, reads=reads, asking=0 if mine.asking <= asked else mine.asking)
        self.ask(turn)

    def serve(self, turn: Turn[Any]) -> None:
        """Answer the reads that have waited long enough."""
        reads, replica = turn.s.clients.reads, turn.s.replica
        for number, call in sorted(reads.items()) if reads else ():
            if call.index is not None and call.index <= replica.applied:
                change(turn, reads=turn.s.clients.reads.delete(number), reads_waited=0)
                clock = self.time(turn.s)
                turn.reply(call.ticket, self.machine.execute(replica.value, call.commands, replica.time, clock)[1])

    # ------------------------------------------------------------------------------------------- time

    def wait(self, turn: Turn[Any]) -> None:
        """A tick: send again what has waited long, and in the end give up on it."""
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
    """Change what is known of the clients."""
    turn.s.clients = replace(turn.s.clients, **changes)


def _due(mine: Clients, options: Options, waited: int) -> bool:
    """Whether batches go out again: after twice as long each time, and the later, the larger they are."""
    size = sum([_size(call.commands) for call in mine.writes.values()])
    longest = max(1, options.give_up_ticks // (2 * options.retry_ticks))
    times, rest = divmod(waited, options.retry_ticks * min(1 + size // LARGE, longest))
    return not rest and times.bit_count() == 1


def _size(part: Any) -> int:
    return len(part) if type(part) is bytes else sum(map(_size, part)) if type(part) is tuple else 0
