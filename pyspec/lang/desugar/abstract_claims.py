"""Lists the claims that a refinement inherits from its abstract protocol, for `departures.py`.

These are the safety claims. Liveness, goals and freedom from deadlock carry over to no refinement.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from pyspec.lang import core as c
from pyspec.lang.core import types as t
from pyspec.lang.core.substitute import Unfolder
from pyspec.lang.core.typeops import BOOL, INT
from pyspec.lang.core.walk import descendants, descendants_through_calls, parameter_bounds
from pyspec.lang.desugar.completes import FALSE, TRUE, Completion
from pyspec.lang.desugar.lower import Lowered, op
from pyspec.lang.modules.refined import INHERITED, Abstract

#: Whether an assertion has failed in this run of an action. No user can write the name.
_FAILED = c.StateVar(BOOL, "assertion..failed")


def assemble_abstract(abstract: Abstract, below: Lowered, whole: c.Spec) -> c.Spec:
    """The abstract protocol alone. `whole` also describes the roles and messages of the protocol that refines it."""
    claims = tuple(_list_inherited(abstract, below))  # first, since it adds functions
    variables = {var.name for var in whole.vars}
    known = {decl.name for decl in whole.consts}
    consts = []
    for decl in whole.consts:
        shared = decl.name.replace(f"budget.{abstract.alias}.", "budget.", 1)
        if decl.is_budget and shared != decl.name and shared in known:
            decl = replace(decl, default=c.Const(INT, shared))
        consts.append(decl)
    # It has only the crashes that may match a step of the refinement, so a proof must cover them all.
    faults = c.Model(abstract.alias, (c.Setting("budget", "crashes", c.Lit(INT, 0)),))
    return c.Spec(
        name=abstract.alias,
        doc=None,
        sorts=whole.sorts,
        types=whole.types,
        consts=tuple(consts),
        vars=whole.vars,
        init_where=whole.init_where,
        functions=tuple(below.functions),
        actions=whole.actions,
        properties=claims,
        flaws=(),
        models=(),
        roles=tuple(role for role in whole.roles if role.name.startswith(f"{abstract.alias}.")),
        messages=tuple(message for message in whole.messages if message.var in variables),
        refines=whole.refines,
        imported_models=(faults,),
    )


def _list_inherited(abstract: Abstract, below: Lowered) -> Iterator[c.Property]:
    """Yields the safety claims, with an invariant for the assertions of each action."""
    functions = {function.name: function for function in below.functions}
    for prop in below.properties:
        if prop.kind == "law":
            parts = descendants_through_calls((prop, parameter_bounds(prop)), functions)
            if not any(isinstance(part, c.Const) for part in parts):
                continue  # other values change nothing about it
        if prop.kind in (*INHERITED, "refines"):
            yield prop
    types = {var.name: var.type for var in below.vars} | {_FAILED.name: BOOL}
    completion = Completion(Unfolder(below.functions), types)
    for action in below.actions:
        if _has_assertion(action.body):
            run = (c.Assign(_FAILED.name, (), FALSE), *_record_failure(action.body), c.When(_FAILED))
            body: c.Expr = op("not", BOOL, action.span, completion.completes(run))
            for param in reversed(action.params):
                body = c.Quant(BOOL, "all", param.name, param.domain, body, span=action.span)
            name = f"{abstract.alias}.{abstract.own_name(action.name)}.assert"
            yield c.Property("invariant", name, body, span=action.span)


def _has_assertion(block: c.Block) -> bool:
    return any(isinstance(node, c.Assert) for node in descendants(block))


def _only_asserts(loop: c.For) -> bool:
    has_effect = any(isinstance(node, c.Assign | c.When | c.Any) for node in descendants(loop.body))
    return isinstance(loop.domain.type, t.Set) and not has_effect


def _record_failure(block: c.Block) -> c.Block:
    """The block in which a failed assertion sets `_FAILED` and skips the rest, so that no later guard hides it."""
    for at, statement in enumerate(block):
        if not _has_assertion((statement,)):
            continue
        match statement:
            case c.Assert():
                statement = c.If(statement.cond, (), (c.Assign(_FAILED.name, (), TRUE),), span=statement.span)
            case c.If(then=then, other=other):
                statement = replace(statement, then=_record_failure(then), other=_record_failure(other))
            case c.Either():
                statement = replace(statement, branches=tuple(map(_record_failure, statement.branches)))
            case c.For(var=var, domain=domain, body=body) if _only_asserts(statement):
                # Any one iteration shows a failure. Unlike a fold, this form keeps symmetry and has a proof.
                statement = c.Either(((), (c.Any(var, domain, None), *_record_failure(body))), span=statement.span)
            case _:
                assert isinstance(statement, c.For)
                statement = replace(statement, body=(c.If(_FAILED, (), _record_failure(statement.body)),))
        return (*block[:at], statement, c.If(_FAILED, (), _record_failure(block[at + 1 :])))
    return block
