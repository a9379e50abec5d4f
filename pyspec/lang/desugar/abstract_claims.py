"""Lists the claims that a refinement inherits from its abstract protocol, for `departures.py`.

It inherits whatever a finite run can refute: safety properties, the safety part of each temporal formula, impossible
scenarios, assertions, and that evaluation succeeds. What must happen, or can, carries over to no refinement.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace

from pyspec.base.diagnostics import SpecError
from pyspec.lang import core as c
from pyspec.lang import syntax as s
from pyspec.lang.core import types as t
from pyspec.lang.core.binders import spell_binders
from pyspec.lang.core.failures import error_kinds
from pyspec.lang.core.safety import is_fairness, safety_part
from pyspec.lang.core.substitute import Unfolder
from pyspec.lang.core.temporal import CHANGING, OR_STUTTER, is_temporal
from pyspec.lang.core.typeops import BOOL, INT, value_type
from pyspec.lang.core.walk import descendants, descendants_through_calls, is_lit, parameter_bounds, variables_written
from pyspec.lang.desugar.completes import FALSE, TRUE, Completion
from pyspec.lang.desugar.conformance import conj, inner_types
from pyspec.lang.desugar.lower import Lowered, op
from pyspec.lang.desugar.scenarios import lower_scenarios, take_conditions
from pyspec.lang.desugar.settings import settings_of
from pyspec.lang.desugar.temporal import build_formula, put_under
from pyspec.lang.modules.inherited import INHERITED
from pyspec.lang.modules.refined import Abstract
from pyspec.lang.typing.infer import boolean
from pyspec.lang.typing.written_types import constant_env

#: Whether an assertion has failed in this run of an action. No user can write the name.
_FAILED = c.StateVar(BOOL, "assertion..failed")


@dataclass(frozen=True)
class AbstractSpec(c.Spec):
    """An abstract protocol with the claims that a refinement inherits. All its scenarios are impossible."""

    #: The names of properties, each with a condition on constants under which it is known to be false.
    waivers: tuple[tuple[str, c.Expr], ...] = ()
    #: What the scenarios have in place of the elements that they name. They are impossible for all values of these.
    elements: tuple[c.ConstDecl, ...] = ()


def assemble_abstract(abstract: Abstract, below: Lowered, whole: c.Spec) -> c.Spec:
    """The abstract protocol alone. `whole` also describes the roles and messages of the protocol that refines it."""
    claims = tuple(_list_inherited(abstract, below))  # first, since it adds functions
    scenarios = _lower_scenarios(abstract, below)
    elements = {d.name for d in abstract.claims if isinstance(d, s.ConstDeclaration)}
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
    return AbstractSpec(
        name=abstract.alias,
        doc=None,
        sorts=whole.sorts,
        types=whole.types,
        consts=tuple(decl for decl in consts if decl.name not in elements),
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
        scenarios=scenarios,
        waivers=tuple(_type_waivers(abstract, below)),
        elements=tuple(decl for decl in consts if decl.name in elements),
    )


def keep_safety(below: Lowered) -> None:
    """Replaces each liveness property by its safety part: if possible as an invariant or a step property."""
    kept = []
    for prop in below.properties:
        if prop.kind not in c.LIVENESS:
            kept.append(prop)
            continue
        formula = safety_part(build_formula(prop))
        if is_lit(formula, True):
            continue
        for name, kind in reversed(prop.params):
            formula = c.Quant(BOOL, "all", name, c.Domain(t.Set(value_type(kind)), kind), formula, span=prop.span)
        # Fairness rules out no finite run.
        assumed = {name: f for name, f in below.assumptions.items() if name in prop.premises and not is_fairness(f)}
        parts = list(_split_formula(formula, is_positive=True, kind="initially"))
        kinds = {kind for kind, _ in parts}
        if assumed or len(kinds) != 1 or "temporal" in kinds:
            kept.append(put_under(c.Property("temporal", prop.name, formula, span=prop.span), assumed))
        else:
            kept.append(c.Property(kinds.pop(), prop.name, conj(part for _, part in parts), span=prop.span))
    below.properties[:] = kept


def _split_formula(formula: c.Expr, is_positive: bool, kind: str) -> Iterator[tuple[str, c.Expr]]:
    """Yields the kind and the body of each conjunct of a formula or its negation. The rest is "temporal"."""
    if not is_temporal(formula):
        if not is_lit(formula, is_positive):
            yield kind, formula if is_positive else op("not", BOOL, formula.span, formula)
        return
    match formula, is_positive:
        case c.Op(op="not", args=(inner,)), _:
            yield from _split_formula(inner, not is_positive, kind)
        case (c.Op(op="and", args=operands), True) | (c.Op(op="or", args=operands), False):
            for operand in operands:
                yield from _split_formula(operand, is_positive, kind)
        case (c.Op(op="always", args=(inner,)), True) | (c.Op(op="eventually", args=(inner,)), False):
            yield from _split_formula(inner, is_positive, "invariant")
        case c.Op(op=name, args=(inner,)), _ if name in (OR_STUTTER, CHANGING) and kind == "invariant":
            yield from _split_formula(inner, is_positive, "step")
        case (c.Quant(kind="all") as every, True) | (c.Quant(kind="exists") as every, False):
            for inner_kind, body in _split_formula(every.body, is_positive, kind):
                yield inner_kind, c.Quant(BOOL, "all", every.var, every.domain, body, span=every.span)
        case _:
            yield "temporal", formula


def claim_omitted_ghosts(abstract: c.Spec, refines: c.Refines) -> Iterator[c.Property]:
    """Yields a property that reads the omitted ghosts, if an update of one may fail.

    No mapping shows it, so the abstract protocol itself is searched or proved, and that evaluates the updates.
    """
    omitted = {var.name: var for var in abstract.vars if var.ghost and var.name not in dict(refines.mapping)}
    functions = {function.name: function for function in abstract.functions}
    updates: list[object] = [*omitted.values()]
    for node in descendants(abstract.actions):
        if isinstance(node, c.Assign) and node.var in omitted:
            updates.append(node)
        elif isinstance(node, c.If) and not omitted.keys().isdisjoint(variables_written((node,))):
            updates.append(node.cond)
    is_bounded = any(_has_bounds(var.type) for var in omitted.values())
    if is_bounded or any(map(_may_fail, descendants_through_calls(tuple(updates), functions))):
        values = (c.StateVar(value_type(var.type), var.name) for var in omitted.values())
        body = conj(op("eq", BOOL, refines.span, value, value) for value in values)
        yield c.Property("invariant", f"{refines.other}.ghost.updates", body, span=refines.span)


def _may_fail(node: object) -> bool:
    if isinstance(node, c.Assign):
        return any(isinstance(step, c.IndexStep) and not _is_listed(step.key.type) for step in node.path)
    if isinstance(node, c.RecordExpr | c.CaseExpr | c.With):
        return _has_bounds(node.type)
    if isinstance(node, c.Op) and node.op == "map.at":
        return not _is_listed(node.args[1].type)
    # These two are limits of the model, and no claims.
    return isinstance(node, c.Expr) and not {"overflow", "recursion"}.issuperset(error_kinds(node))


def _is_listed(key: t.Type) -> bool:
    return isinstance(key, t.Sort | t.Enum | t.Bool)


def _has_bounds(of: t.Type) -> bool:
    has_capacity = isinstance(of, t.Set | t.Bag | t.Seq) and of.capacity is not None
    return has_capacity or isinstance(of, t.Range) or any(map(_has_bounds, inner_types(of)))


def _lower_scenarios(abstract: Abstract, below: Lowered) -> tuple[c.Scenario, ...]:
    # Here it lacks the crashes that change nothing, and so their budget.
    settable = {name.removeprefix("budget.") for name in below.names.consts}
    stated = (d for d in abstract.claims if isinstance(d, s.ScenarioDecl))
    decls = [replace(d, settings=tuple(line for line in d.settings if line.name in settable)) for d in stated]
    scenarios = lower_scenarios(decls, below, take_conditions(below), ())
    below.raise_if_errors()
    return scenarios


def _type_waivers(abstract: Abstract, below: Lowered) -> Iterator[tuple[str, c.Expr]]:
    for waiver in abstract.waivers:
        with suppress(SpecError):  # then the claim is demanded
            tests = [boolean(test, constant_env(below.names, "a setting")) for test in waiver.tests]
            for budget in settings_of(waiver.budgets, below.names, {})[0]:
                assert budget.value is not None
                tests.append(op("ge", BOOL, budget.span, c.Const(INT, f"budget.{budget.name}"), budget.value))
            yield waiver.claim, spell_binders(conj(tests))


def _list_inherited(abstract: Abstract, below: Lowered) -> Iterator[c.Property]:
    """Yields the safety claims, with an invariant for the assertions of each action."""
    functions = {function.name: function for function in below.functions}
    stated = {d.name for d in abstract.claims if isinstance(d, s.LivenessDecl)}
    for prop in below.properties:
        if prop.kind == "law":
            parts = descendants_through_calls((prop, parameter_bounds(prop)), functions)
            if not any(isinstance(part, c.Const) for part in parts):
                continue  # other values change nothing about it
        if prop.kind in (*INHERITED, "refines") or (prop.kind in c.LIVENESS and prop.name in stated):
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
