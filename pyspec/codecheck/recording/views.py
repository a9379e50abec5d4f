"""Copies of what `view` returns, and how they change from step to step."""

from __future__ import annotations

import copy
from collections.abc import Iterable, Iterator, Mapping, Set
from enum import Enum
from typing import Any

from pyspec.base.diagnostics import error
from pyspec.base.source import Span

View = dict[str, Any]
ATOMS = frozenset({int, str, bool, float, bytes, type(None), type(...)})
SEQUENCES = (list, tuple)


def copied(value: Any, earlier: Any = None) -> Any:
    """Returns a deep copy made of lists, tuples, sets and dicts. Raises TypeError for an iterator.

    `earlier` is a copy of an earlier value. A list that has only grown since shares its items.
    """
    kind = type(value)
    if kind in ATOMS:
        return value
    if kind is dict:
        return {key: item if type(item) in ATOMS else copied(item) for key, item in value.items()}
    if kind is set:
        return set(value)
    if kind is list and type(earlier) is list and value[: len(earlier)] == earlier:
        return earlier + copied(value[len(earlier) :])
    if kind is list:
        return [item if type(item) in ATOMS else copied(item) for item in value]
    if isinstance(value, (Enum, int, str)):
        return value
    if isinstance(value, tuple):
        return tuple([item if type(item) in ATOMS else copied(item) for item in value])
    if isinstance(value, Mapping):
        return {key: copied(item) for key, item in value.items()}
    if isinstance(value, Set):
        return set(value)
    if isinstance(value, Iterator):
        raise TypeError(f"a {kind.__name__} can be read only once")
    if isinstance(value, Iterable):
        return [item if type(item) in ATOMS else copied(item) for item in value]
    if any("__eq__" in vars(base) for base in kind.__mro__[:-1]):
        return copy.deepcopy(value)
    names = [*getattr(value, "__dict__", ()), *getattr(kind, "__slots__", ())]
    return {name: copied(getattr(value, name, None)) for name in names}


def copy_changes(new: Mapping[str, Any], old: View, place: Span) -> View:
    """Returns a copy of the variables that differ from an earlier copy. Raises SpecError."""
    try:
        copies = {
            name: copied(value, old.get(name)) for name, value in new.items() if name not in old or old[name] != value
        }
    except (TypeError, RecursionError) as wrong:
        raise error("E0874", f"the view is not plain data: {wrong}", place) from None
    return {name: value for name, value in copies.items() if name not in old or old[name] != value}


def label(value: Any) -> Any:
    """Returns the value if it names a mode, such as "leader" or True; otherwise None."""
    kind = type(value)
    if kind is str:
        return value if value.isalpha() and len(value) > 1 else None
    return value if kind is bool else value.name if isinstance(value, Enum) else None


def direction(old: Any, new: Any) -> Any:
    """Returns how a variable changed, in one of a few words."""
    if (name := label(new)) is not None:
        return name
    if type(old) is int and type(new) is int:
        return "down" if new < old else "next" if new == old + 1 else "up"
    if isinstance(old, SEQUENCES) and isinstance(new, SEQUENCES):
        return "longer" if new[: len(old)] == old else "shorter" if len(new) < len(old) else "replaced"
    if isinstance(old, set) and isinstance(new, set):
        return "more" if new > old else "fewer"
    return "set" if new else "cleared"
