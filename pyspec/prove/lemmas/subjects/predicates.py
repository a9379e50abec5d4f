"""The conditions that a specification states itself: its hints, functions, and guards that count or compute."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Literal, NamedTuple

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.binders import renew_binders
from pyspec.lang.core.typeops import BOOL, value_type
from pyspec.lang.core.walk import bodies, expressions
from pyspec.prove.conditions.free import changed
from pyspec.prove.conditions.obligations import Obligations
from pyspec.prove.lemmas import mined
from pyspec.prove.lemmas.derived import formulas as f
from pyspec.prove.lemmas.naming import name_variables
from pyspec.prove.lemmas.vocabulary import domain, op

MOST_PARAMETERS = 3


#: Where in a lemma an atom may stand.
LemmaSide = Literal["premise", "conclusion", "any"]


class StatedCondition(NamedTuple):
    """A condition as a function. One about a quorum is hard to prove things from, so a lemma has at most one."""

    function: core.Function
    side: LemmaSide
    is_of_quorum: bool


def list_predicates(spec: core.Spec) -> list[StatedCondition]:
    """The conditions that can be encoded."""
    actions = tuple(_split_parameters(action) for action in spec.actions if action.kind != "fault")
    plain = replace(spec, actions=changed(actions, _count_nodes), functions=changed(spec.functions, _count_nodes))
    happened, possible = mined.quorums(plain)
    sides: dict[mined.Predicate, LemmaSide] = dict.fromkeys(possible, "premise")
    sides |= dict.fromkeys(_hide_rounds(happened), "conclusion")
    sides |= dict.fromkeys(happened, "any")
    conditions = {}
    claims = []
    for at, stated in enumerate(
        dict.fromkeys((*_list_conditions(spec), *sides, *mined.guards(plain), *mined.sums(plain)))
    ):
        name = f"predicate_{at}_of_a_lemma"
        function = core.Function(name, tuple((param.name, param.type) for param in stated.params), BOOL, stated.body)
        conditions[name] = StatedCondition(function, sides.get(stated, "any"), stated in sides)
        closed = f.quantify((core.Gen(param.name, domain(param.type)) for param in stated.params), stated.body)
        claims.append(core.Property("lemma", name, name_variables(spec, closed)))
    unsupported = Obligations(replace(spec, properties=tuple(claims))).leave_out_unsupported()
    return [condition for name, condition in conditions.items() if name not in unsupported]


def _list_conditions(spec: core.Spec) -> Iterator[mined.Predicate]:
    for prop in spec.properties:
        if prop.kind == "hint":
            yield mined.Predicate(tuple(core.Local(of, name) for name, of in prop.params), prop.body)
    for function in spec.functions:
        if function.result == BOOL and len(function.params) <= MOST_PARAMETERS and not function.taken:
            params = tuple(core.Local(of, f"parameter {at}") for at, (_, of) in enumerate(function.params))
            call = core.Call(BOOL, function.name, params)
            yield mined.Predicate(params, call)
            for param in params:
                for decl in spec.consts:
                    if decl.quorum is not None and decl.type == ty.Set(param.type):
                        some = core.Quant(BOOL, "exists", param.name, core.Const(decl.type, decl.name), call)
                        yield mined.Predicate(tuple(other for other in params if other != param), some)
    operators = (part for body in bodies(spec) for part in expressions(body) if isinstance(part, core.Op))
    stepped = {part.type for part in operators if part.op in ("succ", "pred")}
    yield from (_make_between(spec.types[name]) for name in spec.sorts if spec.types[name] in stepped)


def _hide_rounds(happened: list[mined.Predicate]) -> Iterator[mined.Predicate]:
    """That a quorum did something in some round: a decision outlives the round in which it was reached."""
    for params, body in happened:
        for param in params if len(params) > 1 else ():
            if isinstance(param.type, ty.Range) or (isinstance(param.type, ty.Sort) and param.type.ordered):
                once = renew_binders(core.Quant(BOOL, "exists", param.name, domain(param.type), body))
                yield mined.Predicate(tuple(other for other in params if other != param), once)


def _make_between(sort: ty.Type) -> mined.Predicate:
    """That the way around a ring from the first element to the third passes the second."""
    start, middle, end = (core.Local(sort, f"parameter {at}") for at in range(3))
    sides = (op("lt", start, middle), op("lt", middle, end))
    return mined.Predicate(
        (start, middle, end), op("or", op("and", *sides), op("and", op("le", end, start), op("or", *sides)))
    )


def _split_parameters(action: core.Action) -> core.Action:
    """The action with a variable for each field of a record parameter, and only the user's guards."""
    action = replace(
        action, body=tuple(stmt for stmt in action.body if not (isinstance(stmt, core.When) and stmt.purpose))
    )
    rows: dict[str, core.Expr] = {}
    for param in action.params:
        if isinstance(param.type, ty.Record) and isinstance(param.domain, core.Domain):
            fields = (core.Local(value_type(of), f"{name} of {param.name}") for name, of in param.type.fields)
            rows[param.name] = core.RecordExpr(param.type, tuple(fields))
    return replace(action, body=changed(action.body, lambda part: f.bind(part, rows))) if rows else action


def _count_nodes(part: core.Expr) -> core.Expr | None:
    """Restates the senders of some messages as the nodes that have sent one."""
    match part:
        case core.SetComp(gens=(gen,), body=core.Field(type=ty.Sort() as sort) as sender):
            node = core.Local(sort, "a sender")
            is_own = f.connect("and", (op("eq", sender, node), part.cond or f.TRUE))
            has_sent = core.Quant(BOOL, "exists", gen.var, gen.domain, is_own)
            return core.SetComp(part.type, (core.Gen(node.name, domain(sort)),), has_sent, node)
    return None
