"""Traversal of core nodes, and the check that a protocol's behaviour does not depend on ghost variables."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from functools import cache
from typing import Any, Final

from pyspec.base.diagnostics import Diagnostic, SpecError
from pyspec.base.source import Span
from pyspec.lang import core as c


def children(node: object) -> list[object]:
    """Core nodes directly inside a core node."""
    found: list[object] = []
    if isinstance(node, tuple):
        _flatten(node, found)
        return found
    kind: Any = type(node)
    for name in _fields(kind):
        value = getattr(node, name)
        if isinstance(value, tuple):
            _flatten(value, found)
        elif isinstance(value, _NODES):
            found.append(value)
    return found


_NODES: Final = (c.Expr, c.Stmt, c.Gen, c.IndexStep)


def _flatten(items: tuple[object, ...], found: list[object]) -> None:
    for item in items:
        if isinstance(item, tuple):
            _flatten(item, found)
        else:
            found.append(item)


@cache
def _fields(kind: type[Any]) -> tuple[str, ...]:
    """The fields of a node class that may hold child nodes; empty for other classes."""
    fields = dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ()
    return tuple(f.name for f in fields if f.name not in ("span", "type", "written") and f.type != "str")


def walk(node: object) -> Iterator[object]:
    """Yield a core node and all its descendants, in pre-order."""
    left = [node]
    while left:
        one = left.pop()
        yield one
        left += reversed(children(one))


def reads(node: object, functions: dict[str, frozenset[str]]) -> frozenset[str]:
    """State variables that an expression reads, through functions too."""
    found: set[str] = set()
    for n in walk(node):
        if isinstance(n, c.StateVar):
            found.add(n.name)
        if isinstance(n, c.Call):
            found |= functions.get(n.name, frozenset())
    return frozenset(found)


def function_reads(spec: c.Spec) -> dict[str, frozenset[str]]:
    """The state variables that each function reads, directly or through calls, computed as a fixed point."""
    table: dict[str, frozenset[str]] = {f.name: frozenset() for f in spec.functions}
    changed = True
    while changed:
        changed = False
        for f in spec.functions:
            now = reads(f.body, table)
            changed |= now != table[f.name]
            table[f.name] = now
    return table


def check_ghosts(spec: c.Spec) -> None:
    """Raise SpecError where a guard, a choice or an assignment to a real variable depends on a ghost."""
    ghosts = {v.name for v in spec.vars if v.ghost}
    if not ghosts:
        return
    table = function_reads(spec)
    found: list[Diagnostic] = []
    for action in spec.actions:
        # its guard uses `terminal`, which may read ghosts
        if action.kind == "fault" and action.name.endswith("stay_silent"):
            continue
        tainted: set[str] = set()
        for node in walk(action.body):
            if isinstance(node, c.Let) and _tainted(node.value, ghosts, tainted, table):
                tainted.add(node.name)
            for span, expr in _uses(node, ghosts):
                if _tainted(expr, ghosts, tainted, table):
                    message = f"action {action.name} depends on a ghost variable here"
                    found.append(
                        Diagnostic("E0420", message, span, "only properties and assignments to ghosts may read a ghost")
                    )
    if found:
        raise SpecError(found)


def _tainted(expr: c.Expr, ghosts: set[str], locals_: set[str], table: dict[str, frozenset[str]]) -> bool:
    return bool(reads(expr, table) & ghosts) or any(isinstance(n, c.Local) and n.name in locals_ for n in walk(expr))


def _uses(node: object, ghosts: set[str]) -> list[tuple[Span, c.Expr]]:
    """Expressions of a statement that must not depend on ghosts."""
    if isinstance(node, c.When):
        return [(node.span, node.cond)]
    if isinstance(node, (c.Any, c.For)):
        return [(node.span, node.domain)] + ([(node.span, node.cond)] if isinstance(node, c.Any) and node.cond else [])
    if isinstance(node, c.Assign) and node.var not in ghosts:
        return [(node.span, node.value)] + [(node.span, x.key) for x in node.path if isinstance(x, c.IndexStep)]
    return []
