"""Copies of a replicated state machine: what each node keeps of the order, and how it gets what it lacks from others.

A node keeps a snapshot, and the entries since (and some before, for others that are a little behind).
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import Any

from immutables import Map

from impl.shared import sessions
from impl.shared.machine import StateMachine
from impl.shared.sessions import NONE, Entry, Outcome, Replica
from pyspec.runtime.core.effects import Rewrite, Save, Saved
from pyspec.runtime.core.turn import Turn, timer

ENTRY_BYTES = 200
"""What an entry takes in memory, beside its data."""


@dataclass(frozen=True)
class Options:
    """What an operator may set; sizes in bytes.

    A snapshot is taken after so many entries or bytes; one of up to `small_bytes` is written at once, a larger one
    beside the work. Nodes that are behind get entries, or a snapshot, in messages of about `chunk_bytes`.
    """

    compact_entries: int = 4000
    compact_bytes: int = 32 << 20
    keep_entries: int = 500
    chunk_bytes: int = 1 << 20
    small_bytes: int = 1 << 20
    most_sessions: int = 1024


@dataclass(frozen=True, slots=True)
class Missing:
    """A node has executed so many entries, and lacks what follows; of a snapshot it has `offset` bytes."""

    applied: int
    snapshot: int
    offset: int


@dataclass(frozen=True, slots=True)
class Decided:
    """Message and record: entries of the order, from a place on."""

    first: int
    entries: tuple[Entry, ...]


@dataclass(frozen=True, slots=True)
class Part:
    """Message and record: a piece of a snapshot after `index` entries; where it stands, and the size of the whole."""

    index: int
    offset: int
    size: int
    data: bytes


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A replica as bytes, in pieces, after so many entries."""

    index: int = 0
    parts: tuple[bytes, ...] = ()

    @property
    def size(self) -> int:
        """All bytes together."""
        return sum(map(len, self.parts))

    def records(self) -> tuple[Part, ...]:
        """What a disk keeps of it."""
        return tuple([Part(self.index, start, self.size, data) for start, data in self.places()])

    def places(self) -> Iterator[tuple[int, bytes]]:
        """The pieces, and where each begins."""
        return zip(accumulate(map(len, self.parts), initial=0), self.parts, strict=False)


@dataclass(frozen=True, slots=True)
class Copy:
    """A node's copy: the replica, the `log` of entries that are kept, and the last snapshot.

    `received` is a snapshot that is still coming from a `donor`: another node's has other bytes. `saving` is the place
    of one that is being written, `size` that of the entries since the last. `ahead`: what must be added to this node's
    clock for the time of the order.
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
    """The copies of one state machine. Methods take the turn of a step; the state has `copy` and `options`."""

    def __init__(self, machine: StateMachine) -> None:
        super().__init__()
        self.machine = machine

    def records(self, s: Any) -> tuple[Any, ...]:
        """What a disk must hold besides a snapshot of all that was delivered."""
        raise NotImplementedError

    def deliver(self, turn: Turn[Any], entry: Entry) -> None:
        """Execute the next entry of the order, and tell its client."""
        raise NotImplementedError

    def jumped(self, turn: Turn[Any]) -> None:
        """A snapshot has taken the place of entries."""
        raise NotImplementedError

    def caught_up(self, turn: Turn[Any]) -> None:
        """Entries, or a snapshot, came from another node: what follows them may be here already."""

    def covered(self, s: Any) -> None:
        """There is a new snapshot: what the core remembers of the entries before it may go."""

    def load(self, records: tuple[Any, ...], clock: int) -> Copy:
        """The copy that a disk gives back, as far as its last snapshot."""
        found = Snapshot()
        for record in records:
            if type(record) is Part:
                found = Snapshot(record.index, (*(found.parts if record.offset else ()), record.data))
        empty = Replica(self.machine.empty)
        replica = sessions.load(self.machine, b"".join(found.parts)) if found.parts else empty
        return Copy(replica, snapshot=found, ahead=replica.time - clock)

    def apply(self, turn: Turn[Any], entry: Entry) -> Outcome | None:
        """Execute the next entry; what its owner should learn."""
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
        """Take a snapshot once enough was delivered since the last one: more where that was large."""
        copy, options = turn.s.copy, turn.s.options
        entries = copy.replica.applied - copy.snapshot.index
        long = entries >= options.compact_entries or copy.size >= options.compact_bytes
        if long and 2 * (copy.size + ENTRY_BYTES * entries) >= copy.snapshot.size:
            self.compact(turn)

    def compact(self, turn: Turn[Any]) -> None:
        """Put a snapshot in place of the records of what was delivered."""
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
        """A snapshot that was written beside the work is durable."""
        parts = [record for record in event.records if type(record) is Part]
        if parts and parts[0].index == turn.s.copy.saving:
            size = turn.s.copy.size
            self._settle(turn, Snapshot(parts[0].index, tuple([part.data for part in parts])))
            turn.s.copy = replace(turn.s.copy, size=size)

    def _settle(self, turn: Turn[Any], snapshot: Snapshot) -> None:
        """There is a new snapshot: of the entries before it some stay, for nodes that are a little behind."""
        copy: Copy = turn.s.copy
        least = snapshot.index - turn.s.options.keep_entries
        log = Map({place: entry for place, entry in copy.log.items() if place > least})
        turn.s.copy = replace(copy, snapshot=snapshot, log=log, saving=None, size=0)
        self.covered(turn.s)

    # ------------------------------------------------------------------------------------------ catching up

    def known(self, s: Any) -> int:
        """How much of the order a node need not be sent."""
        return int(s.copy.replica.applied)

    def fetch(self, turn: Turn[Any], node: str) -> None:
        """Ask a node for what we lack: once until the answer, or the next tick."""
        copy: Copy = turn.s.copy
        if not copy.asked:
            turn.s.copy = replace(copy, asked=True)
            received = copy.received if node == copy.donor else Snapshot()
            turn.send(node, Missing(self.known(turn.s), received.index, received.size), held=False)

    def on_missing(self, turn: Turn[Any], sender: str, message: Missing) -> None:
        """Entries, or, where they are gone, a piece of the snapshot."""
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
        """Entries that we lacked; there may be more."""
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
        """A piece of another node's snapshot. With the last one it takes the place of what is here."""
        copy: Copy = turn.s.copy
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
    """The first entries, until one is missing or they have so many bytes."""
    size = 0
    for entry in entries:
        if entry is None:
            return
        yield entry
        size += len(entry.data) + ENTRY_BYTES
        if size > most:
            return


def _written(index: int, pieces: Iterator[bytes], rest: tuple[Any, ...]) -> Iterator[tuple[Any, ...]]:
    """The records of a snapshot that is written beside the work; its size is not known before its end."""
    offset = 0
    for data in pieces:
        yield (Part(index, offset, 0, data),) if data else ()
        offset += len(data)
    yield rest
