"""A log whose end may still be undone: one node writes and executes at once, the others pull what it has written.

Entries after those that were delivered are the `tail`. The core appends to it, truncates it, and says how far it is
safe (`commit`); snapshots cover only that. Clients of the writer may be answered, and may read, before.
"""

from dataclasses import dataclass, field, replace
from typing import Any

from immutables import Map

from impl.shared import ordered, sessions
from impl.shared.copies import Decided, first_of
from impl.shared.machine import Results
from impl.shared.ordered import Ordered
from impl.shared.sessions import NONE, Entry, Kind, Replica
from pyspec.runtime.core.effects import BUSY, UNKNOWN, Request, Tick
from pyspec.runtime.core.turn import Turn, timer


@dataclass(frozen=True)
class Options(ordered.Options):
    """What an operator may set. The writer refuses clients while `most_unsafe` entries are not safe."""

    election_ticks: int = 10
    most_unsafe: int = 50_000


@dataclass(frozen=True, slots=True)
class Logged:
    """Record: the log has these entries from a place on, and none after them; so many were safe."""

    first: int
    entries: tuple[Entry, ...]
    safe: int


@dataclass
class State(ordered.State):
    """A node. Of the writer: the answers that are `owed` for entries, and who is `pulling` from which place on.

    `written` and `shown` are the machine after some of the tail, as last worked out for a write and for a read.
    """

    tail: Map[int, Entry] = NONE
    owed: Map[int, tuple[int, Results]] = NONE
    pulling: Map[str, int] = NONE
    written: Replica | None = field(default=None, compare=False)
    shown: Replica | None = field(default=None, compare=False)
    unanswered: int = timer()
    quiet: int = timer()

    @property
    def end(self) -> int:
        """How long the log is."""
        return self.executed + len(self.tail)


class Tentative(Ordered):
    """The service."""

    def append(self, turn: Turn[Any], entries: tuple[Entry, ...]) -> None:
        """Write entries at the end of the log."""
        self._log(turn, Logged(turn.s.end + 1, entries, turn.s.executed))

    def truncate(self, turn: Turn[Any], end: int) -> None:
        """Undo the entries after a place."""
        turn.note("rollback", entries=turn.s.end - end)
        self._log(turn, Logged(end + 1, (), turn.s.executed))
        turn.s.written = turn.s.shown = None

    def _log(self, turn: Turn[Any], record: Logged) -> None:
        turn.persist(record)
        _take(turn.s, record)

    def commit(self, turn: Turn[Any], safe: int) -> None:
        """So many entries will never be undone."""
        s: State = turn.s
        for place in range(s.executed + 1, safe + 1):
            entry, s.tail = s.tail[place], s.tail.delete(place)
            self.deliver(turn, entry)

    def batch(self, s: State, first: int, last: int) -> tuple[int, tuple[Entry, ...]]:
        """As many entries as one message holds, and where they begin; none, after the snapshot, if they are gone."""
        if first <= s.executed and first not in s.copy.log:
            return s.copy.snapshot.index + 1, ()
        found = (s.tail[place] if place > s.executed else s.copy.log[place] for place in range(first, last + 1))
        return first, tuple(first_of(found, s.options.chunk_bytes))

    # ------------------------------------------------------------------------------------------- clients

    def after(self, s: State, known: Replica | None, end: int) -> Replica:
        """The machine after so many entries, worked out from a known one if that is on the way."""
        replica = known if known is not None and s.executed < known.applied <= end else s.copy.replica
        for place in range(replica.applied + 1, end + 1):
            replica = sessions.apply(self.machine, replica, s.tail[place], s.options.most_sessions)[0]
        return replica

    def read(self, turn: Turn[Any], event: Request, end: int) -> None:
        """Answer reads from so many entries."""
        turn.s.shown = shown = self.after(turn.s, turn.s.shown, end)
        turn.reply(event.ticket, self.machine.execute(shown.value, event.commands, shown.time, None)[1])

    def execute(self, turn: Turn[Any], event: Request, waits: bool = True) -> None:
        """Execute writes as the next entry. If their client `waits`, `answer` tells it; else this node's disk."""
        s: State = turn.s
        if len(s.tail) >= s.options.most_unsafe or len(s.owed) >= s.options.most_pending:
            turn.reply(event.ticket, (BUSY,) * len(event.commands))
            return
        entry = Entry(int(Kind.BATCH), self.time(s), sessions.unowned(*event.commands))
        before = self.after(s, s.written, s.end)
        s.written, outcome = sessions.apply(self.machine, before, entry, s.options.most_sessions)
        assert outcome is not None and outcome.results is not None
        self.order(turn, entry)
        if waits:
            s.owed = s.owed.set(s.end, (event.ticket, outcome.results))
        else:
            turn.reply(event.ticket, outcome.results, held=True)

    def answer(self, turn: Turn[Any], end: int) -> None:
        """Answer the clients of the entries up to a place."""
        s: State = turn.s
        for place in sorted(place for place in s.owed if place <= end):
            turn.reply(*s.owed[place])
            s.owed, s.unanswered = s.owed.delete(place), 0

    def abandon(self, turn: Turn[Any]) -> None:
        """Tell the clients that wait that nobody knows what becomes of their writes."""
        for _, (ticket, results) in sorted(turn.s.owed.items()):
            turn.reply(ticket, (UNKNOWN,) * len(results))
        turn.s.owed, turn.s.unanswered = NONE, 0

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """No client waits for ever."""
        turn.s.quiet += 1
        turn.s.unanswered += bool(turn.s.owed)
        if turn.s.unanswered >= turn.s.options.give_up_ticks:
            self.abandon(turn)
        super().ticked(turn, event)

    # ---------------------------------------------------------------------------------------------- disk

    def on_decided(self, turn: Turn[Any], sender: str, message: Decided) -> None:
        """Entries are pulled; only snapshots are fetched."""

    def covered(self, s: Any) -> None:
        """Another node's snapshot takes the place of the tail, and of the entries that were kept before a gap."""
        s.tail = Map({place: entry for place, entry in s.tail.items() if place > s.executed})
        if s.executed not in s.copy.log:
            s.copy = replace(s.copy, log=NONE)

    def records(self, s: Any) -> tuple[Any, ...]:
        """The tail."""
        return (Logged(s.executed + 1, tuple([entry for _, entry in sorted(s.tail.items())]), s.executed),)

    def restore(self, turn: Turn[Any], records: tuple[Any, ...]) -> None:
        """The log comes back, and what was safe is executed again."""
        for record in records:
            if type(record) is Logged:
                self.commit(turn, record.safe)
                _take(turn.s, record)


def _take(s: State, record: Logged) -> None:
    for place in range(record.first, s.end + 1):
        s.tail = s.tail.delete(place)
    s.tail = s.tail.update(enumerate(record.entries, record.first))
