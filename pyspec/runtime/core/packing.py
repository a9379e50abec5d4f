"""Plain data (ints, bytes, strings, tuples, None) to bytes and back: MessagePack, with tuples for sequences."""

from collections.abc import Callable
from typing import Any

import msgpack  # type: ignore[import-untyped]  # the library has no annotations

SMALL = 1 << 16
"""Bytes of a value whose buffer is kept."""


class Unreadable(Exception):
    """Bytes that are no packed value."""


def extension(code: int, data: bytes) -> Any:
    """A value of a type of our own, inside packed data."""
    return tuple.__new__(msgpack.ExtType, (code, data))  # the constructor checks, and takes longer than packing


def pack(value: Any, default: Callable[[Any], Any] | None = None) -> bytes:
    """The bytes of a value; `default` turns what is not plain data into an `extension`."""
    packed: bytes = msgpack.Packer(default=default).pack(value)
    return packed


def packer(default: Callable[[Any], Any]) -> Callable[[Any], bytes]:
    """`pack` for many small values, also from `default` and from several threads: it uses its buffers again."""
    idle: list[Any] = []

    def packed(value: Any) -> bytes:
        try:
            one = idle.pop()
        except IndexError:
            one = msgpack.Packer(default=default)
        data: bytes = one.pack(value)
        if len(data) < SMALL:
            idle.append(one)
        return data

    return packed


def no_extension(code: int, data: bytes) -> Any:
    """Plain data holds no values of our own types."""
    raise Unreadable(f"unexpected extension {code}")


def unpack(data: bytes, extend: Callable[[int, bytes], Any] = no_extension) -> Any:
    """The value of packed bytes, or Unreadable."""
    try:
        return msgpack.unpackb(data, use_list=False, ext_hook=extend, strict_map_key=False)
    except (ValueError, TypeError, msgpack.UnpackException, RecursionError) as problem:
        raise Unreadable(str(problem)) from problem
