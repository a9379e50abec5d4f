"""A node's copy of a replicated state machine: applying entries, taking snapshots, and catching up from peers.

A node keeps a snapshot and the entries after it, and a few before it for peers that are slightly behind.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import accumulate, islice
from typing import Any

from impl.shared import sessions
from impl.shared.machine import StateMachine
from impl.shared.sessions import NONE, Entry, Outcome, Replica
from pyspec.runtime.core.effects import Rewrite, Save, Saved
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.turn import Turn, timer

ENTRY_BYTES = 200
"""The memory overhead of an entry in bytes, apart from its data."""


@dataclass(frozen=True)
class Options:
    """The operator's options. Sizes are in bytes.

    A snapshot is taken after `compact_entries` entries or `compact_bytes`. One of up to `small_bytes` is written in the
    same step, a larger one in the background. Lagging nodes get entries or a snapshot in messages of about
    `chunk_bytes`. The last `keep_entries` entries before a snapshot are kept for them, up to a quarter of
    `compact_bytes`.
    """

    compact_entries: int = 4000
    compact_bytes: int = 32 << 20
    keep_entries: int = 500
    chunk_bytes: int = 1 << 20
    small_bytes: int = 1 << 20
    most_sessions: int = 1024

    def kept(self, sizes: Iterable[int]) -> int:
        """Return how many entries to keep before a snapshot, given their sizes from the last one backwards."""
        totals = accumulate(islice(sizes, self.keep_entries))
        return sum(total <= self.compact_bytes // 4 for total in totals)


@dataclass(frozen=True, slots=True)
class Missing:
    """A catch-up request: the sender has `applied` entries, and `offset` bytes of the snapshot at `snapshot`."""

    applied: int
    snapshot: int
    offset: int


@dataclass(frozen=True, slots=True)
class Decided:
    """Message and record: decided entries from position `first` on."""

    first: int
    entries: tuple[Entry, ...]


@dataclass(frozen=True, slots=True)
class Part:
    """Message and record: a chunk of the snapshot after `index` entries, with its offset and the total size."""

    index: int
    offset: int
    size: int
    data: bytes


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The serialized replica after `index` entries, in parts."""

    index: int = 0
    parts: tuple[bytes, ...] = ()

    @property
    def size(self) -> int:
        """The total size in bytes."""
        return sum(map(len, self.parts))

    def records(self) -> tuple[Part, ...]:
        """Return the snapshot as disk records."""
        return tuple([Part(self.index, start, self.size, data) for start, data in self.places()])

    def places(self) -> Iterator[tuple[int, bytes]]:
        """Yield each part with its offset."""
        return zip(accumulate(map(len, self.parts), initial=0), self.parts, strict=False)


@dataclass(frozen=True, slots=True)
class Copy:
    """A node's copy: the replica, the `log` of retained entries, and the last snapshot.

    `received` is a snapshot that is still arriving from `donor`; chunks from different nodes cannot be mixed. `saving`
    is the index of a snapshot being written, and `size` the bytes of entries since the last one. `ahead` is the offset
    from this node's clock to log time.
    """

    replica: Replica
    log: Map[int, Entry] = NONE
    snapshot: Snapshot = Snapshot()
    received: Snapshot = Snapshot()
    donor: str = ""
    saving: int | None = None
    size: int = 0
    ahead: int = timer()
    asked: bool = timer(False)


class Copies:
    """Snapshots and catch-up for one state machine. The core's state must have `copy` and `options`."""

    def __init__(self, machine: StateMachine) -> None:
        super().__init__()
        self.machine = machine

    def records(self, s: Any) -> tuple[Any, ...]:
        """Return the records to keep on disk beside a snapshot of all delivered entries."""
        raise NotImplementedError

    def deliver(self, turn: Turn[Any], entry: Entry) -> None:
        """Execute the next entry and reply to its client."""
        raise NotImplementedError

    def jumped(self, turn: Turn[Any]) -> None:
        """Called after a received snapshot has replaced entries that were never executed here."""
        raise NotImplementedError

    def caught_up(self, turn: Turn[Any]) -> None:
        """Called after entries or a snapshot arrived from a peer. Later entries may now be executable."""

    def covered(self, s: Any) -> None:
        """Called after a new snapshot. The core may drop what it keeps about the covered entries."""

    def load(self, records: tuple[Any, ...], clock: int) -> Copy:
        """Restore the copy from the last snapshot among the records."""
        found = Snapshot()
        for record in records:
            if type(record) is Part:
                found = Snapshot(record.index, (*(found.parts if record.offset else ()), record.data))
        empty = Replica(self.machine.empty)
        replica = sessions.load(self.machine, b"".join(found.parts)) if found.parts else empty
        return Copy(replica, snapshot=found, ahead=replica.time - clock)

    def apply(self, turn: Turn[Any], entry: Entry) -> Outcome | None:
        """Execute the next entry and return the outcome for its session."""
        copy: Copy = turn.s.copy
        replica, outcome = sessions.apply(self.machine, copy.replica, entry, turn.s.options.most_sessions)
        turn.s.copy = replace(
            copy,
            replica=replica,
            log=copy.log.set(replica.applied, entry),
            size=copy.size + len(entry.data),
            ahead=max(copy.ahead, entry.time - turn.s.clock),
        )
        return outcome

    # ------------------------------------------------------------------------------------------ snapshots

    def compact_if_long(self, turn: Turn[Any]) -> None:
        """Take a snapshot if enough was delivered since the last one. The threshold grows with the snapshot's size."""
        copy, options = turn.s.copy, turn.s.options
        entries = copy.replica.applied - copy.snapshot.index
        long = entries >= options.compact_entries or copy.size >= options.compact_bytes
        if long and 2 * (copy.size + ENTRY_BYTES * entries) >= copy.snapshot.size:
            self.compact(turn)

    def compact(self, turn: Turn[Any]) -> None:
        """Replace the records of delivered entries with a snapshot."""
        copy: Copy = turn.s.copy
        index, options = copy.replica.applied, turn.s.options
        if index == copy.snapshot.index or copy.saving is not None:
            return
        large = max(copy.size, copy.snapshot.size) > options.small_bytes
        pieces = sessions.dump(self.machine, copy.replica, same=not large)
        turn.note("compact", index=index)
        if large:
            turn.s.copy = replace(copy, saving=index, size=0)
            turn.out.append(Save(_written(index, pieces, self.records(turn.s))))
        else:
            self._settle(turn, Snapshot(index, (b"".join(pieces),)))
            turn.out.append(Rewrite((*turn.s.copy.snapshot.records(), *self.records(turn.s))))

    def saved(self, turn: Turn[Any], event: Saved) -> None:
        """Adopt a background snapshot that has become durable."""
        parts = [record for record in event.records if type(record) is Part]
        if parts and parts[0].index == turn.s.copy.saving:
            size = turn.s.copy.size
            self._settle(turn, Snapshot(parts[0].index, tuple([part.data for part in parts])))
            turn.s.copy = replace(turn.s.copy, size=size)

    def _settle(self, turn: Turn[Any], snapshot: Snapshot) -> None:
        """Adopt a snapshot and trim the log, keeping some entries for nodes that are slightly behind."""
        copy: Copy = turn.s.copy
        before = map(copy.log.get, range(snapshot.index, 0, -1))
        least = snapshot.index - turn.s.options.kept(len(entry.data) if entry else 0 for entry in before)
        log = Map({place: entry for place, entry in copy.log.items() if place > least})
        turn.s.copy = replace(copy, snapshot=snapshot, log=log, saving=None, size=0)
        self.covered(turn.s)

    # ------------------------------------------------------------------------------------------ catching up

    def known(self, s: Any) -> int:
        """Return the number of entries that this node need not fetch."""
        return int(s.copy.replica.applied)

    def fetch(self, turn: Turn[Any], node: str) -> None:
        """Ask a node for what we lack. Ask again only after a reply or the next tick."""
        copy: Copy = turn.s.copy
        if not copy.asked:
            turn.s.copy = replace(copy, asked=True)
            received = copy.received if node == copy.donor else Snapshot()
            turn.send(node, Missing(self.known(turn.s), received.index, received.size), held=False)

    def on_missing(self, turn: Turn[Any], sender: str, message: Missing) -> None:
        """Send the requested entries, or a snapshot chunk if they are compacted."""
        copy: Copy = turn.s.copy
        first, chunk = message.applied + 1, turn.s.options.chunk_bytes
        if first in copy.log:
            found = map(copy.log.get, range(first, copy.replica.applied + 1))
            turn.send(sender, Decided(first, tuple(first_of(found, chunk))), held=False)
        elif message.applied < copy.snapshot.index:
            start = message.offset if message.snapshot == copy.snapshot.index else 0
            for begin, data in copy.snapshot.places():
                if begin <= start < begin + len(data):
                    piece = data[start - begin : start - begin + chunk]
                    turn.send(sender, Part(copy.snapshot.index, start, copy.snapshot.size, piece), held=False)

    def on_decided(self, turn: Turn[Any], sender: str, message: Decided) -> None:
        """Persist and execute fetched entries, then ask for more."""
        first = turn.s.copy.replica.applied + 1
        fresh = message.entries[max(0, first - message.first) :]
        turn.s.copy = replace(turn.s.copy, asked=False)
        if fresh and message.first <= first:
            turn.persist(Decided(first, fresh))
            for entry in fresh:
                self.deliver(turn, entry)
            self.caught_up(turn)
            self.fetch(turn, sender)

    def on_part(self, turn: Turn[Any], sender: str, message: Part) -> None:
        """Receive a snapshot chunk, and install the snapshot when it is complete."""
        copy: Copy = turn.s.copy
        # Two nodes may serialize the same state differently, so all chunks must come from one donor.
        continues = message.offset and (copy.donor, copy.received.index) == (sender, message.index)
        known = copy.received if continues else Snapshot(message.index)
        turn.s.copy = replace(copy, asked=False)
        if message.index <= copy.replica.applied or message.offset != known.size:
            return
        known = Snapshot(message.index, (*known.parts, message.data))
        if known.size < message.size:
            turn.s.copy = replace(turn.s.copy, received=known, donor=sender)
        else:
            self._install(turn, known)
        self.fetch(turn, sender)

    def _install(self, turn: Turn[Any], snapshot: Snapshot) -> None:
        replica = sessions.load(self.machine, b"".join(snapshot.parts))
        ahead = max(turn.s.copy.ahead, replica.time - turn.s.clock)
        turn.s.copy = replace(turn.s.copy, replica=replica, received=Snapshot(), donor="", ahead=ahead)
        self._settle(turn, snapshot)
        turn.note("install", index=replica.applied)
        turn.out.append(Rewrite((*snapshot.records(), *self.records(turn.s))))
        self.jumped(turn)
        self.caught_up(turn)


def first_of(entries: Iterator[Entry | None], most: int) -> Iterator[Entry]:
    """Yield entries until one is missing or their size exceeds `most` bytes."""
    size = 0
    for entry in entries:
        if entry is None:
            return
        yield entry
        size += len(entry.data) + ENTRY_BYTES
        if size > most:
            return


def _written(index: int, pieces: Iterator[bytes], rest: tuple[Any, ...]) -> Iterator[tuple[Any, ...]]:
    """Yield the records of a background snapshot. Its total size is not known in advance and is written as 0."""
    offset = 0
    for data in pieces:
        yield (Part(index, offset, 0, data),) if data else ()
        offset += len(data)
    yield rest
