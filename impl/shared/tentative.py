"""A primary-backup log whose tail may be rolled back: one node writes and executes at once, and the others pull.

The `tail` has the entries after the delivered ones. The core appends to it, truncates it, and calls `commit` for the
prefix that can no longer be rolled back, called safe. Snapshots cover only that prefix. The writer may answer clients
and serve reads from the tail.
"""

from dataclasses import dataclass, field, replace
from typing import Any

from impl.shared import ordered, sessions
from impl.shared.copies import Decided, first_of
from impl.shared.machine import Results
from impl.shared.ordered import Ordered
from impl.shared.sessions import NONE, Entry, Kind, Replica
from pyspec.runtime.core.effects import BUSY, UNKNOWN, Request, Tick
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.turn import Turn, timer

RESEND_BYTES = 1 << 16
"""A batch is not sent to the same node again for one tick for each multiple of this size."""


@dataclass(frozen=True)
class Options(ordered.Options):
    """The operator's options. The writer answers BUSY while `most_unsafe` entries are uncommitted."""

    election_ticks: int = 10
    most_unsafe: int = 50_000


@dataclass(frozen=True, slots=True)
class Logged:
    """Record: the log ends with these entries, starting at `first`. The first `safe` entries were committed."""

    first: int
    entries: tuple[Entry, ...]
    safe: int


@dataclass
class State(ordered.State):
    """The state of a node. The writer has the replies `owed` for entries, and the position each node is `pulling` from.

    `written` and `shown` cache the machine after part of the tail, for the last write and the last read. `shipped` has
    the start of the last large batch that each node was sent, and the ticks until it may be sent again.
    """

    tail: Map[int, Entry] = NONE
    owed: Map[int, tuple[int, Results]] = NONE
    pulling: Map[str, int] = NONE
    written: Replica | None = field(default=None, compare=False)
    shown: Replica | None = field(default=None, compare=False)
    shipped: Map[str, tuple[int, int]] = field(default=NONE, compare=False)
    unanswered: int = timer()
    quiet: int = timer()

    @property
    def end(self) -> int:
        """The length of the log."""
        return self.executed + len(self.tail)


class Tentative(Ordered):
    """The base class of cores whose log can be rolled back."""

    def append(self, turn: Turn[Any], entries: tuple[Entry, ...]) -> None:
        """Write entries at the end of the log."""
        self._log(turn, Logged(turn.s.end + 1, entries, turn.s.executed))

    def truncate(self, turn: Turn[Any], end: int) -> None:
        """Roll back the entries after position `end`."""
        turn.note("rollback", entries=turn.s.end - end)
        self._log(turn, Logged(end + 1, (), turn.s.executed))
        turn.s.written = turn.s.shown = None

    def _log(self, turn: Turn[Any], record: Logged) -> None:
        turn.persist(record)
        _take(turn.s, record)

    def commit(self, turn: Turn[Any], safe: int) -> None:
        """Deliver the entries up to position `safe`, which will never be rolled back."""
        s: State = turn.s
        for place in range(s.executed + 1, safe + 1):
            entry, s.tail = s.tail[place], s.tail.delete(place)
            self.deliver(turn, entry)
        # A cache that the commit point has passed is of no use, and keeps overwritten values in memory.
        s.written, s.shown = (one if one and one.applied > s.executed else None for one in (s.written, s.shown))

    def batch(self, s: State, first: int, last: int) -> tuple[int, tuple[Entry, ...]]:
        """Return a start position and one message's worth of entries.

        If they are compacted: the snapshot's end, none.
        """
        if first <= s.executed and first not in s.copy.log:
            return s.copy.snapshot.index + 1, ()
        found = (s.tail[place] if place > s.executed else s.copy.log[place] for place in range(first, last + 1))
        return first, tuple(first_of(found, s.options.chunk_bytes))

    def ship(self, s: State, node: str, first: int, last: int) -> tuple[int, tuple[Entry, ...]]:
        """Return the `batch` for a node, and remember a large one for `in_flight`."""
        start, entries = self.batch(s, first, last)
        if ticks := sum([len(entry.data) for entry in entries]) // RESEND_BYTES:
            s.shipped = s.shipped.set(node, (first, ticks))
        return start, entries

    def in_flight(self, s: State, node: str, first: int) -> bool:
        """Whether a large batch from `first` on has recently been sent to a node.

        Nodes report their position on every tick. Answering each report with the batch would congest a slow link.
        """
        return node in s.shipped and s.shipped[node][0] == first

    # ------------------------------------------------------------------------------------------- clients

    def after(self, s: State, known: Replica | None, end: int) -> Replica:
        """Return the machine after `end` entries, starting from the cached `known` if that is usable."""
        replica = known if known is not None and s.executed < known.applied <= end else s.copy.replica
        for place in range(replica.applied + 1, end + 1):
            replica = sessions.apply(self.machine, replica, s.tail[place], s.options.most_sessions)[0]
        return replica

    def read(self, turn: Turn[Any], event: Request, end: int) -> None:
        """Answer reads from the state after `end` entries."""
        turn.s.shown = shown = self.after(turn.s, turn.s.shown, end)
        turn.reply(event.ticket, self.machine.execute(shown.value, event.commands, shown.time, None)[1])

    def execute(self, turn: Turn[Any], event: Request, waits: bool = True) -> None:
        """Execute writes as the next entry.

        With `waits`, `answer` replies later; otherwise reply once it is durable.
        """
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
        """Reply to the clients of the entries up to position `end`."""
        s: State = turn.s
        for place in sorted(place for place in s.owed if place <= end):
            turn.reply(*s.owed[place])
            s.owed, s.unanswered = s.owed.delete(place), 0

    def abandon(self, turn: Turn[Any]) -> None:
        """Tell all waiting clients that the outcome of their writes is not known."""
        for _, (ticket, results) in sorted(turn.s.owed.items()):
            turn.reply(ticket, (UNKNOWN,) * len(results))
        turn.s.owed, turn.s.unanswered = NONE, 0

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """Advance the timers, and give up on writes that have waited `give_up_ticks`."""
        turn.s.quiet += 1
        if shipped := turn.s.shipped:
            turn.s.shipped = Map({node: (first, ticks - 1) for node, (first, ticks) in shipped.items() if ticks > 1})
        if turn.s.owed:
            turn.s.unanswered += 1
        if turn.s.unanswered >= turn.s.options.give_up_ticks:
            self.abandon(turn)
        super().ticked(turn, event)

    # ---------------------------------------------------------------------------------------------- disk

    def on_decided(self, turn: Turn[Any], sender: str, message: Decided) -> None:
        """Ignore fetched entries. Here entries are pulled, and only snapshots are fetched."""

    def covered(self, s: Any) -> None:
        """Drop the part of the tail that a snapshot covers, and retained entries that are now before a gap."""
        s.tail = Map({place: entry for place, entry in s.tail.items() if place > s.executed})
        if s.executed not in s.copy.log:
            s.copy = replace(s.copy, log=NONE)

    def records(self, s: Any) -> tuple[Any, ...]:
        """Return the tail as a record."""
        return (Logged(s.executed + 1, tuple([entry for _, entry in sorted(s.tail.items())]), s.executed),)

    def restore(self, turn: Turn[Any], records: tuple[Any, ...]) -> None:
        """Replay the log, and execute again the entries that were committed."""
        for record in records:
            if type(record) is Logged:
                self.commit(turn, record.safe)
                _take(turn.s, record)


def _take(s: State, record: Logged) -> None:
    for place in range(record.first, s.end + 1):
        s.tail = s.tail.delete(place)
    s.tail = s.tail.update(enumerate(record.entries, record.first))
