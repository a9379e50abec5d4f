"""MySQL's replication by binary log: asynchronous or semi-synchronous, with crash recovery and failover.

MySQL 8.0 Reference Manual, sections 19.4.10 and 19.1.3; the names are those of specs/binlog.pspec. MySQL leaves the
failover to an agent. Here the replicas do what such an agent does: all stop receiving, and the most advanced one takes
over. It takes all of them, since any single one may have acknowledged the last transaction.
"""

from dataclasses import dataclass
from typing import Any

from immutables import Map

from impl.shared import tentative
from impl.shared.copies import Part
from impl.shared.sessions import NONE, Entry
from impl.shared.tentative import Logged, Tentative
from impl.shared.timeless import STORE
from pyspec.runtime.core.effects import Failure, Persist, Request, Rewrite, Tick
from pyspec.runtime.core.turn import Turn

NEVER, AFTER_SYNC, AFTER_COMMIT = WAITS = ("never", "after_sync", "after_commit")
Sources = tuple[tuple[str, int], ...]
"""Each source there has been, with the length of the log when it took over: that tells who wrote each transaction."""


@dataclass(frozen=True)
class Options(tentative.Options):
    """What an operator may set. `wait`: when the source waits for a replica (rpl_semi_sync_source_wait_point)."""

    wait: str = AFTER_SYNC

    def __post_init__(self) -> None:
        if self.wait not in WAITS:
            raise ValueError(f"wait is one of {', '.join(WAITS)}, not {self.wait!r}")


@dataclass(frozen=True, slots=True)
class Position:
    """So much is on a server's disk. To the source: the acknowledgement, and the wish for more.

    To other replicas: it `misses` the source, or has `stopped` and takes nothing more from it.
    """

    sources: Sources
    end: int
    misses: bool
    stopped: bool


@dataclass(frozen=True, slots=True)
class Events:
    """Transactions of the source's binary log from a place on."""

    sources: Sources
    first: int
    entries: tuple[Entry, ...]


@dataclass(frozen=True, slots=True)
class Follows:
    """Record: whom a server takes for the source, and whether it has stopped receiving."""

    sources: Sources
    stopped: bool


@dataclass
class State(tentative.State):
    """A server. Of its log so much is `flushed`, so much committed in its `engine`; what is `executed` is on two disks.

    `missing` are the replicas that miss the source, `ends` the lengths of the logs of those that have stopped.
    """

    sources: Sources = ()
    stopped: bool = False
    flushed: int = 0
    engine: int = 0
    missing: frozenset[str] = frozenset()
    ends: Map[str, int] = NONE

    @property
    def source(self) -> str:
        """Who writes, as far as this server knows."""
        return self.sources[-1][0]

    @property
    def position(self) -> Position:
        """What it tells once its writes are durable."""
        return Position(self.sources, self.end, self.quiet >= self.options.election_ticks, self.stopped)


class Binlog(Tentative):
    """The core."""

    name = "binlog"
    state = State
    options = Options
    stored = (Logged, Follows)
    orders = {"compact": "compact", "propose": "write", "campaign": "stop", "heartbeat": "tell"}

    def request(self, turn: Turn[State], event: Request) -> None:
        """Every server reads from its engine; only the source writes."""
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
        """What is on a disk: on our own, the source's, or a replica's."""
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
            self.commit(turn, m.end)
            if not m.stopped:
                s.pulling = s.pulling.set(sender, m.end + 1)
        if s.source not in (s.me, sender):
            self.compare(turn, sender, m)

    def on_events(self, turn: Turn[State], sender: str, m: Events) -> None:
        """A replica writes its relay log, and acknowledges once that is on its disk."""
        s = turn.s
        if not self.learn(turn, m.sources) or s.stopped:
            return
        if m.first > s.end + 1:
            self.fetch(turn, sender)
        elif fresh := m.entries[s.end + 1 - m.first :]:
            self.append(turn, fresh)
            turn.send(sender, s.position)

    def on_part(self, turn: Turn[State], sender: str, message: Part) -> None:
        """What a replica lacks was purged: it is cloned from the source."""
        if sender == turn.s.source and not turn.s.stopped and message.index > turn.s.end:
            Tentative.on_part(self, turn, sender, message)

    def finish(self, turn: Turn[State]) -> None:
        """The source ships what is flushed; it commits, and answers, as early as `wait` allows."""
        s, wait = turn.s, turn.s.options.wait
        s.engine = max(s.engine, s.executed, 0 if wait == AFTER_SYNC else s.flushed)
        self.answer(turn, s.flushed if wait == NEVER else s.executed)
        for node, first in sorted(s.pulling.items()):
            if first <= s.flushed:
                s.pulling = s.pulling.delete(node)
                turn.send(node, Events(s.sources, *self.batch(s, first, s.flushed)), held=False)
        if any(isinstance(effect, Persist | Rewrite) for effect in turn.out):
            turn.send(s.me, s.position)
        Tentative.finish(self, turn)

    # ------------------------------------------------------------------------------------------- failover

    def compare(self, turn: Turn[State], replica: str, m: Position) -> None:
        """When all replicas miss the source they stop; when all have stopped, the most advanced takes over."""
        s, replicas = turn.s, len(turn.s.others)
        s.missing = s.missing | {replica} if m.misses else s.missing - {replica}
        if m.stopped or len(s.missing) == replicas:
            self.stop(turn)
        if m.stopped:
            s.ends = s.ends.set(replica, m.end)
        if len(s.ends) == replicas and max(sorted(s.ends), key=lambda node: s.ends[node]) == s.me:
            self.learn(turn, (*s.sources, (s.me, s.end)))

    def stop(self, turn: Turn[State]) -> None:
        """Take nothing more from this source, for good: it gets no acknowledgement that the next would not know of."""
        s = turn.s
        if s.source != s.me and not s.stopped:
            s.stopped, s.orderer = True, None
            turn.persist(Follows(s.sources, True))
            self.tell(turn)

    def learn(self, turn: Turn[State], sources: Sources) -> bool:
        """Follow a new source; whether the sender has ours. The old one undoes its errant transactions."""
        s = turn.s
        if len(sources) > len(s.sources):
            source, start = sources[-1]
            self.abandon(turn)
            if s.end > start:
                self.truncate(turn, start)
            s.flushed, s.engine = min(s.flushed, start), min(s.engine, start)
            s.sources, s.orderer, s.stopped, s.quiet = sources, source, False, 0
            s.missing, s.ends, s.pulling = frozenset(), NONE, NONE
            turn.note("source", source=source, start=start)
            turn.persist(Follows(sources, False))
            self.tell(turn)
        return sources == s.sources

    # ------------------------------------------------------------------------------------------- the node

    def tell(self, turn: Turn[State]) -> None:
        """Tell everybody where this server is."""
        for node in turn.s.members:
            turn.send(node, turn.s.position)

    caught_up = tell

    def tick(self, turn: Turn[State], event: Tick) -> None:
        """The heartbeat."""
        self.tell(turn)

    def records(self, s: State) -> tuple[Any, ...]:
        """What no other server is known to have, and the source."""
        return (*Tentative.records(self, s), Follows(s.sources, s.stopped))

    def restore(self, turn: Turn[State], records: tuple[Any, ...]) -> None:
        """Crash recovery commits all that the log has. The first member is the first source."""
        s = turn.s
        Tentative.restore(self, turn, records)
        s.sources, s.flushed, s.engine = ((s.members[0], 0),), s.end, s.end
        for record in records:
            if type(record) is Follows:
                s.sources, s.stopped = record.sources, record.stopped
        s.orderer = None if s.stopped else s.source

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a server; `gtids` as in gtid_executed, numbered through all sources."""
        ends = [min(start, s.engine) for _, start in s.sources[1:]] + [s.engine]
        gtids = [f"{node}:{start + 1}-{end}" for (node, start), end in zip(s.sources, ends) if start < end]
        return {"role": "leader" if s.source == s.me else "follower", **super().observe(s), "gtids": ",".join(gtids)}


PROTOCOL = Binlog(STORE).protocol()
