"""Versions of the data inside messages and records: commands, snapshots and CRDT states.

A layout (see `pyspec.runtime.core.layout`) has these only as bytes or plain data, so it cannot tell when they change.
Each value has the lowest version that can read it. Data of version 1 is stored as it is, and later data after a header.
"""

import dataclasses
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from pyspec.runtime.core.packing import Unreadable

ANY = 0
"""The version of data that every release reads, and of a peer that negotiates no version."""

FIRST = 1
"""The version of a protocol whose data has never changed."""

MAGIC, END, HEADER_SIZE = b"\xd5\x7f", b"\xff", 4
"""A header is MAGIC, the version in one byte, and END.

Programs that know no headers reject it: it reads as a MessagePack extension of an unknown type, or as a 4 GB length.
"""


def header(version: int) -> bytes:
    """Return the bytes that precede data of this version."""
    return MAGIC + bytes([version]) + END if version > FIRST else b""


def stated(data: bytes) -> int:
    """Return the version in the header of data, or ANY if it has none."""
    return data[2] if data[:2] == MAGIC and data[3:HEADER_SIZE] == END else ANY


def body(data: bytes, latest: int) -> bytes:
    """Return data without its header. Raises Unreadable if its version is above `latest`."""
    version = stated(data)
    if version > latest:
        raise Unreadable(f"data of version {version}, which a later version of pyspec wrote; this one reads {latest}")
    return data[HEADER_SIZE:] if version else data


@dataclass(frozen=True, slots=True)
class DataVersions:
    """The `latest` data version of a protocol, and a function for each type with data that returns a value's version.

    With a function for `Request`, a node refuses the commands that a connected peer could not execute.
    """

    latest: int = FIRST
    of: Mapping[type, Callable[[Any], int]] = field(default_factory=dict)

    def needed(self, value: Any) -> int:
        """Return the lowest version that can read all data in a message, a record, or a tuple of them."""
        if type(value) in self.of:
            try:
                return self.of[type(value)](value)
            except Unreadable, AttributeError, LookupError, TypeError, ValueError:
                return self.latest  # malformed data from a peer must not stop this node, nor reach an older one
        if type(value) is tuple:
            return max(map(self.needed, value), default=ANY)
        if names := _list_fields(value.__class__):
            return max([self.needed(getattr(value, name)) for name in names])
        return ANY

    def readable(self, value: Any, version: int) -> bool:
        """Whether a program of this version can read a value."""
        return version >= self.latest or not self.of or self.needed(value) <= version


@cache
def _list_fields(kind: Any) -> tuple[str, ...]:
    return tuple(one.name for one in dataclasses.fields(kind)) if dataclasses.is_dataclass(kind) else ()


UNCHANGED = DataVersions()
