"""Desugars `taken(action)`: the step changes the state, and the action can make it.

Each form becomes a core function of the given arguments and of the next value of every variable. This is done last,
when the actions and variables are final; until then `taken` is an `Op` (`enabled.is_taken`).
"""

from __future__ import annotations

from dataclasses import fields, replace
from typing import Any

from pyspec.lang import core as c
from pyspec.lang.core.substitute import Unfolder
from pyspec.lang.core.typeops import BOOL, value_type
from pyspec.lang.desugar.completes import Completion
from pyspec.lang.desugar.enabled import is_taken, over_arguments
from pyspec.lang.desugar.lower import Lowered


def expand_taken(out: Lowered) -> None:
    """Replace each `taken` in the properties by a call, and add the functions."""
    forms = {name: sig for name, sig in out.names.functions.items() if name.startswith("taken ")}
    if not forms:
        return
    completion = Completion(Unfolder(out.functions), {v.name: v.type for v in out.vars})
    actions = {action.name: action for action in out.actions}
    for name, sig in forms.items():
        action = actions[sig.name]
        following = {v.name: c.Local(value_type(v.type), f"{v.name}..next", span=action.span) for v in out.vars}
        params, body = over_arguments(
            sig, action, out.names, lambda block, f=following, a=action: completion.yields(block, f, a.span)
        )
        params += tuple((one.name, one.type) for one in following.values())
        out.functions.append(c.Function(name, params, BOOL, body, f"Whether {sig.name} is taken.", span=action.span))
    out.properties[:] = [replace(p, body=_called(p.body, out), second=_called(p.second, out)) for p in out.properties]


def _called(node: Any, out: Lowered) -> Any:
    if isinstance(node, tuple):
        return tuple(_called(one, out) for one in node)
    if is_taken(node):
        variables = (c.StateVar(value_type(v.type), v.name, span=node.span) for v in out.vars)
        following = tuple(c.Prime(v.type, v, span=node.span) for v in variables)
        return c.Call(BOOL, node.op, node.args + following, span=node.span)
    if not isinstance(node, c.Expr | c.Gen):
        return node
    return replace(node, **{f.name: _called(getattr(node, f.name), out) for f in fields(node)})
