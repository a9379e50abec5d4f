"""Durable records: an append-only log of checksummed frames, and an atomic snapshot that restarts it.

One flush writes one frame and waits for the disk before the next is written. So only the last frame can be torn. What
was acknowledged is never given up: beside the log stands a second copy of its last frame, with the place where that
ends. A damaged frame before this place is taken from the copy, or refused; one behind it is cut off if a write that
did not end explains it. The copy is not waited for. It outlives the process, but a power cut may leave an older one;
then the sectors tell a torn frame from a damaged one.
"""

import struct
import sys
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Protocol

from pyspec.runtime.core.codec import Codec, CodecError
from pyspec.runtime.core.journal import Journal
from pyspec.runtime.storage.disk import SECTOR

MAGIC = b"\xabLOG"
HEADER = struct.Struct("<4sII")
LARGEST = 1 << 30
KEPT_MAGIC = b"\xabEND"
KEPT = struct.Struct("<4sQQI")
MOST_KEPT = 1 << 20
"""Of a larger frame only the place is kept, not the copy."""

FORM = 2
"""The version of a node's folder: the second may have its records in volumes, see `pyspec.runtime.storage.volumes`."""

VOLUMES = f"snapshot-of-a-later-version-{FORM}"
"""Marks a folder that has volumes. The first version knows nothing of them, and would go on as if it had no records:
this name stops it, and its error quotes it. A later form gets a name of its own.
"""


class Corrupt(Exception):
    """Storage that was damaged in a way no crash explains: a node must not go on as if it had never had the rest."""


class Disk(Protocol):
    """Named byte files, as little as a store needs. Only `sync` and `replace` promise durability."""

    def names(self) -> tuple[str, ...]:
        """The files there are."""

    def read(self, name: str) -> bytes:
        """A whole file; empty if it is not there."""

    def append(self, name: str, data: bytes) -> None:
        """Add to a file's end, creating it if need be."""

    def sync(self, name: str) -> None:
        """Return once the file's content is durable."""

    def replace(self, name: str, data: bytes) -> None:
        """Put a whole file in place, atomically and durably."""

    def mend(self, name: str, start: int, data: bytes) -> None:
        """Write anew what follows `start`, in place and durably; the file ends there."""

    def keep(self, name: str, data: bytes) -> None:
        """Put data at a file's start, without waiting for the disk."""

    def remove(self, name: str) -> None:
        """Remove a file, if it is there."""


def frame(payload: bytes) -> bytes:
    """A payload with its length and checksum."""
    return HEADER.pack(MAGIC, len(payload), zlib.crc32(payload)) + payload


def sound_frame(data: bytes, offset: int) -> bytes | None:
    """The payload of the frame that starts at `offset`, or None if there is no sound one.

    No payload is empty. Zeros after the magic, which a lost sector leaves, would pass for one: its checksum is 0.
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
    """Whether a write that did not end explains what stands behind `start`, where no sound frame begins.

    Its frame is the last one, and it is cut short or lacks a sector, which then reads as zeros; etcd tells it so, too.
    """
    if any(sound_frame(data, place) is not None for place in _places(data, start + 1)):
        return False
    if start + HEADER.size > len(data):
        return True
    magic, length, checksum = HEADER.unpack_from(data, start)
    payload = data[start + HEADER.size :]
    if magic == MAGIC and length > len(payload):
        return bool(checksum != zlib.crc32(payload))  # else all of it is there, and only its length is wrong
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
    """The number of the last snapshot among the names of a folder's files, or 0. Raises Corrupt for a later format."""
    numbers = [name.removeprefix("snapshot-") for name in names if name.startswith("snapshot-") and name != VOLUMES]
    for number in numbers:
        if not number.isdecimal():
            raise Corrupt(f"snapshot-{number}: a later version of pyspec wrote this folder; run the node with it")
    return max(map(int, numbers), default=0)


@dataclass(frozen=True, slots=True)
class Kept:
    """What is known of a log's durable part: where its last frame stands, and a copy of it, if that is sound."""

    start: int = 0
    end: int = 0
    copy: bytes = b""


def pack_kept(start: int, frame: bytes) -> bytes:
    """What to keep of the last frame, which has become durable."""
    end = start + len(frame)
    mark = KEPT.pack(KEPT_MAGIC, start, end, zlib.crc32(b"%d %d" % (start, end)))
    return mark + (frame if len(frame) <= MOST_KEPT else b"")


def unpack_kept(data: bytes) -> Kept:
    """What was kept; nothing if that is damaged, or was never written."""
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
    """What one flush puts on the disk: records to append, perhaps after a fresh start from a snapshot's records."""

    records: tuple[Any, ...]
    fresh: tuple[Any, ...] | None = None


def report(event: str, **fields: Any) -> None:
    """A line for the node's log, which has its standard error, too."""
    Journal("", sys.stderr).write(event, **fields)


class Store:
    """The records of one node on one disk. `tell` is given what a reader of the node's log should know."""

    def __init__(self, disk: Disk, codec: Codec, tell: Callable[..., None] = report) -> None:
        self._disk = disk
        self._codec = codec
        self._tell = tell
        self._generation = 0
        self._length = 0
        self._last = b""

    def _log(self) -> str:
        return f"log-{self._generation:08d}"

    def _kept(self) -> str:
        return f"last-{self._generation:08d}"

    def load(self) -> tuple[Any, ...]:
        """Every durable record, in order. What a write left that did not end is cut off; older generations go.

        What the last process wrote may be in memory only, whatever it reads like: it is written anew if it is not known
        to have reached the disk.
        """
        self._generation = latest(self._disk.names())
        records = self._snapshot()
        data, kept = self._disk.read(self._log()), unpack_kept(self._disk.read(self._kept()))
        sound = self._sound(data, kept)
        payloads = frames(sound)
        self._length, self._last = len(sound), frame(payloads[-1]) if payloads else b""
        if sound != data or len(sound) != kept.end:
            self._disk.mend(self._log(), kept.start, sound[kept.start :])
            self._keep()
        for payload in payloads:
            records.extend(self._decode(payload))
        self._tidy()
        return tuple(records)

    def _sound(self, data: bytes, kept: Kept) -> bytes:
        """A log without damage and without a torn end, or Corrupt."""
        length = sound_length(data)
        if length == kept.start < kept.end and kept.copy:
            self._tell("storage_repaired", file=self._log(), byte=length, by="the copy of its last record")
            data = data[:length] + kept.copy + data[kept.end :]
            length = sound_length(data)
        if length < kept.end or (length < len(data) and not torn(data, length)):
            raise Corrupt(
                f"{self._log()} is damaged at byte {length}, in a record that others may count on: this node cannot "
                "go on with this disk. Let a new one take its place; docs/formats.md says how"
            )
        return data[:length]

    def _snapshot(self) -> list[Any]:
        if self._generation == 0:
            return []
        name = f"snapshot-{self._generation:08d}"
        payload = sound_frame(self._disk.read(name), 0)
        if payload is None:
            raise Corrupt(f"{name} is damaged: let a new node take this one's place; docs/formats.md says how")
        return list(self._decode(payload))

    def _decode(self, payload: bytes) -> tuple[Any, ...]:
        try:
            records = self._codec.decode(payload)
        except CodecError as problem:
            raise Corrupt(f"a frame with a good checksum cannot be read: {problem}") from problem
        if type(records) is not tuple:
            raise Corrupt("a frame does not hold records")
        return records

    def write(self, write: Write) -> None:
        """Carry out one flush; what it wrote is durable on return."""
        self.begin(write)
        self.finish(write)

    def begin(self, write: Write) -> None:
        """The part of a write that a crash may tear: appending."""
        if write.fresh is None:
            self._append(write.records)

    def finish(self, write: Write) -> None:
        """The rest of a write: a fresh start if it is one, and waiting for the disk."""
        if write.fresh is not None:
            self._restart(write.fresh)
            self._append(write.records)
        if write.records:
            self._disk.sync(self._log())
            self._keep()

    def _append(self, records: tuple[Any, ...]) -> None:
        if records:
            self._last = frame(self._codec.encode(records))
            self._length += len(self._last)
            self._disk.append(self._log(), self._last)

    def _keep(self) -> None:
        """Remember how far the log is durable. Only now: else a write that did not end would look like damage."""
        self._disk.keep(self._kept(), pack_kept(self._length - len(self._last), self._last))

    def _restart(self, records: tuple[Any, ...]) -> None:
        self._generation += 1
        self._length = 0
        self._disk.replace(f"snapshot-{self._generation:08d}", frame(self._codec.encode(records)))
        self._tidy()

    def _tidy(self) -> None:
        for name in self._disk.names():
            kind, _, number = name.partition("-")
            if kind in ("log", "last", "snapshot") and number.isdigit() and int(number) < self._generation:
                self._disk.remove(name)
