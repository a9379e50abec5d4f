"""Vacuity detection: finds implications whose left side is never true, and searches without a state."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from dataclasses import dataclass

from pyspec.base.diagnostics import Diagnostic
from pyspec.base.source import Span
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.model.traces.result import CheckResult, PropertyResult, overall

BOOL = ty.Bool()
NO_STATE_WITHIN = "every initial state is beyond the limit"


@dataclass(frozen=True)
class Antecedent:
    """`tested` is true in a state (or step) in which the left side of the implication at `span` is true for some
    choice of the variables bound around it."""

    prop: core.Property
    tested: core.Expr
    span: Span

    def warning(self) -> Diagnostic:
        """The warning for an implication whose left side was never true."""
        message = f"{self.prop.kind} {self.prop.name} is vacuous here: the left side of this `implies` is never true"
        hint = "no reachable state of this model tests it; is the model too small, or the condition wrong?"
        return Diagnostic("W0801", message, self.span, hint, severity="warning")


def no_initial_state(spec: core.Spec) -> Diagnostic:
    """The error for a model without initial states, in which every property would hold vacuously."""
    places = [cond.span for cond in spec.init_where] + [var.span for var in spec.vars if var.choices is not None]
    hint = "no values of the variables satisfy `init where`, or a variable has an empty set to start from"
    return Diagnostic("E0715", "there is no initial state", places[0] if places else spec.vars[0].span, hint)


def unless_empty(result: CheckResult) -> CheckResult:
    """The result of a search, in which nothing holds if every initial state is beyond the limit: no step was tried."""
    if result.distinct or not result.limited:
        return result

    def revise(prop: PropertyResult) -> PropertyResult:
        if prop.verdict != "holds" or prop.kind in ("law", "initially", "reachable"):
            return prop
        return dataclasses.replace(prop, verdict="unknown", evidence=NO_STATE_WITHIN)

    properties = tuple(map(revise, result.properties))
    verdict = overall([result.verdict, "unknown"], failed=False, stopped=False)
    return dataclasses.replace(result, verdict=verdict, properties=properties, warnings=())


def antecedents(prop: core.Property) -> list[Antecedent]:
    """The implications of an invariant or step property that its quantifiers, conjunctions and lets lead to."""
    if prop.kind not in ("invariant", "step"):
        return []
    return [Antecedent(prop, tested, span) for tested, span in _below(prop.body)]


def _below(expr: core.Expr) -> Iterator[tuple[core.Expr, Span]]:
    if isinstance(expr, core.Quant) and expr.kind == "all":
        for tested, span in _below(expr.body):
            yield dataclasses.replace(expr, kind="exists", body=tested), span
    elif isinstance(expr, core.LetExpr):
        for tested, span in _below(expr.body):
            yield dataclasses.replace(expr, type=BOOL, body=tested), span
    elif isinstance(expr, core.Op) and expr.op == "and":
        for part in expr.args:
            yield from _below(part)
    elif isinstance(expr, core.Op) and expr.op == "implies":
        left, right = expr.args
        yield left, left.span
        for tested, span in _below(right):
            yield core.Op(BOOL, "and", (left, tested), span=span), span
