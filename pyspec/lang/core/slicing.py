"""Slicing: removes the ghost variables and functions that a protocol's steps do not need."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable, Sequence, Set

from pyspec.lang import core as c
from pyspec.lang.core.ghosts import walk


@dataclasses.dataclass(frozen=True)
class Slice:
    """The variables, actions and functions of a sliced protocol."""

    vars: tuple[c.Var, ...]
    actions: tuple[c.Action, ...]
    functions: tuple[c.Function, ...]


def sliced(whole: Slice, needed: Sequence[c.Expr], ghosts: Set[str]) -> Slice:
    """The protocol without these ghosts, except those that a `needed` expression or any remaining statement reads."""
    while True:
        actions = tuple(dataclasses.replace(a, body=_without(a.body, ghosts)) for a in whole.actions)
        kept = tuple(var for var in whole.vars if var.name not in ghosts)
        roots = (*needed, *kept, *(a.body for a in actions), *(p.domain for a in actions for p in a.params))
        read, called = _used(roots, whole.functions)
        if not read & ghosts:
            return Slice(kept, actions, tuple(f for f in whole.functions if f.name in called))
        ghosts = ghosts - read


def _used(roots: Iterable[object], functions: Sequence[c.Function]) -> tuple[set[str], set[str]]:
    """The variables that are read and the functions that are called, directly or not."""
    bodies = {function.name: function.body for function in functions}
    left = [*roots, *(c.Call(f.result, f.name, ()) for f in functions if f.in_constants)]
    read: set[str] = set()
    called: set[str] = set()
    while left:
        for node in walk(left.pop()):
            if isinstance(node, c.StateVar):
                read.add(node.name)
            elif isinstance(node, c.Call) and node.name in bodies and node.name not in called:
                called.add(node.name)
                left.append(bodies[node.name])
    return read, called


def _without(block: c.Block, gone: Set[str]) -> c.Block:
    """The statements without assignments to these variables."""
    found: list[c.Stmt] = []
    for statement in block:
        if isinstance(statement, c.Assign) and statement.var in gone:
            continue
        if isinstance(statement, c.If):
            then, other = _without(statement.then, gone), _without(statement.other, gone)
            if not then and not other:
                continue
            statement = dataclasses.replace(statement, then=then, other=other)
        elif isinstance(statement, c.Either):
            statement = dataclasses.replace(statement, branches=tuple(_without(b, gone) for b in statement.branches))
        elif isinstance(statement, c.For):
            statement = dataclasses.replace(statement, body=_without(statement.body, gone))
        found.append(statement)
    return tuple(found)
