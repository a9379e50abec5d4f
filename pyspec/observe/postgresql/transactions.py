"""Finds the transactions that a branch of the WAL commits after a given position, and the tables that they change.

The record types and layouts are those of `rmgrlist.h`, `xact.h`, `heapam_xlog.h` and `pg_control.h` in PostgreSQL's
source.
"""

from __future__ import annotations

import struct
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field

from pyspec.observe.postgresql.timelines import Branch
from pyspec.observe.postgresql.wal import Reader
from pyspec.observe.progress import Progress

KEPT = 1000  #: commits that are listed one by one
_XLOG, _XACT, _HEAP2, _HEAP, _SEQUENCE, _GENERIC = 0, 1, 9, 10, 15, 20
_COMMITS, _PREPARE, _ABORTS = (0x00, 0x30), 0x10, (0x20, 0x40)  # the second of each is for prepared transactions
_CHECKPOINTS = (0x00, 0x10)
_CHANGES = {
    (_HEAP, 0x00): "insert",
    (_HEAP, 0x10): "delete",
    (_HEAP, 0x20): "update",
    (_HEAP, 0x40): "update",
    (_HEAP2, 0x50): "bulk insert",
    (_SEQUENCE, 0x00): "sequence change",
}
#: pg_statistic and pg_statistic_ext_data with their TOAST tables, which autovacuum writes without a client
_STATISTICS = {2619, 2840, 3429, 3430}
_FIRST_USER_FILE = 16384
_VERSION_15 = 0xD110  # its page magic; it changed the flags of page images
_VERSION_18 = 0xD118
_EPOCH = 946_684_800  # 2000-01-01, from which PostgreSQL counts microseconds
_HEADER = struct.Struct("<4xI8xBB")  # transaction, flags, resource manager

#: (database, file node, operation) -> the number of records. The file node is 0 for any system catalog.
Changes = Counter[tuple[int, int, str]]


@dataclass(frozen=True)
class Commit:
    """A commit record, or without a time the record that prepares a transaction."""

    lsn: int
    xid: int
    time: float | None


@dataclass
class Commits:
    """The number of transactions, the first `KEPT` and the last of them, and their changes."""

    count: int = 0
    first: list[Commit] = field(default_factory=list)
    last: Commit | None = None
    changes: Changes = field(default_factory=Counter)

    def add(self, commit: Commit, changes: Changes) -> None:
        """Counts one transaction."""
        self.count, self.last = self.count + 1, commit
        self.first += [commit] * (self.count <= KEPT)
        self.changes.update(changes)


def commits_from(branch: Branch, start: int, progress: Progress) -> Commits:
    """Returns the transactions that commit at `start` or later, except those that are known to change no data.
    One that is prepared there and never finished counts too: its coordinator may rely on it."""
    found, first_lsn, magic = Commits(), None, branch.segments[0].magic
    running: dict[int, Changes] = {}
    prepared: dict[int, int] = {}
    whole_from: int | None = None  # transactions from this one on have all their records in the files
    progress.expect(sum(segment.size for segment in branch.segments))
    for lsn, record in Reader(branch.segments, progress):
        xid, flags, manager = _HEADER.unpack_from(record)
        operation, first_lsn = flags & 0x70, first_lsn or lsn
        with suppress(struct.error, IndexError):  # a record with a right checksum is too short only if it is forged
            if manager == _XACT and operation in _COMMITS + _ABORTS:
                time, xid, children = _ending(_main_data(record), flags, xid, magic)
                prepared.pop(xid, None)
                changes: Changes = Counter()
                for one in (xid, *children):
                    changes.update(running.pop(one, ()))
                is_whole = whole_from is not None and (xid - whole_from) % 2**32 < 2**31
                if operation in _COMMITS and lsn >= start and (changes or not is_whole):
                    found.add(Commit(lsn, xid, time), changes)
            elif manager == _XACT and operation == _PREPARE and lsn >= start:
                prepared[xid] = lsn
            elif manager == _XLOG and flags & 0xF0 in _CHECKPOINTS and whole_from is None:
                redo, next_xid = struct.unpack_from("<Q16xI", _main_data(record))
                whole_from = next_xid if redo >= first_lsn else None
            elif xid and (change := _change(record, manager, operation, magic)):
                running.setdefault(xid, Counter())[change] += 1
    for xid, lsn in prepared.items():
        found.add(Commit(lsn, xid, None), running.get(xid, Counter()))
    return found


def _main_data(record: bytes) -> bytes:
    """Returns the data of a record that refers to no page."""
    at = 24
    while record[at] in (252, 253):  # the top transaction, the replication origin
        at += 5 if record[at] == 252 else 3
    return record[at + (2 if record[at] == 255 else 5) :]


def _ending(data: bytes, flags: int, xid: int, magic: int) -> tuple[float, int, tuple[int, ...]]:
    """Returns the time, the transaction and the subtransactions of a commit or abort."""
    time = struct.unpack_from("<q", data)[0] / 1e6 + _EPOCH
    parts = struct.unpack_from("<I", data, 8)[0] if flags & 0x80 else 0
    at = 20 if parts & 1 else 12  # after the database and the tablespace
    children: tuple[int, ...] = ()
    # The optional arrays, each after its length: subtransactions, dropped files, dropped statistics, invalidations.
    for part, size in ((2, 4), (4, 12), (256, 16 if magic >= _VERSION_18 else 12), (8, 16)):
        if parts & part:
            (length,) = struct.unpack_from("<I", data, at)
            children = struct.unpack_from(f"<{length}I", data, at + 4) if part == 2 else children
            at += 4 + length * size
    return time, struct.unpack_from("<I", data, at)[0] if parts & 16 else xid, children  # 16: a prepared transaction


def _change(record: bytes, manager: int, operation: int, magic: int) -> tuple[int, int, str] | None:
    """Returns what a record changes for clients, if anything. The table is that of its first page reference."""
    if manager >= _GENERIC:  # of extensions, and logical messages
        return 0, 0, "other record"
    if (name := _CHANGES.get((manager, operation))) is None:
        return None
    at = 28
    if record[25] & 0x10:  # a page image; it states the length of its hole only if it is compressed
        image = record[at + 4]
        at += 7 if image & 1 and image & (0x1C if magic >= _VERSION_15 else 0x02) else 5
    database, file = struct.unpack_from("<4xII", record, at)
    return None if file in _STATISTICS else (database, file if file >= _FIRST_USER_FILE else 0, name)
