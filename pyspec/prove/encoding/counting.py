"""Encodes the size of a set of a sort's elements, and a sum over them, for any size.

Both are uninterpreted functions of an ident, of which the solver learns the facts in `size_facts.py`. A comparison with
a constant threshold is stated as "some subset is that large", after Berkovits et al., Verification of Threshold-Based
Distributed Algorithms by Decomposition to Decidable Logics, CAV 2019. It then stays true when the set grows, with no
reasoning about sizes.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.binders import renew_binders
from pyspec.lang.core.walk import descendants_through_calls, locals_in, rewritten, variables_read, variables_written
from pyspec.prove.encoding.logic import Term, Truth, conj, disj, ite, neg, sub
from pyspec.prove.encoding.size_facts import SetSizes, Sums
from pyspec.prove.encoding.structure import literal_set
from pyspec.prove.encoding.values import MapVal, SetVal, Val

if TYPE_CHECKING:
    from pyspec.prove.encoding.encode import Encoder, Env


def find_sort(items: core.Expr) -> ty.Sort | None:
    """The sort of a set's elements, if they have one."""
    return items.type.item if isinstance(items.type, ty.Set) and isinstance(items.type.item, ty.Sort) else None


def encode_size(e: Encoder, items: core.Expr, sort: ty.Sort, env: Env) -> Term:
    """The size of a set, as a number."""
    sizes = _declare_sizes(e, sort)
    if not _is_fixed(e, items):
        sizes.assume_steps()
    return sizes.measure(e.value(items, env))


def encode_threshold(e: Encoder, test: core.Op, env: Env) -> Truth | None:
    """Encodes the comparison of a changing set's size with constants; None for any other comparison."""
    if e.finite:
        return None
    test, env = _unfold_counts(e, test, env)
    terms = [*_list_terms(test.args[0], 1), *_list_terms(test.args[1], -1)]
    if not any(_is_size(term) for term, _ in terms):
        return None
    match [(term, sign) for term, sign in terms if not _is_fixed(e, term)]:
        case [(core.Op(op="set.size", args=(items,)) as size, sign)] if sort := find_sort(items):
            pass
        case _:
            return None
    sizes = _declare_sizes(e, sort)
    members = e.value(items, env)
    # A set of correct nodes is counted with the Byzantine ones, so that a quorum of both kinds can be the subset.
    excluded = _find_excluded(e, items)
    padding = e.value(excluded, env) if excluded else literal_set(e.u, sort, ())
    surplus = sizes.measure(padding) if excluded else 0
    count = core.Local(ty.Int(), core.Binder("size"))
    large, small = (rewritten(side, lambda part: count if part is size else None) for side in test.args[::sign])

    def exceeds(relation: str) -> Truth:
        def is_enough(part: SetVal) -> Truth:
            scope = env.bind(count.name, sub(sizes.measure(part), surplus))
            is_large = e.truth(replace(test, op=relation, args=(large, small)), scope)
            return conj((is_large, part.each("all", lambda x: disj((members.contains(x), padding.contains(x))))))

        return e.u.quantify("exists", ty.Set(sort), is_enough)

    relation = test.op if sign == 1 else {"lt": "gt", "le": "ge", "gt": "lt", "ge": "le"}.get(test.op, test.op)
    if relation in ("gt", "ge"):
        return exceeds(relation)
    if relation in ("lt", "le"):
        return neg(exceeds("ge" if relation == "lt" else "gt"))
    is_equal = conj((exceeds("ge"), neg(exceeds("gt"))))
    return is_equal if relation == "eq" else neg(is_equal)


def _unfold_counts(e: Encoder, test: core.Op, env: Env) -> tuple[core.Op, Env]:
    """The comparison with each side written out that calls a function like `def votes(v): len(...)`."""
    sides = []
    for side in test.args:
        if isinstance(side, core.Call) and side.name not in e.recursive and _is_size(e.functions[side.name].body):
            function = renew_binders(e.functions[side.name])
            for (name, _), argument in zip(function.params, side.args, strict=True):
                env = env.bind(name, e.value(argument, env))
            side = function.body
        sides.append(side)
    return replace(test, args=tuple(sides)), env


def _is_size(value: core.Expr) -> bool:
    return isinstance(value, core.Op) and value.op == "set.size"


def _find_excluded(e: Encoder, items: core.Expr) -> core.Expr | None:
    """A fixed set, such as that of the Byzantine nodes, with which a set has nothing in common."""
    match items:
        case core.Op(op="set.diff", args=(_, core.StateVar() as removed)) if _is_fixed(e, removed):
            return removed
        case core.Op(op="set.inter", args=(first, second)):
            return _find_excluded(e, first) or _find_excluded(e, second)
        case core.SetComp(gens=(gen,), body=core.Local(name=name)) if name == gen.var:
            return _find_excluded(e, gen.domain)
        case core.Call() if items.name not in e.recursive:
            return _find_excluded(e, e.functions[items.name].body)
    return None


def _list_terms(side: core.Expr, sign: int) -> list[tuple[core.Expr, int]]:
    """Parts of a number, each with 1 if the number rises with it, and -1 if it falls."""
    match side:
        case core.Op(op="add" | "sub", args=(left, right)):
            return _list_terms(left, sign) + _list_terms(right, sign if side.op == "add" else -sign)
        case core.Op(op="mul", args=(core.Lit(value=int(factor)), term) | (term, core.Lit(value=int(factor)))):
            return _list_terms(term, sign if factor >= 0 else -sign)
    return [(side, sign)]


def _is_fixed(e: Encoder, value: core.Expr) -> bool:
    """Whether a value is the same throughout a run. It only chooses between two exact encodings."""
    if locals_in(value):
        return False
    read = variables_read(value, e.functions)
    return not read or not any(read & variables_written(action.body) for action in e.spec.actions)


def _declare_sizes(e: Encoder, sort: ty.Sort) -> SetSizes:
    sizes = SetSizes(e.u, sort)
    sizes.assume_overlaps()
    return sizes


def link_few(e: Encoder, items: SetVal, count: int) -> None:
    """Relates "has `count` different elements" to sizes, as soon as any set of the sort has one."""
    if not e.finite and count > 1 and isinstance(items.item, ty.Sort):
        e.u.few.setdefault(items.item, set()).add(count)
        if items.item in e.u.measured:
            e.u.fact(_declare_sizes(e, items.item).measure(items) >= 0)  # the facts apply only to a set with an ident


def match_sum(fold: core.Fold) -> core.Expr | None:
    """What a fold over a sort's elements adds for each of them; None if it is no such sum."""
    return _find_addend(fold.body, fold.acc) if find_sort(fold.domain) else None


def match_unknown_sum(e: Encoder, fold: core.Fold) -> core.Expr | None:
    """What a fold adds for each record of a set that has no bound, unless a property computes it. For any size such a
    sum is an arbitrary number, which only gives an action more behaviours."""
    match fold.domain.type:
        case ty.Set(item=ty.Record(fields=fields)) if not e.finite and any(isinstance(of, ty.Sort) for _, of in fields):
            claims = tuple(prop.body for prop in e.spec.properties)
            if fold not in descendants_through_calls(claims, e.functions):
                return _find_addend(fold.body, fold.acc)
    return None


def _find_addend(body: core.Expr, total: str) -> core.Expr | None:
    match body:
        case core.Local() if body.name == total and isinstance(body.type, ty.Int | ty.Range):
            return core.Lit(ty.Int(), 0)
        case core.Op(op="add", args=(core.Local(name=name), addend)) if name == total not in locals_in(addend):
            return addend
        case core.IfExpr() if total not in locals_in(body.cond):
            then = _find_addend(body.then, total)
            other = _find_addend(body.other, total)
            return replace(body, then=then, other=other) if then and other else None
    return None


def encode_sum(e: Encoder, fold: core.Fold, addend: core.Expr, env: Env) -> Term:
    """The value of a fold that `match_sum` accepts."""
    sort = find_sort(fold.domain)
    assert sort is not None
    domain = e.value(fold.domain, env)

    def weigh(element: Val) -> Term:
        return ite(domain.contains(element), e.value(addend, env.bind(fold.var, element)), 0)

    sums = Sums(e.u, sort)
    sums.assume_order()
    return e.value(fold.init, env) + sums.add_up(MapVal(sort, weigh))
