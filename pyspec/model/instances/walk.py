"""Generic traversal of core nodes."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from pyspec.lang import core
from pyspec.lang.core import types as ty

PARTS = (core.Expr, core.Stmt, core.Gen, core.IndexStep, core.FieldStep, core.Param)


def parts(node: object) -> list[object]:
    """The expressions, statements and helper nodes directly below a node; types are not entered."""
    kind: Any = type(node)
    found: list[object] = []
    for name in _fields(kind):
        value = getattr(node, name)
        if isinstance(value, tuple):
            _flatten(value, found)
        elif isinstance(value, PARTS):
            found.append(value)
    return found


def _flatten(values: tuple[object, ...], found: list[object]) -> None:
    for value in values:
        if isinstance(value, PARTS):
            found.append(value)
        elif isinstance(value, tuple):
            _flatten(value, found)


@functools.cache
def _fields(kind: type[Any]) -> tuple[str, ...]:
    return tuple(
        f.name for f in dataclasses.fields(kind) if f.name not in ("span", "type", "written") and f.type != "str"
    )


def nodes(node: object) -> Iterator[object]:
    """Yield a node and all its descendants, in pre-order."""
    todo = [node]
    while todo:
        node = todo.pop()
        yield node
        todo += parts(node)[::-1]


def expressions(node: object) -> Iterator[core.Expr]:
    """Every expression at or below a node."""
    return (found for found in nodes(node) if isinstance(found, core.Expr))


def bodies(spec: core.Spec) -> Iterator[object]:
    """Everything in a specification that is evaluated in states: variables' initial values, functions, actions,
    properties."""
    yield from spec.vars
    yield from spec.init_where
    yield from spec.functions
    yield from spec.actions
    yield from spec.properties


def sorts_in(of: ty.Type) -> set[str]:
    """The sorts whose elements may occur in a value of a type."""
    found = {of.name} if isinstance(of, ty.Sort) else set()
    for part in type_parts(of):
        found |= sorts_in(part)
    return found


def type_parts(of: ty.Type) -> tuple[ty.Type, ...]:
    """The types that a type is made of."""
    if isinstance(of, ty.Record):
        return tuple(kind for _, kind in of.fields)
    if isinstance(of, ty.Union):
        return of.cases
    if isinstance(of, ty.Tuple):
        return of.items
    if isinstance(of, ty.Map):
        return (of.key, of.value)
    return (of.item,) if isinstance(of, ty.Option | ty.Set | ty.Bag | ty.Seq) else ()


def named_types(spec: core.Spec) -> list[ty.Type]:
    """The enums, sorts, records and unions of a specification: declared, or made for its variables (fifo channels)."""
    found = {
        kind.name: kind for kind in spec.types.values() if isinstance(kind, ty.Enum | ty.Sort | ty.Record | ty.Union)
    }
    todo: list[ty.Type] = [var.type for var in spec.vars]
    while todo:
        kind = todo.pop(0)
        if isinstance(kind, ty.Record | ty.Union):
            found.setdefault(kind.name, kind)
        if not isinstance(kind, ty.Union):
            todo += type_parts(kind)
    return list(found.values())


def rewritten(expr: core.Expr, change: Callable[[core.Expr], core.Expr | None]) -> core.Expr:
    """Rewrite an expression top-down. `change` returns a replacement for a subexpression, or None to descend."""
    found = change(expr)
    if found is not None:
        return found
    changes: dict[str, Any] = {}
    for name in expr.__dataclass_fields__:
        value = getattr(expr, name)
        fresh = _inside(value, change)
        if fresh is not value:
            changes[name] = fresh
    return dataclasses.replace(expr, **changes) if changes else expr


def _inside(value: Any, change: Callable[[core.Expr], core.Expr | None]) -> Any:
    if isinstance(value, core.Expr):
        return rewritten(value, change)
    if isinstance(value, core.Gen):
        return dataclasses.replace(value, domain=rewritten(value.domain, change))
    if isinstance(value, tuple) and value:
        fresh = tuple(_inside(item, change) for item in value)
        return fresh if any(a is not b for a, b in zip(fresh, value, strict=True)) else value
    return value


def reads(node: object) -> set[str]:
    """The state variables read at or below a node (functions it calls are not entered)."""
    return {found.name for found in expressions(node) if isinstance(found, core.StateVar)}


def locals_in(node: object) -> set[str]:
    """The local names used at or below a node."""
    return {found.name for found in expressions(node) if isinstance(found, core.Local)}


def assigned(block: Iterable[object]) -> set[str]:
    """The variables that statements may write."""
    found: set[str] = set()
    for one in block:
        if isinstance(one, core.Stmt):
            found |= {one.var} if isinstance(one, core.Assign) else assigned(parts(one))
    return found
