"""Log compaction: folding the applied prefix of the log into a snapshot."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from impl.raft import config, machine
from impl.raft.messages import Appended, Hard, Install, Snapshot, Start
from impl.raft.state import NO_PIECES, State, Turn, pieces_of
from impl.shared import sessions
from impl.shared.copies import ENTRY_BYTES
from pyspec.runtime.core.effects import Rewrite, Save


def records_of(s: State) -> tuple[Any, ...]:
    """Everything a disk needs to hold for this state."""
    start = Start(s.log.base, s.log.base_term, s.log.base_time)
    entries = (Appended(s.log.entries()),) if s.log.last > s.log.base else ()
    return (Hard(s.term, s.vote), s.snapshot, start, *entries)


def compact_if_long(turn: Turn) -> None:
    """Take a snapshot once enough has been applied since the last one: more where the last one was large."""
    s = turn.s
    entries = s.applied - s.snapshot.index
    if entries < s.options.compact_entries and s.applied_bytes < s.options.compact_bytes:
        return
    size = s.pieces.size + len(s.snapshot.data)
    if size <= s.options.small_bytes and s.applied_bytes <= s.options.small_bytes:
        compact(turn)
    elif s.saving is None and 2 * (s.applied_bytes + ENTRY_BYTES * entries) >= size:
        save(turn)


def save(turn: Turn) -> None:
    """Begin to fold the applied prefix into a snapshot, beside the work; the log stays until that is done."""
    s = turn.s
    entry = s.log.entry(s.applied)
    header = Snapshot(s.applied, entry.term, entry.time, config.at(s, s.applied), b"")
    s.saving, s.applied_bytes = header, 0
    rest = (Hard(s.term, s.vote), Start(entry.index, entry.term, entry.time))
    later = s.log.between(s.applied + 1, s.log.last)
    turn.note("save", index=s.applied)
    turn.out.append(Save(pieces(header, s.replica, (*rest, Appended(later)) if later else rest)))


def pieces(header: Snapshot, whole: sessions.Replica, rest: tuple[Any, ...]) -> Iterator[tuple[Any, ...]]:
    """The records of a large snapshot: its data, piece by piece, and what else a disk needs to hold."""
    offset = 0
    for part in machine.dump_parts(whole):
        yield (Install(0, replace(header, data=part), offset, 0, 0),) if part else ()
        offset += len(part)
    yield rest


def on_saved(turn: Turn, records: tuple[Any, ...]) -> None:
    """A snapshot is durable: now the log can do without what it covers."""
    s = turn.s
    header = s.saving
    parts = [record.snapshot for record in records if isinstance(record, Install)]
    if header is None or not parts or replace(parts[0], data=b"") != header:
        return
    s.saving, s.snapshot, s.pieces = None, header, pieces_of(part.data for part in parts)
    s.configs = tuple([change for change in s.configs if change[0] > header.index])
    s.log = s.log.compact(max(s.log.base, header.index - s.options.keep_entries))
    turn.note("compact", index=header.index)


def compact(turn: Turn) -> None:
    """Fold the applied prefix into a snapshot; some entries stay for followers that are a little behind."""
    s = turn.s
    if s.applied <= s.snapshot.index:
        return
    term = s.log.term_at(s.applied)
    time = s.log.entry(s.applied).time
    members = config.at(s, s.applied)
    s.snapshot = Snapshot(s.applied, term or 0, time, members, machine.dump(s.replica))
    s.pieces, s.saving = NO_PIECES, None
    s.configs = tuple([(index, config) for index, config in s.configs if index > s.applied])
    s.log = s.log.compact(max(s.log.base, s.applied - s.options.keep_entries))
    s.applied_bytes = 0
    turn.note("compact", index=s.applied)
    turn.out.append(rewrite(s))


def rewrite(s: State) -> Rewrite:
    """The effect that puts snapshot and remaining log in place of the old records."""
    return Rewrite(records_of(s))
