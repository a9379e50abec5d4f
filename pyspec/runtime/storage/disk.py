"""Disks: real files, and in-memory files that lose unsynced data in a simulated crash.

`fsync(2)` guarantees that a file's content is durable once it returns, and nothing before that. A new name also needs
an fsync of its folder. After a failed fsync the content may be lost although later calls succeed, so the node stops,
and the next process rewrites that data before relying on it.
"""

import contextlib
import errno
import fcntl
import os
from pathlib import Path
from random import Random

SECTOR = 512
"""The number of bytes that a disk writes atomically."""


def _sync(descriptor: int, data_only: bool = False) -> None:
    """Wait until a file is on the disk. On macOS, fsync alone leaves it in the drive's volatile cache."""
    full = getattr(fcntl, "F_FULLFSYNC", None)
    if full is not None:
        try:
            fcntl.fcntl(descriptor, full)
            return
        except OSError as problem:
            if problem.errno not in (errno.ENOTSUP, errno.ENOTTY, errno.EINVAL):  # a file system that lacks it
                raise
    if data_only and hasattr(os, "fdatasync"):
        os.fdatasync(descriptor)
    else:
        os.fsync(descriptor)


def sync_folder(path: Path) -> None:
    """Return once the names in a folder are durable."""
    folder = os.open(path, os.O_RDONLY)
    try:
        _sync(folder)
    finally:
        os.close(folder)


def replace_file(path: Path, data: bytes) -> None:
    """Replace a file atomically: write and sync a temporary file, rename it, and sync the folder."""
    beside = path.with_name(f"{path.name}.tmp")
    with beside.open("wb") as file:
        file.write(data)
        file.flush()
        _sync(file.fileno())
    beside.rename(path)
    sync_folder(path.parent)


class FileDisk:
    """Files in one folder."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._open: dict[str, int] = {}
        folder.mkdir(parents=True, exist_ok=True)
        for left in folder.glob("*.tmp"):
            left.unlink()

    def names(self) -> tuple[str, ...]:
        """Return the sorted file names."""
        return tuple(sorted(path.name for path in self._folder.iterdir() if path.is_file()))

    def read(self, name: str) -> bytes:
        """A whole file; empty if it is not there."""
        path = self._folder / name
        return path.read_bytes() if path.exists() else b""

    def _descriptor(self, name: str) -> int:
        if name not in self._open:
            flags = os.O_WRONLY | os.O_CREAT | os.O_APPEND
            self._open[name] = os.open(self._folder / name, flags, 0o600)
            sync_folder(self._folder)
        return self._open[name]

    def append(self, name: str, data: bytes) -> None:
        """Add to a file's end."""
        descriptor, view = self._descriptor(name), memoryview(data)
        while view:
            view = view[os.write(descriptor, view) :]

    def sync(self, name: str) -> None:
        """Wait until the file is durable."""
        _sync(self._descriptor(name), data_only=True)

    def replace(self, name: str, data: bytes) -> None:
        """Replace a file atomically and durably."""
        replace_file(self._folder / name, data)

    def rewrite_from(self, name: str, start: int, data: bytes) -> None:
        """Durably rewrite a file from `start` on. This is done in place, because a full disk has no room for a copy."""
        self._descriptor(name)
        with (self._folder / name).open("r+b") as file:
            file.seek(start)
            file.write(data)
            file.truncate()
            file.flush()
            _sync(file.fileno())

    def keep(self, name: str, data: bytes) -> None:
        """Write data at a file's start without syncing. Errors such as a full disk are ignored."""
        with contextlib.suppress(OSError):
            if name not in self._open:
                self._open[name] = os.open(self._folder / name, os.O_WRONLY | os.O_CREAT, 0o600)
            os.pwrite(self._open[name], data, 0)

    def remove(self, name: str) -> None:
        """Remove a file."""
        if name in self._open:
            os.close(self._open.pop(name))
        (self._folder / name).unlink(missing_ok=True)

    def close(self) -> None:
        """Close what is open."""
        for descriptor in self._open.values():
            os.close(descriptor)
        self._open.clear()


class MemoryDisk:
    """Files in memory. What was appended and not synced is lost, in part or whole, when `crash` is called."""

    def __init__(self) -> None:
        self._files: dict[str, bytearray] = {}
        self._durable: dict[str, int] = {}
        self._kept: dict[str, bytes] = {}

    def names(self) -> tuple[str, ...]:
        """Return the sorted file names."""
        return tuple(sorted((*self._files, *self._kept)))

    def read(self, name: str) -> bytes:
        """A whole file; empty if it is not there."""
        return bytes(self._files.get(name) or self._kept.get(name, b""))

    def append(self, name: str, data: bytes) -> None:
        """Add to a file's end."""
        self._files.setdefault(name, bytearray()).extend(data)
        self._durable.setdefault(name, 0)

    def sync(self, name: str) -> None:
        """Everything in the file survives a crash from now on."""
        self._durable[name] = len(self._files[name])

    def replace(self, name: str, data: bytes) -> None:
        """Replace a file atomically and durably."""
        self._files[name] = bytearray(data)
        self._durable[name] = len(data)

    def rewrite_from(self, name: str, start: int, data: bytes) -> None:
        """Durably rewrite a file from `start` on."""
        content = self._files.setdefault(name, bytearray())
        content[start:] = data
        self._durable[name] = len(content)

    def keep(self, name: str, data: bytes) -> None:
        """Write data at a file's start. It survives a crash, which is safe because it describes durable data."""
        self._kept[name] = data

    def remove(self, name: str) -> None:
        """Remove a file."""
        self._files.pop(name, None)
        self._durable.pop(name, None)
        self._kept.pop(name, None)

    def crash(self, random: Random, torn: bool = True) -> None:
        """Lose the unsynced data. If `torn`, a random prefix of it survives, possibly with one sector zeroed."""
        for name in sorted(self._files):
            content, durable = self._files[name], self._durable[name]
            kept = random.randint(durable, len(content)) if torn else durable
            del content[kept:]
            if kept > durable and random.random() < 0.5:
                place = random.randrange(durable, kept)
                start = place - place % SECTOR
                missing = range(max(durable, start), min(kept, start + SECTOR))
                content[missing.start : missing.stop] = bytes(len(missing))
            self._durable[name] = kept
