"""Durable records: an append-only log of checksummed frames, and atomic snapshots that start a new log.

Each flush writes one frame and syncs it before the next is written, so only the last frame can be torn. Acknowledged
data is never discarded silently. A second file holds a copy of the last durable frame and its position. A damaged frame
up to that position is restored from the copy, or the store refuses to load. Damage after it is truncated if an
interrupted write explains it.

The copy is not synced. It survives a process crash, but a power cut may leave an older one. Zeroed sectors then
distinguish a torn frame from a damaged one.
"""

import struct
import sys
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Protocol

from pyspec.base.library import manual_page
from pyspec.runtime.core import versions
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.journal import Journal
from pyspec.runtime.core.packing import Unreadable
from pyspec.runtime.storage.disk import SECTOR

MAGIC = b"\xabLOG"
HEADER = struct.Struct("<4sII")
"""The start of a frame: MAGIC, the length of the payload, and its CRC-32."""
LARGEST = 1 << 30
"""A frame that claims a longer payload is invalid."""
KEPT_MAGIC = b"\xabEND"
KEPT = struct.Struct("<4sQQI")
"""The start of the second file: KEPT_MAGIC, where the last durable frame starts and ends, and a CRC-32 of those two."""
MOST_KEPT = 1 << 20
"""For a larger frame only the position is kept, not a copy."""

FORM = 2
"""The format version of a node's folder. Version 2 may use volumes; see `pyspec.runtime.storage.volumes`."""

VOLUMES = f"snapshot-of-a-later-version-{FORM}"
"""The name of the file that marks a folder with volumes.

Version 1 does not know volumes and would start as if it had no records. This name makes it fail instead, and appears in
its error message. Each later format gets its own name.
"""


class Corrupt(Exception):
    """Storage is damaged in a way that no crash explains. The node must not continue with data missing."""


class Disk(Protocol):
    """The file operations that a store needs. Only `sync`, `replace` and `rewrite_from` guarantee durability."""

    def names(self) -> tuple[str, ...]:
        """Return the file names."""

    def read(self, name: str) -> bytes:
        """A whole file; empty if it is not there."""

    def append(self, name: str, data: bytes) -> None:
        """Add to a file's end, creating it if need be."""

    def sync(self, name: str) -> None:
        """Return once the file's content is durable."""

    def replace(self, name: str, data: bytes) -> None:
        """Put a whole file in place, atomically and durably."""

    def rewrite_from(self, name: str, start: int, data: bytes) -> None:
        """Durably rewrite a file in place from `start` on, and truncate it after the new data."""

    def keep(self, name: str, data: bytes) -> None:
        """Write data at a file's start without syncing."""

    def remove(self, name: str) -> None:
        """Remove a file, if it is there."""


def frame(payload: bytes) -> bytes:
    """A payload with its length and checksum."""
    return HEADER.pack(MAGIC, len(payload), zlib.crc32(payload)) + payload


def sound_frame(data: bytes, offset: int) -> bytes | None:
    """Return the payload of the frame at `offset`, or None if there is no valid frame.

    Empty payloads are invalid. Otherwise the zeros that a lost sector leaves after the magic would pass the checksum.
    """
    if offset + HEADER.size > len(data):
        return None
    magic, length, checksum = HEADER.unpack_from(data, offset)
    start = offset + HEADER.size
    if magic != MAGIC or not 0 < length <= LARGEST or start + length > len(data):
        return None
    payload = data[start : start + length]
    return payload if zlib.crc32(payload) == checksum else None


def frames(data: bytes) -> list[bytes]:
    """The payloads up to the first damage."""
    payloads: list[bytes] = []
    offset = 0
    while (payload := sound_frame(data, offset)) is not None:
        payloads.append(payload)
        offset += HEADER.size + len(payload)
    return payloads


def torn(data: bytes, start: int) -> bool:
    """Whether an interrupted write explains the invalid data at `start`.

    It must be the last frame, and be cut short or have a sector that reads as zeros. etcd uses the same test.
    """
    if any(sound_frame(data, place) is not None for place in _places(data, start + 1)):
        return False
    if start + HEADER.size > len(data):
        return True
    magic, length, checksum = HEADER.unpack_from(data, start)
    payload = data[start + HEADER.size :]
    if magic == MAGIC and length > len(payload):
        return bool(checksum != zlib.crc32(payload))  # if it matches, the payload is whole and the length is damaged
    ends = [*range(start - start % SECTOR + SECTOR, len(data), SECTOR), len(data)]
    return any(not any(data[low:high]) for low, high in zip([start, *ends], ends, strict=False))


def _places(data: bytes, start: int) -> Iterator[int]:
    """Where a frame may begin."""
    place = data.find(MAGIC, start)
    while place != -1:
        yield place
        place = data.find(MAGIC, place + 1)


def sound_length(data: bytes) -> int:
    """The length of the frames up to the first damage."""
    return sum(HEADER.size + len(payload) for payload in frames(data))


def latest(names: tuple[str, ...]) -> int:
    """Return the number of the latest snapshot among file names, or 0. Raises Corrupt for a later format."""
    numbers = [name.removeprefix("snapshot-") for name in names if name.startswith("snapshot-") and name != VOLUMES]
    for number in numbers:
        if not number.isdecimal():
            raise Corrupt(f"snapshot-{number}: a later version of pyspec wrote this folder; run the node with it")
    return max(map(int, numbers), default=0)


@dataclass(frozen=True, slots=True)
class Kept:
    """The position of a log's last durable frame, and a copy of that frame if a valid one exists."""

    start: int = 0
    end: int = 0
    copy: bytes = b""


def pack_kept(start: int, frame: bytes) -> bytes:
    """Encode the position and the copy of the last durable frame."""
    end = start + len(frame)
    mark = KEPT.pack(KEPT_MAGIC, start, end, zlib.crc32(b"%d %d" % (start, end)))
    return mark + (frame if len(frame) <= MOST_KEPT else b"")


def unpack_kept(data: bytes) -> Kept:
    """Decode the result of `pack_kept`. Return an empty `Kept` if it is damaged or missing."""
    if len(data) < KEPT.size:
        return Kept()
    magic, start, end, checksum = KEPT.unpack_from(data)
    if magic != KEPT_MAGIC or checksum != zlib.crc32(b"%d %d" % (start, end)):
        return Kept()
    copy = data[KEPT.size : KEPT.size + end - start]
    sound = sound_frame(copy, 0) is not None and len(copy) == end - start
    return Kept(start, end, copy if sound else b"")


@dataclass(frozen=True, slots=True)
class Write:
    """One flush: `records` to append, after first replacing everything with the snapshot `fresh`, if it is given."""

    records: tuple[Any, ...]
    fresh: tuple[Any, ...] | None = None


def report(event: str, **fields: Any) -> None:
    """Write a line to standard error, which goes to the node's log."""
    Journal("", sys.stderr).write(event, **fields)


class Store:
    """The records of one node on one disk. `tell` is called with events for the node's log."""

    def __init__(self, disk: Disk, codec: Codec, tell: Callable[..., None] = report) -> None:
        self._disk = disk
        self._codec = codec
        self._report = tell
        self._generation = 0
        self._length = 0
        self._last = b""
        # The highest data version written in this generation. An older program refuses it whatever follows.
        self._version = versions.ANY

    def _log(self) -> str:
        return f"log-{self._generation:08d}"

    def _kept(self) -> str:
        return f"last-{self._generation:08d}"

    def load(self) -> tuple[Any, ...]:
        """Return all durable records in order. Truncate a torn write, and delete older generations.

        The last process's writes may be readable and yet exist only in the page cache. They are rewritten unless they
        are known to have reached the disk.
        """
        self._generation = latest(self._disk.names())
        records = self._snapshot()
        data, kept = self._disk.read(self._log()), unpack_kept(self._disk.read(self._kept()))
        sound = self._repaired(data, kept)
        payloads = frames(sound)
        self._length, self._last = len(sound), frame(payloads[-1]) if payloads else b""
        if sound != data or len(sound) != kept.end:
            self._disk.rewrite_from(self._log(), kept.start, sound[kept.start :])
            self._keep()
        for payload in payloads:
            records.extend(self._decode(payload))
        self._remove_obsolete()
        return tuple(records)

    def _repaired(self, data: bytes, kept: Kept) -> bytes:
        """Return the log with its last durable frame repaired and any torn tail removed. Raises Corrupt."""
        length = sound_length(data)
        if length == kept.start < kept.end and kept.copy:
            self._report("storage_repaired", file=self._log(), byte=length, by="the copy of its last record")
            data = data[:length] + kept.copy + data[kept.end :]
            length = sound_length(data)
        if length < kept.end or (length < len(data) and not torn(data, length)):
            raise Corrupt(
                f"{self._log()} is damaged at byte {length}, in a record that may have been acknowledged: this node "
                f"cannot start from this disk. Replace it with a new node; see {manual_page('clusters.md')}"
            )
        return data[:length]

    def _snapshot(self) -> list[Any]:
        if self._generation == 0:
            return []
        name = f"snapshot-{self._generation:08d}"
        payload = sound_frame(self._disk.read(name), 0)
        if payload is None:
            raise Corrupt(f"{name} is damaged: replace this node with a new one; see {manual_page('clusters.md')}")
        return list(self._decode(payload))

    def _encode(self, records: tuple[Any, ...]) -> bytes:
        """Return the frame of some records. A header keeps a program that is too old for their data from starting."""
        data = self._codec.data
        if data.latest > max(self._version, versions.FIRST):
            self._version = max(self._version, data.needed(records))
        return frame(versions.header(self._version) + self._codec.encode(records))

    def _decode(self, payload: bytes) -> tuple[Any, ...]:
        try:
            records = self._codec.decode(versions.body(payload, self._codec.data.latest))
        except Unreadable as problem:
            raise Corrupt(f"a frame with a good checksum cannot be read: {problem}") from problem
        if type(records) is not tuple:
            raise Corrupt("a frame does not hold records")
        return records

    def write(self, write: Write) -> None:
        """Carry out one flush; what it wrote is durable on return."""
        self.begin(write)
        self.finish(write)

    def begin(self, write: Write) -> None:
        """Start a write by appending its records. A crash may tear this part."""
        if write.fresh is None:
            self._append(write.records)

    def finish(self, write: Write) -> None:
        """Finish a write: start a new generation if it has a snapshot, and sync."""
        if write.fresh is not None:
            self._restart(write.fresh)
            self._append(write.records)
        if write.records:
            self._disk.sync(self._log())
            self._keep()

    def _append(self, records: tuple[Any, ...]) -> None:
        if records:
            self._last = self._encode(records)
            self._length += len(self._last)
            self._disk.append(self._log(), self._last)

    def _keep(self) -> None:
        """Record how far the log is durable. Doing so before the sync would make a torn write look like damage."""
        self._disk.keep(self._kept(), pack_kept(self._length - len(self._last), self._last))

    def _restart(self, records: tuple[Any, ...]) -> None:
        self._generation += 1
        self._length, self._version = 0, versions.ANY
        self._disk.replace(f"snapshot-{self._generation:08d}", self._encode(records))
        self._remove_obsolete()

    def _remove_obsolete(self) -> None:
        for name in self._disk.names():
            kind, _, number = name.partition("-")
            if kind in ("log", "last", "snapshot") and number.isdigit() and int(number) < self._generation:
                self._disk.remove(name)
