"""Makes the self-loops of a state machine observable.

Two states do not show whether a step assigned a node the value that it had, or left that node alone. So each possible
self-loop gets a probe: a copy of its action that completes only if it makes such an assignment. Probes add no states.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.typeops import BOOL
from pyspec.model.instances.evaluate import enum_value
from pyspec.model.instances.instance import Instance

Seen = tuple[str, str, str]  # before, after, action
Probes = dict[str, tuple[str, Seen]]  # the name of a probe -> its variable and self-loop

#: A variable that is true only within a probe. `when` is a reserved word, so no user has this name.
FLAG: Final = "when.looped"
OLD: Final = "when"  # the local name of the variable's value before the step


def with_probes(instance: Instance, wanted: dict[str, set[Seen]]) -> tuple[Instance, Probes]:
    """The instance with a probe for each self-loop among the wanted transitions of some variables."""
    loops = sorted((name, seen) for name, some in wanted.items() for seen in some if seen[0] and seen[0] == seen[1])
    probes = {f"{FLAG}{number}": loop for number, loop in enumerate(loops)}
    if not probes:
        return instance, {}
    actions = list(instance.spec.actions)
    for probe, (name, (member, _, action)) in probes.items():
        original, var = instance.action(action), instance.var(name)
        before = core.Let(OLD, core.StateVar(var.type, name))
        body = (before, *_flagged(original.body, var, member), core.When(core.StateVar(BOOL, FLAG)), _set(False))
        actions.append(replace(original, name=probe, body=body, fair=None))
    variables = (*instance.spec.vars, core.Var(FLAG, BOOL, core.Lit(BOOL, False)))
    return replace(instance, spec=replace(instance.spec, vars=variables, actions=tuple(actions))), probes


def _set(value: bool) -> core.Stmt:
    return core.Assign(FLAG, (), core.Lit(BOOL, value))


def _flagged(block: core.Block, var: core.Var, member: str) -> Iterator[core.Stmt]:
    """A block that also sets the flag where it assigns `member` to an entry that had this value before the step."""
    for statement in block:
        match statement:
            case core.Assign(var=name) if name == var.name:
                yield core.If(_stays(statement, var, member), (_set(True),), ())
            case core.If(then=then, other=other):
                then, other = (tuple(_flagged(branch, var, member)) for branch in (then, other))
                statement = replace(statement, then=then, other=other)
            case core.Either(branches=branches):
                statement = replace(statement, branches=tuple(tuple(_flagged(one, var, member)) for one in branches))
            case core.For(body=body):
                statement = replace(statement, body=tuple(_flagged(body, var, member)))
        yield statement


def _stays(assign: core.Assign, var: core.Var, member: str) -> core.Expr:
    """The condition that an assignment gives `member` to an entry that had it before the step."""
    old: core.Expr = core.Local(var.type, OLD)
    if not isinstance(var.type, ty.Map):
        return _both_are(old, assign.value, member)
    if assign.path and isinstance(assign.path[0], core.IndexStep):
        return _both_are(core.Op(var.type.value, "map.at", (old, assign.path[0].key)), assign.value, member)
    key = core.Local(var.type.key, "of")
    old, new = (core.Op(var.type.value, "map.at", (whole, key)) for whole in (old, assign.value))
    return core.Quant(BOOL, "exists", key.name, core.Domain(ty.Set(key.type), key.type), _both_are(old, new, member))


def _both_are(old: core.Expr, new: core.Expr, member: str) -> core.Expr:
    value = core.Lit(old.type, enum_value(old.type, member))
    return core.Op(BOOL, "and", tuple(core.Op(BOOL, "eq", (side, value)) for side in (old, new)))
