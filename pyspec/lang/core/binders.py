"""Renames the binders of an action that hide others, so that a name means one thing throughout its scope.

Typing refuses a name that hides one of the user's. But the locals of an inlined procedure or of a constant branch stay
in scope for the rest of the block, and a handler has parameters that nobody wrote. The innermost binder is always the
one that is meant. Analyses and code generators keep one entry for each name, and would mix the two up.
"""

from __future__ import annotations

import itertools
from collections.abc import Container, Mapping
from dataclasses import fields, replace
from typing import Any

from pyspec.lang import core
from pyspec.lang.core.walk import PARTS, descendants

#: For each construct that binds names: the fields that have them, and the fields in which they are visible.
BINDERS: dict[type, tuple[tuple[str, ...], tuple[str, ...]]] = {
    core.LetExpr: (("name",), ("body",)),
    core.Quant: (("var",), ("body",)),
    core.MapComp: (("var",), ("body",)),
    core.Choose: (("var",), ("cond",)),
    core.Fold: (("acc", "var"), ("body",)),
    core.For: (("var",), ("body",)),
    core.Any: (("var",), ("cond",)),
    core.Let: (("name",), ()),
    core.Gen: (("var",), ()),
    core.Param: (("name",), ()),
}
#: The constructs whose name is also visible in what follows them in a tuple.
DECLARATIONS = (core.Any, core.Let, core.Gen, core.Param)
#: The new name of each name in scope.
_Scope = Mapping[str, str]


def list_bound(node: object) -> tuple[str, ...]:
    """The names that a node itself binds."""
    holders, _ = BINDERS.get(type(node), ((), ()))
    return tuple(getattr(node, holder) for holder in holders)


def name_apart(name: str, taken: Container[str]) -> str:
    """The first of `name`, `name_2`, `name_3`, ... that is not taken."""
    numbered = (f"{name}_{number}" for number in itertools.count(2))
    return next(candidate for candidate in itertools.chain([name], numbered) if candidate not in taken)


def rename_hiding(action: core.Action) -> core.Action:
    """The action in whose body no binder hides another one, or a parameter."""
    bound = [name for node in descendants(action) for name in list_bound(node)]
    if len(set(bound)) == len(bound):
        return action
    scope = {param.name: param.name for param in action.params}
    return replace(action, body=_BinderRenamer(set(bound)).rename(action.body, scope)[0])


class _BinderRenamer:
    def __init__(self, taken: set[str]) -> None:
        self._taken = taken

    def rename(self, node: Any, scope: _Scope) -> tuple[Any, _Scope]:
        """The node with new names, and the scope of what follows it."""
        if isinstance(node, core.Local):
            return replace(node, name=scope.get(node.name, node.name)), scope
        if type(node) is tuple:
            parts = []
            for part in node:
                renamed, after = self.rename(part, scope)
                parts.append(renamed)
                if isinstance(part, DECLARATIONS):
                    scope = after
            return tuple(parts), scope
        if isinstance(node, core.Lit) or not isinstance(node, PARTS):
            return node, scope
        holders, visible = BINDERS.get(type(node), ((), ()))
        inner = {**scope, **{name: self._choose_name(name, node, scope) for name in list_bound(node)}}
        changes: dict[str, Any] = {holder: inner[getattr(node, holder)] for holder in holders}
        if isinstance(node, core.Any) and inner[node.var] != node.var:
            changes["hides"] = node.hides or node.var
        for name in (field.name for field in fields(node) if field.name not in changes):
            changes[name], after = self.rename(getattr(node, name), inner if name in visible else scope)
            if name in ("gens", "gen"):  # they are declared before the condition and the body, which see them
                scope = after
        return replace(node, **changes), inner

    def _choose_name(self, name: str, binder: object, scope: _Scope) -> str:
        if name not in scope or name == "_":
            return name
        # `on M from sender` names a parameter of that very name. Both have one value, so nothing can be mixed up.
        is_copy = isinstance(binder, core.Let) and binder.value == core.Local(binder.value.type, name)
        if is_copy:
            return scope[name]
        fresh = name_apart(name, self._taken)
        self._taken.add(fresh)
        return fresh
