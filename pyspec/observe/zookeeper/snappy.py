"""Decompresses the streams of snappy-java, in which ZooKeeper can store snapshots.

A stream is a header of 16 bytes and blocks with their lengths. A block follows format_description.txt of google/snappy.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import BinaryIO

MAGIC = b"\x82SNAPPY\0"
LONGEST = 1 << 24  #: bytes in a block; snappy-java writes 32 KB


def blocks(file: BinaryIO) -> Iterator[bytes]:
    """Yields the content of each block. Raises ValueError."""
    file.read(16)
    while head := file.read(4):
        try:
            yield _block(file.read(min(int.from_bytes(head), LONGEST)))
        except IndexError:
            raise ValueError("a compressed block is cut off") from None


def _block(data: bytes) -> bytes:
    at = size = 0
    while at == 0 or (data[at - 1] & 128 and at < 5):
        size |= (data[at] & 127) << 7 * at
        at += 1
    out = bytearray()
    while at < len(data):
        kind, length = data[at] & 3, (data[at] >> 2) + 1
        width = max(0, length - 60) if kind == 0 else 1 << (kind - 1)
        number = int.from_bytes(data[at + 1 : at + 1 + width], "little")
        if kind == 1:
            length, number = (data[at] >> 2 & 7) + 4, number | data[at] >> 5 << 8
        at += 1 + width
        if kind == 0:
            length = number + 1 if width else length
            out += data[at : at + length]
            at += length
        elif not 0 < number <= len(out):
            raise ValueError("a compressed block is damaged")
        elif length < number:
            out += out[-number : length - number]
        else:
            out += (out[-number:] * (length // number + 1))[:length]
    if len(out) != size:
        raise ValueError("a compressed block is damaged")
    return bytes(out)
