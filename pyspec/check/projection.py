"""Finds the variables that two versions of a specification share, and makes their values comparable."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.model.data.domains import describe
from pyspec.model.data.state import State
from pyspec.model.data.values import Atom, Bag, Map, Rec, Value
from pyspec.model.instances.instance import Instance


class Projection:
    """Projects the states of both versions onto the variables `shared`. `left_out` has the reason for each other."""

    def __init__(self, old: Instance, new: Instance) -> None:
        before, after = ({var.name: var for var in one.spec.vars} for one in (old, new))
        reasons = {name: _why_left_out(before.get(name), after.get(name)) for name in after | before}
        self.shared = tuple(name for name, reason in reasons.items() if reason is None)
        self.left_out = {name: reason for name, reason in reasons.items() if reason is not None}
        self._numbers: dict[Hashable, int] = {}
        self._known: dict[str, dict[Value, int]] = {name: {} for name in self.shared}

    def label(self, state: State) -> tuple[int, ...]:
        """A key that is equal for two states, of either version, exactly if they agree on the shared variables."""
        values = state.values()
        return tuple(self._number(name, values[name]) for name in self.shared)

    def _number(self, name: str, value: Value) -> int:
        known = self._known[name]
        if value not in known:
            known[value] = self._numbers.setdefault(_by_name(value), len(self._numbers))
        return known[value]


def _why_left_out(old: core.Var | None, new: core.Var | None) -> str | None:
    if old is None or new is None:
        return f"only in the {'new' if old is None else 'old'} version"
    if old.kind == "budget" and old.type != new.type:
        return "the budget changed"  # the initial states would differ, and hide what the budget allows
    if _comparable(old.type, new.type):
        return None
    before, after = describe(old.type), describe(new.type)
    return f"its type {after} is defined differently" if before == after else f"its type was {before} and is {after}"


def _comparable(old: ty.Type, new: ty.Type) -> bool:
    """Whether two types have the same structure. Ranges, capacities, members and cases may differ."""
    old, new = (one.item if isinstance(one, ty.Option) else one for one in (old, new))
    if isinstance(old, ty.Int | ty.Range):
        return isinstance(new, ty.Int | ty.Range)
    return type(old) is type(new) and _COMPARABLE[type(old)](old, new)


def _comparable_records(old: ty.Record, new: ty.Record) -> bool:
    before, after = dict(old.fields), dict(new.fields)
    same_names = old.name == new.name and before.keys() == after.keys()
    return same_names and all(_comparable(before[name], after[name]) for name in before)


def _comparable_unions(old: ty.Union, new: ty.Union) -> bool:
    pairs = [(before, after) for before in old.cases for after in new.cases if before.name == after.name]
    return (old.name == new.name or bool(pairs)) and all(_comparable_records(*pair) for pair in pairs)


_COMPARABLE: dict[type, Callable[[Any, Any], bool]] = {
    ty.Bool: lambda old, new: True,
    ty.Enum: lambda old, new: old.name == new.name or bool(set(old.members) & set(new.members)),
    ty.Sort: lambda old, new: old.name == new.name or bool(set(old.elements) & set(new.elements)),
    ty.Record: _comparable_records,
    ty.Union: _comparable_unions,
    ty.Tuple: lambda old, new: len(old.items) == len(new.items) and all(map(_comparable, old.items, new.items)),
    ty.Set: lambda old, new: _comparable(old.item, new.item),
    ty.Bag: lambda old, new: _comparable(old.item, new.item),
    ty.Seq: lambda old, new: _comparable(old.item, new.item),
    ty.Map: lambda old, new: _comparable(old.key, new.key) and _comparable(old.value, new.value),
}


def _by_name(value: Value) -> Hashable:
    """A value without the positions of members, cases and fields, which an edit of a declaration may shift."""
    convert = _BY_NAME.get(type(value))
    return value if convert is None else convert(value)


_BY_NAME: dict[type, Callable[[Any], Hashable]] = {
    Atom: lambda value: value.name,
    Rec: lambda value: (value._name, frozenset(zip(value._names, map(_by_name, value._values), strict=True))),
    tuple: lambda value: tuple(map(_by_name, value)),
    frozenset: lambda value: frozenset(map(_by_name, value)),
    Bag: lambda value: frozenset((_by_name(item), count) for item, count in value.counts()),
    Map: lambda value: frozenset((_by_name(key), _by_name(item)) for key, item in value.items()),
}
