"""Finds the properties that the settings of a model make true, whatever the protocol does.

`not QUORUM or P` is such a property where `QUORUM` is false. It does hold, but a search has checked nothing of it.
"""

from __future__ import annotations

from collections.abc import Iterator

from pyspec.base.scope import SETTLED, SkippedClaim
from pyspec.lang import core as c
from pyspec.lang.core.walk import descendants_through_calls
from pyspec.model.instances.instance import Instance

_ABOUT_RUNS = ("invariant", "initially", "lemma", "step", "reachable", *c.LIVENESS)


def list_settled(instance: Instance) -> Iterator[SkippedClaim]:
    """The properties that read the state and a constant as written, and are true in the instance by constants alone."""
    if instance.recipe is None or instance.spec.origin is not None:  # a translation folds what types guarantee
        return
    written = instance.recipe.spec
    functions = {function.name: function for function in written.functions}
    true = {prop.name for prop in instance.spec.properties if prop.kind in _ABOUT_RUNS and _is_true(prop)}
    for prop in written.properties:
        if prop.name in true and not _is_true(prop):
            parts = [part for e in (prop.body, prop.second) if e for part in descendants_through_calls(e, functions)]
            kinds = set(map(type, parts))
            if c.StateVar in kinds and kinds & {c.Const, c.Domain}:
                yield SkippedClaim(prop.name, SETTLED, excused=True)


def _is_true(prop: c.Property) -> bool:
    if prop.kind == "leads_to":
        return _decide(prop.body) is False or _decide(prop.second) is True
    return _decide(prop.body) is True


def _decide(e: c.Expr | None) -> bool | None:
    """The value that a formula has by its literals, or None."""
    if isinstance(e, c.Lit):
        return e.value if isinstance(e.value, bool) else None
    if isinstance(e, c.LetExpr):
        return _decide(e.body)
    if isinstance(e, c.Quant):
        if_empty = e.kind == "all"
        return if_empty if _decide(e.body) is if_empty else None
    if not isinstance(e, c.Op):
        return None
    values = [_decide(operand) for operand in e.args]
    if e.op in ("not", "implies") and values[0] is not None:
        values[0] = not values[0]
    if e.op in ("not", "always", "eventually"):
        return values[0]
    if e.op not in ("and", "or", "implies"):
        return None
    deciding = e.op != "and"
    if deciding in values:
        return deciding
    return None if None in values else not deciding
