"""`2 * len(q) > len(c)` for any size: majorities of a configuration that is itself a value.

It is a relation of two sets, of which three laws are assumed. tests/prove/test_reasoning.py proves them by counting.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.prove.encoding.constants import majorities
from pyspec.prove.encoding.logic import Truth, conj, implies, neg, same
from pyspec.prove.encoding.universe import Universe
from pyspec.prove.encoding.values import SetVal

if TYPE_CHECKING:
    from pyspec.prove.encoding.encode import Encoder, Env


def more_than_half(e: Encoder, expr: core.Op, env: Env) -> Truth | None:
    """`2 * len(q) > len(c)` or `len(q) > len(c) // 2`, also turned round or denied; None for anything else."""
    if e.finite or expr.op in ("eq", "ne"):
        return None
    large, small = expr.args if expr.op in ("gt", "le") else expr.args[::-1]
    if doubled := _with_two(large, "mul"):
        part, whole = _counted(doubled), _counted(small)
    else:
        part, whole = _counted(large), _counted(_with_two(small, "div"))
    sort = getattr(part and part.type, "item", None)
    if part is None or whole is None or not isinstance(sort, ty.Sort) or getattr(whole.type, "item", None) != sort:
        return None
    items = e.value(part, env)
    if isinstance(whole, core.Domain):
        found = majorities(e, sort).each("exists", lambda q: q.each("all", items.contains))
    else:
        found = _relation(e.u, sort)(items, e.value(whole, env))
    return found if expr.op in ("gt", "lt") else neg(found)


def _with_two(expr: core.Expr, op: str) -> core.Expr | None:
    if not isinstance(expr, core.Op) or expr.op != op:
        return None
    ways = (expr.args, expr.args[::-1]) if op == "mul" else (expr.args,)
    return next((rest for rest, two in ways if isinstance(two, core.Lit) and two.value == 2), None)


def _counted(expr: core.Expr | None) -> core.Expr | None:
    return expr.args[0] if isinstance(expr, core.Op) and expr.op == "set.size" else None


def _relation(u: Universe, sort: ty.Sort) -> Callable[[SetVal, SetVal], Truth]:
    sets = ty.Set(sort)

    def most(q: SetVal, c: SetVal) -> Truth:
        return u.apply(f"most:{sort.name}", (u.ident(sets, q), u.ident(sets, c)), ty.Bool())

    def within(a: SetVal, b: SetVal) -> Truth:
        return a.each("all", b.contains)

    def whole(q: SetVal, c: SetVal) -> Truth:
        some = q.each("exists", lambda x: True)
        return conj((implies(most(q, c), some), implies(conj((some, within(c, q))), most(q, c))))

    def grows(p: SetVal, c: SetVal, q: SetVal, d: SetVal) -> Truth:
        return implies(conj((most(p, c), within(p, q), within(d, c))), most(q, d))

    def meet(p: SetVal, c: SetVal, q: SetVal, d: SetVal) -> Truth:
        differs = u.predicate(sort, lambda x: neg(same(c.contains(x), d.contains(x))))
        near = differs.each("all", lambda x: differs.each("all", lambda y: same(x, y)))
        return implies(conj((most(p, c), most(q, d), within(p, c), within(q, d), near)), p.each("exists", q.contains))

    def assume(law: Callable[..., Truth], count: int, text: str) -> None:
        def formula() -> Truth:
            return u.quantify("all", ty.Tuple((sets,) * count), lambda row: law(*row.items))

        u.axiom(f"{law.__name__} of {sort.name}", text, formula)

    assume(whole, 2, f"all of a set of {sort.name} are a majority of it, unless there are none")
    assume(grows, 4, f"more than a majority of a set of {sort.name} are a majority, also of a part of it")
    assume(meet, 4, f"majorities of two sets of {sort.name} that differ in at most one have an element in common")
    return most
