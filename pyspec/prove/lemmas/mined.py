"""Mines quantified predicates from the guards, invariants and relations of a specification that has no hints.

Lemmas often state that a guard was true (a quorum has voted), that it can still become true (a quorum has voted or may
vote), or where something came from (this response has a matching request).
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import NamedTuple

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.typeops import BOOL
from pyspec.model.instances.walk import expressions, locals_in, nodes, parts, reads, rewritten, sorts_in

#: The maximum numbers of parameters and of quantifiers in a mined predicate.
MOST_PARAMETERS, MOST_QUANTIFIERS = 4, 3


class Predicate(NamedTuple):
    """A condition on its parameters. Names are normalized, so equivalent predicates compare equal."""

    params: tuple[core.Local, ...]
    body: core.Expr

    def of(self, args: Mapping[core.Local, core.Expr]) -> core.Expr:
        """The body with arguments substituted for some parameters."""
        return _put(self.body, {param.name: value for param, value in args.items()})


def guards(spec: core.Spec) -> list[Predicate]:
    """The quantified parts of guards and invariants, and for quorum conditions the weaker "can still hold" form."""
    found = [one for action in spec.actions for one in _of_action(action)]
    found += [one.body for one in claimed(spec)]
    return normalized([*found, *(weaker for one in found for weaker in _possible(spec, one))])


def claimed(spec: core.Spec) -> list[Predicate]:
    """The existential parts of the invariants and lemmas."""
    parts = (one for prop in spec.properties if prop.kind in ("invariant", "lemma") for one in expressions(prop.body))
    return normalized([one for one in parts if isinstance(one, core.Quant) and one.kind == "exists"])


def quorums(spec: core.Spec) -> list[Predicate]:
    """The guards that all members of a quorum did something, and that this can still happen.

    A quorum is a set that an action chooses, or an element of a sort that a constant relates to its members. In the
    second case the predicates are about some quorum, and about a given one if the state or other constants mention it.
    """
    found: list[core.Expr] = []
    for action in spec.actions:
        chosen = [one for one in _of_action(action) if _is_of_sets(one)]
        found += [*chosen, *(weaker for one in chosen for weaker in _possible(spec, one, _can_expire))]
        for cond in (one for whole in _conditions(action) for one in _outermost(whole)):
            found += _of_quorum_sort(spec, cond)
    return normalized(found, quantifiers=MOST_QUANTIFIERS + 1)


def _is_of_sets(cond: core.Expr) -> bool:
    return not isinstance(cond, core.Quant) or isinstance(getattr(cond.domain.type, "item", None), ty.Set)


def _of_quorum_sort(spec: core.Spec, cond: core.Expr) -> Iterator[core.Expr]:
    while isinstance(cond, core.Quant) and cond.kind == "exists":
        cond = cond.body
    match cond:
        case core.Quant(kind="all", body=core.Op(op="implies", args=(core.Op(op="set.in") as member, done))):
            apart = [one for one in _free(member) if one not in _free(done) and one.name != cond.var]
        case _:
            return
    if not reads(member):
        for quorum in apart:
            some = _exists((quorum,), cond)
            assert isinstance(some, core.Quant)
            closed = [some, *_possible(spec, some, _can_expire)]
            yield from closed
            types = [*(var.type for var in spec.vars), *(decl.type for decl in spec.consts)]
            if sum(sorts_in(quorum.type) <= sorts_in(of) for of in types) > 1:
                yield from (one.body for one in closed if isinstance(one, core.Quant))
                yield from _restricted(spec, quorum, member, some)
        if not apart:
            yield cond


def _restricted(spec: core.Spec, quorum: core.Local, member: core.Op, some: core.Quant) -> Iterator[core.Expr]:
    """Restricts `exists quorum` by each other relation about quorums, such as "is a quorum of this configuration"."""
    for other in _relations(spec):
        if isinstance(other.body, core.Op) and other.body.args[1] != member.args[1]:
            for param in (param for param in other.params if param.type == quorum.type):
                yield replace(some, body=core.Op(BOOL, "and", (other.of({param: quorum}), some.body)))


def landmarks(spec: core.Spec) -> list[Predicate]:
    """The guard atoms that mention a constant element, such as "the origin of the ring is between two nodes"."""
    conditions = (one for action in spec.actions for cond in _conditions(action) for one in expressions(cond))
    atoms = (one for one in conditions if isinstance(one, core.Call) or getattr(one, "op", "") == "set.in")
    return normalized([one for one in atoms if one.type == BOOL and any(map(_is_landmark, expressions(one)))])


def _is_landmark(expr: core.Expr) -> bool:
    return isinstance(expr, core.Const) and isinstance(expr.type, ty.Sort)


def projections(spec: core.Spec) -> list[Predicate]:
    """The predicates that a relation has a row with given values in some columns."""
    return normalized([
        _exists(hidden, one.body)
        for one in _relations(spec)
        for count in range(1, len(one.params))
        for hidden in itertools.combinations(one.params, count)
    ])  # fmt: skip


def pending(spec: core.Spec) -> list[Predicate]:
    """Predicates such as "a message has not been received yet".

    For an action that takes a row of a wide relation unless another relation has it, each predicate says that such a
    row exists with given values in two columns, in that relation or another of its type.
    """
    found = []
    for action in spec.actions:
        conditions = list(_conditions(action))
        for there, absent in itertools.permutations(conditions, 2):
            match there, absent:
                case core.Op(op="set.in", args=(taken, pool)), core.Op(op="not", args=(core.Op(op="set.in"),)):
                    columns = _free(taken)
                case _:
                    continue
            if len(columns) >= MOST_PARAMETERS and locals_in(absent) < locals_in(taken):
                for var in (core.StateVar(v.type, v.name) for v in spec.vars if v.type == pool.type):
                    both = core.Op(BOOL, "and", (core.Op(BOOL, "set.in", (taken, var)), absent))
                    found += [_exists(hidden, both) for hidden in itertools.combinations(columns, len(columns) - 2)]
    return normalized(found)


def joins(spec: core.Spec) -> list[Predicate]:
    """The predicates that two relations share a value in one column."""
    found = []
    for one, other in itertools.combinations(_relations(spec), 2):
        apart = {param: replace(param, name=f"other {param.name}") for param in other.params}
        for mine, theirs in itertools.product(one.params, other.params):
            if mine.type == theirs.type and len(one.params) + len(other.params) <= 5:
                found.append(_exists((mine,), core.Op(BOOL, "and", (one.body, other.of(apart | {theirs: mine})))))
    return normalized(found)


def _relations(spec: core.Spec) -> list[Predicate]:
    """The variables and constants that are relations: sets of elements, tuples or records, and maps to those or to
    Booleans."""
    found = []
    bases: list[core.Expr] = [core.StateVar(var.type, var.name) for var in spec.vars]
    for term in (*bases, *(core.Const(decl.type, decl.name) for decl in spec.consts)):
        numbers = itertools.count()
        while isinstance(term.type, ty.Map):
            term = core.Op(term.type.value, "map.at", (term, row(term.type.key, numbers)))
        if isinstance(term.type, ty.Set):
            term = core.Op(BOOL, "set.in", (row(term.type.item, numbers), term))
        found += [term] if term.type == BOOL else []
    return normalized(found, most=6)


def row(of: ty.Type, numbers: Iterator[int]) -> core.Expr:
    """A value of a type, with a new variable for each component."""
    if isinstance(of, ty.Tuple):
        return core.TupleExpr(of, tuple(row(item, numbers) for item in of.items))
    if isinstance(of, ty.Record):
        return core.RecordExpr(of, tuple(row(item, numbers) for _, item in of.fields))
    return core.Local(of, f"column {next(numbers)}")


def _conditions(action: core.Action) -> Iterator[core.Expr]:
    """The conjuncts of an action's conditions, with compound `let` values substituted."""
    named: dict[str, core.Expr] = {}
    for node in nodes(action):
        if isinstance(node, core.Let) and not _is_simple(node.value.type):
            named[node.name] = _put(node.value, named)
        elif isinstance(node, core.When | core.If | core.Any) and node.cond is not None:
            cond = _put(node.cond, named)
            yield from cond.args if isinstance(cond, core.Op) and cond.op == "and" else (cond,)


def _of_action(action: core.Action) -> Iterator[core.Expr]:
    """The quantified conditions of an action. A set that it chooses, such as a quorum, is bound by `exists`."""
    chosen = [(p.name, p.domain) for p in action.params]
    chosen += [(node.var, node.domain) for node in nodes(action) if isinstance(node, core.Any)]
    for found in (one for cond in _conditions(action) for one in _outermost(cond)):
        for name, domain in reversed(chosen):
            if isinstance(getattr(domain.type, "item", None), ty.Set) and name in locals_in(found):
                found = core.Quant(BOOL, "exists", name, domain, found)
        yield found


def _outermost(expr: object) -> Iterator[core.Expr]:
    """The maximal subconditions, below the connectives, that quantify over a collection or count it."""
    if isinstance(expr, core.Op) and expr.op in ("and", "or", "not", "implies"):
        for part in parts(expr):
            yield from _outermost(part)
    elif isinstance(expr, core.Quant) or (isinstance(expr, core.Op) and any(map(_counts, expressions(expr)))):
        yield expr


def _counts(expr: core.Expr) -> bool:
    return isinstance(expr, core.Op) and expr.op in ("set.size", "set.majority", "set.subset")


def _can_expire(guard: core.Expr) -> bool:
    """Whether a guard is about the state, and more than the arrival of something, such as "has not promised"."""
    arrives = getattr(guard, "op", "") in ("set.in", "implies") or getattr(guard, "kind", "") == "exists"
    return not arrives and any(isinstance(one, core.StateVar | core.Call) for one in expressions(guard))


def _possible(spec: core.Spec, found: core.Expr, wanted: Callable[[core.Expr], bool] = bool) -> Iterator[core.Expr]:
    """Weakens `exists q: all n in q: done(n)` to `done(n) or G`, for each guard G of an action that writes `done`."""
    if not (isinstance(found, core.Quant) and isinstance(each := found.body, core.Quant) and each.kind == "all"):
        return
    if found.kind != "exists":
        return
    read = {one.name for one in expressions(each.body) if isinstance(one, core.StateVar)}
    known = [one for one in _free(each.body) if one.name != found.var]
    for action in spec.actions:
        if any(isinstance(node, core.Assign) and node.var in read for node in nodes(action)):
            for guard in normalized(list(filter(wanted, _conditions(action)))):
                for args in itertools.product(*([x for x in known if x.type == p.type] for p in guard.params)):
                    if each.var in [one.name for one in args]:
                        apart = _renamed(guard.of(dict(zip(guard.params, args))), {}, MOST_QUANTIFIERS + 2)
                        either = core.Op(BOOL, "or", (each.body, apart))
                        yield replace(found, body=replace(each, body=either))


def normalized(
    bodies: list[core.Expr], most: int = MOST_PARAMETERS, quantifiers: int = MOST_QUANTIFIERS
) -> list[Predicate]:
    """The distinct predicates among `bodies` that are simple enough to apply to template variables."""
    found = []
    for body in bodies:
        free, binders = _free(body), [one for one in nodes(body) if hasattr(one, "var") or type(one) is core.LetExpr]
        plain = len(binders) <= quantifiers and all(isinstance(one, core.Quant) for one in binders)
        if plain and len(free) <= most and all(_is_simple(one.type) or one.type == BOOL for one in free):
            params = {one.name: core.Local(one.type, f"parameter {at}") for at, one in enumerate(free)}
            found.append(Predicate(tuple(params.values()), _renamed(body, params, 1)))
    return list(dict.fromkeys(found))


def _renamed(expr: core.Expr, names: Mapping[str, core.Expr], depth: int) -> core.Expr:
    def change(part: core.Expr) -> core.Expr | None:
        if not isinstance(part, core.Quant):
            return names.get(part.name) if isinstance(part, core.Local) else None
        bound = core.Local(getattr(part.domain.type, "item", BOOL), f"x_{depth}")
        body = _renamed(part.body, {**names, part.var: bound}, depth + 1)
        return replace(part, var=bound.name, domain=_renamed(part.domain, names, depth), body=body)

    return rewritten(expr, change)


def _free(expr: core.Expr) -> list[core.Local]:
    bound = {getattr(node, "var", None) for node in nodes(expr)}
    used = (one for one in expressions(expr) if isinstance(one, core.Local) and one.name not in bound)
    return list({one.name: one for one in used}.values())


def _put(expr: core.Expr, given: Mapping[str, core.Expr]) -> core.Expr:
    return rewritten(expr, lambda part: given.get(part.name) if isinstance(part, core.Local) else None)


def _exists(hidden: tuple[core.Local, ...], body: core.Expr) -> core.Expr:
    for one in hidden:
        body = core.Quant(BOOL, "exists", one.name, core.Domain(ty.Set(one.type), one.type), body)
    return body


def _is_simple(of: ty.Type) -> bool:
    return isinstance(of, ty.Sort | ty.Enum | ty.Range)
