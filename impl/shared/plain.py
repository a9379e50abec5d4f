"""Plain data, which a program may replicate: None, bool, int, float, str, bytes, lists and dicts, in MessagePack."""

import gc
import sys
from typing import Any

import msgspec

from pyspec.runtime.core.packing import packer

SCALARS = frozenset((type(None), bool, int, float, str, bytes))
CONTAINERS = frozenset((list, dict))
DEEPEST = 512
"""The deepest nesting. It leaves room on Python's stack for whoever unpacks the value."""
_pack = packer()

decode = msgspec.msgpack.decode


def encode(value: object) -> bytes:
    """Pack a value, with a tuple as a list and a subclass as its base. Raises TypeError unless that is plain data."""
    try:
        data = _pack(value)
        if type(value) not in SCALARS and not is_as_decoded([decode(data)]):
            raise TypeError("a key is a tuple, or the value is nested too deeply")
    except (TypeError, ValueError, OverflowError, RecursionError) as problem:
        plain = "None, bool, int of 64 bits, float, str, bytes, list and dict"
        raise TypeError(f"only {plain} can be replicated: {problem}") from None
    return data


def encode_in_place(box: list[Any]) -> bytes | None:
    """Pack the value in a list of one item, faster. Return None unless it is as `decode` would make it."""
    try:
        return msgspec.msgpack.encode(box[0]) if is_as_decoded(box) else None
    except ValueError, OverflowError:  # a lone surrogate, or a huge integer
        return None


def is_as_decoded(box: list[Any]) -> bool:
    """Whether the value in a list of one item has only the plain types, and nothing else refers to a part of it.

    After `state["a"] = state["b"] = []`, appending to one would change both, but not at a node that has unpacked the
    state. A list that a function has kept in a global variable could change without any call.
    """
    level = [box]
    for _ in range(DEEPEST):
        # In shares, so that a large container of scalars is not sifted for the sake of its neighbours.
        share = 1 + len(level) // 16
        level = [item for at in range(0, len(level), share) for item in _list_compound(level[at : at + share])]
        if not level:
            return True
        if not CONTAINERS.issuperset(map(type, level)):
            return False
        unshared: list[Any] = [[]]
        if max(map(sys.getrefcount, level)) > max(map(sys.getrefcount, unshared[:])):
            return False
    return False


def _list_compound(containers: list[Any]) -> list[Any]:
    """Return the keys and values that are no scalars. Seeing that there are none takes half as long as sifting."""
    items = gc.get_referents(*containers)
    return [] if set(map(type, items)) <= SCALARS else [item for item in items if type(item) not in SCALARS]
