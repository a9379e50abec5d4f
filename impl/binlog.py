"""MySQL's binary log replication, asynchronous or semisynchronous, with crash recovery and failover.

See the MySQL 8.0 Reference Manual, sections 19.4.10 and 19.1.3. Names follow binlog.pspec. MySQL leaves failover
to an external agent. Here the replicas do that agent's work: all stop receiving, and the most advanced one takes over.
All replicas must take part, because any one of them may be the only one with the last acknowledged transaction.
"""

from dataclasses import dataclass
from typing import Any

from impl.shared import tentative
from impl.shared.copies import Part
from impl.shared.sessions import NONE, Entry
from impl.shared.tentative import Logged, Tentative
from impl.shared.timeless import STORE
from pyspec.runtime.core.effects import Failure, Persist, Request, Rewrite, Tick
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.replacing import AfterBarrier
from pyspec.runtime.core.turn import Turn

NEVER, AFTER_SYNC, AFTER_COMMIT = WAITS = ("never", "after_sync", "after_commit")
Sources = tuple[tuple[str, int], ...]
"""Every source so far, with the length of the log when it took over. This identifies each transaction's writer."""


@dataclass(frozen=True)
class Options(tentative.Options):
    """The operator's options. `wait` is when the source waits for a replica (rpl_semi_sync_source_wait_point)."""

    wait: str = AFTER_SYNC

    def __post_init__(self) -> None:
        if self.wait not in WAITS:
            raise ValueError(f"wait is one of {', '.join(WAITS)}, not {self.wait!r}")


@dataclass(frozen=True, slots=True)
class Position:
    """The length of a server's durable log. To the source it is an acknowledgement and a request for more.

    To other replicas it also says whether the sender `misses` the source's heartbeats, or has `stopped` receiving.
    """

    sources: Sources
    end: int
    misses: bool
    stopped: bool


@dataclass(frozen=True, slots=True)
class Events:
    """Transactions of the source's binary log, from position `first` on."""

    sources: Sources
    first: int
    entries: tuple[Entry, ...]


@dataclass(frozen=True, slots=True)
class Follows:
    """Record: the source that a server follows, and whether it has stopped receiving."""

    sources: Sources
    stopped: bool


@dataclass
class State(tentative.State):
    """The state of a server. `flushed` entries are durable, `engine` are visible to reads, `executed` are on two disks.

    `missing` has the replicas that have lost the source, and `ends` the log lengths of those that have stopped.
    """

    sources: Sources = ()
    stopped: bool = False
    flushed: int = 0
    engine: int = 0
    missing: frozenset[str] = frozenset()
    ends: Map[str, int] = NONE

    @property
    def source(self) -> str:
        """The current source, as far as this server knows."""
        return self.sources[-1][0]

    @property
    def position(self) -> Position:
        """The position that this server reports once its writes are durable."""
        return Position(self.sources, self.end, self.quiet >= self.options.election_ticks, self.stopped)


class Binlog(Tentative):
    """The core of a MySQL source or replica."""

    name = "binlog"
    state = State
    options = Options
    stored = (Logged, Follows)
    # The node starts as a clone of the source. If it were empty, the first member would take itself for the source.
    replacing = AfterBarrier(seed=lambda setup, records: records)
    orders = {"compact": "compact", "propose": "write", "campaign": "stop", "heartbeat": "report_position"}

    def request(self, turn: Turn[State], event: Request) -> None:
        """Serve reads from the local engine. Execute writes at the source, and refuse them at a replica."""
        s = turn.s
        if event.reads:
            self.read(turn, event, s.engine)
        elif s.source == s.me:
            self.execute(turn, event)
        else:
            turn.reply(event.ticket, (Failure(f"READONLY this is a replica of {s.source}"),) * len(event.commands))

    def order(self, turn: Turn[State], entry: Entry) -> None:
        """Write a transaction to the binary log."""
        self.append(turn, (entry,))

    def on_position(self, turn: Turn[State], sender: str, m: Position) -> None:
        """Handle a durable position reported by this server itself, the source or a replica."""
        s = turn.s
        if not self.learn(turn, m.sources):
            return
        if sender == s.me:
            s.flushed = max(s.flushed, m.end)
            if s.source != s.me or not s.others:
                self.commit(turn, s.flushed)
        elif sender == s.source:
            s.quiet, s.missing = 0, frozenset()
        elif s.source == s.me:
            # Semisynchronous replication: one replica's acknowledgement is enough.
            self.commit(turn, m.end)
            if not m.stopped:
                s.pulling = s.pulling.set(sender, m.end + 1)
        if s.source not in (s.me, sender):
            self.compare(turn, sender, m)

    def on_events(self, turn: Turn[State], sender: str, m: Events) -> None:
        """As a replica, append events to the relay log and acknowledge them."""
        s = turn.s
        if not self.learn(turn, m.sources) or s.stopped:
            return
        if m.first > s.end + 1:
            self.fetch(turn, sender)
        elif fresh := m.entries[s.end + 1 - m.first :]:
            self.append(turn, fresh)
            # The acknowledgement is held until the relay log is durable. Otherwise a crash could lose the only second
            # copy of a transaction.
            turn.send(sender, s.position)

    def on_part(self, turn: Turn[State], sender: str, message: Part) -> None:
        """Receive a snapshot chunk from the source, which has purged the events that this replica lacks."""
        if sender == turn.s.source and not turn.s.stopped and message.index > turn.s.end:
            Tentative.on_part(self, turn, sender, message)

    def finish(self, turn: Turn[State]) -> None:
        """End a step: commit in the engine and answer clients as early as `wait` allows, then ship events."""
        s, wait = turn.s, turn.s.options.wait
        # With after_sync a transaction becomes visible only once a replica has it. With after_commit other sessions
        # can read it earlier, and a failover may then lose what they saw.
        s.engine = max(s.engine, s.executed, 0 if wait == AFTER_SYNC else s.flushed)
        self.answer(turn, s.flushed if wait == NEVER else s.executed)
        for node, first in sorted(s.pulling.items()):
            # Ship only what is flushed, as with sync_binlog=1. Otherwise a replica could have events that the source
            # forgets in a crash.
            if first <= s.flushed and not self.in_flight(s, node, first):
                s.pulling = s.pulling.delete(node)
                turn.send(node, Events(s.sources, *self.ship(s, node, first, s.flushed)), held=False)
        if any(isinstance(effect, Persist | Rewrite) for effect in turn.out):
            turn.send(s.me, s.position)
        Tentative.finish(self, turn)

    # ------------------------------------------------------------------------------------------- failover

    def compare(self, turn: Turn[State], replica: str, m: Position) -> None:
        """Run the failover: stop once all replicas have lost the source, then promote the most advanced one."""
        s, replicas = turn.s, len(turn.s.others)
        s.missing = s.missing | {replica} if m.misses else s.missing - {replica}
        if m.stopped or len(s.missing) == replicas:
            self.stop(turn)
        if m.stopped:
            s.ends = s.ends.set(replica, m.end)
        # Only the longest log is sure to have every acknowledged transaction. Ties go to the first name, so all
        # replicas choose the same server.
        if len(s.ends) == replicas and max(sorted(s.ends), key=lambda node: s.ends[node]) == s.me:
            self.learn(turn, (*s.sources, (s.me, s.end)))

    def stop(self, turn: Turn[State]) -> None:
        """Stop receiving from this source permanently."""
        s = turn.s
        if s.source != s.me and not s.stopped:
            s.stopped, s.orderer = True, None
            # This fences the old source, also across a restart: it gets no acknowledgement that the next one misses.
            turn.persist(Follows(s.sources, True))
            self.report_position(turn)

    def learn(self, turn: Turn[State], sources: Sources) -> bool:
        """Switch to a newer source if `sources` has one. Return whether the sender follows the same source as we do."""
        s = turn.s
        if len(sources) > len(s.sources):
            source, start = sources[-1]
            self.abandon(turn)
            # Errant transactions: the new source does not have them, and will reuse their positions.
            if s.end > start:
                self.truncate(turn, start)
            s.flushed, s.engine = min(s.flushed, start), min(s.engine, start)
            s.sources, s.orderer = sources, source
            s.stopped, s.quiet = False, 0
            s.missing, s.ends, s.pulling = frozenset(), NONE, NONE
            turn.note("source", source=source, start=start)
            turn.persist(Follows(sources, False))
            self.report_position(turn)
        return sources == s.sources

    # ------------------------------------------------------------------------------------------- the node

    def report_position(self, turn: Turn[State]) -> None:
        """Send our position to all servers."""
        for node in turn.s.members:
            turn.send(node, turn.s.position)

    caught_up = report_position

    def tick(self, turn: Turn[State], event: Tick) -> None:
        """Send a heartbeat."""
        self.report_position(turn)

    def records(self, s: State) -> tuple[Any, ...]:
        """Return the records to keep beside a snapshot: the unreplicated tail, and the source."""
        return (*Tentative.records(self, s), Follows(s.sources, s.stopped))

    def restore(self, turn: Turn[State], records: tuple[Any, ...]) -> None:
        """Recover from a crash by committing everything in the log. The first member is the initial source."""
        s = turn.s
        Tentative.restore(self, turn, records)
        s.sources, s.flushed, s.engine = ((s.members[0], 0),), s.end, s.end
        for record in records:
            if type(record) is Follows:
                s.sources, s.stopped = record.sources, record.stopped
        s.orderer = None if s.stopped else s.source

    def observe(self, s: State) -> dict[str, Any]:
        """Return the public fields of a server. `gtids` is like gtid_executed, but numbered across all sources."""
        ends = [min(start, s.engine) for _, start in s.sources[1:]] + [s.engine]
        gtids = [f"{node}:{start + 1}-{end}" for (node, start), end in zip(s.sources, ends) if start < end]
        return {"role": "leader" if s.source == s.me else "follower", **super().observe(s), "gtids": ",".join(gtids)}


PROTOCOL = Binlog(STORE).protocol()
