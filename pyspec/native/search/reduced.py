"""A search with partial-order reduction, where that is sound; else the full one, with a note that says why."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from pyspec.check.graph import LIVENESS
from pyspec.check.options import SearchOptions
from pyspec.lang import core
from pyspec.model.instances.instance import Instance
from pyspec.model.instances.walk import rewritten
from pyspec.model.traces.result import CheckResult

STUTTERS = " holds if nothing changes"


def reduced(
    instance: Instance, options: SearchOptions, search: Callable[[Instance, SearchOptions], CheckResult]
) -> CheckResult:
    """The reduction moves steps that no property sees. So a step property must hold of such a step in every state."""
    only = options.only
    asked = [p for p in instance.spec.properties if only is None or p.name in only or p.kind == "terminal"]
    why = _obstacle(instance, asked)
    if why is None:
        steps = [p for p in asked if p.kind in core.STEP_KINDS]
        more = {p.name + STUTTERS: rewritten(p.body, _unprimed) for p in steps}
        properties = (*asked, *(core.Property("lemma", name, body) for name, body in more.items()))
        watched = replace(instance, spec=replace(instance.spec, properties=properties))
        result = search(watched, replace(options, only=only and (*only, *more)))
        if more and result.error:
            why = "there is an evaluation error"
        elif any(p.name in more and p.trace for p in result.properties):
            why = "a step property rules out steps that it does not see"
        elif any(p.kind in LIVENESS and p.verdict == "unknown" for p in result.properties):
            why = "liveness is violated, or rests on which steps are fair in a cycle"
        else:
            warnings = tuple(one for one in result.warnings if STUTTERS not in one.message)
            own = tuple(p for p in result.properties if p.name not in more)
            return replace(result, properties=own, warnings=warnings)
        if options.max_seconds is not None:
            options = replace(options, max_seconds=max(options.max_seconds - result.seconds, 0.001))
    result = search(instance, replace(options, partial_order=False))
    return replace(result, notes=(*result.notes, f"no partial-order reduction: {why}"))


def _obstacle(instance: Instance, asked: list[core.Property]) -> str | None:
    if any(p.kind in LIVENESS and (instance.limits or p.kind in core.OF_STEPS) for p in asked):
        return "liveness of steps, or within a limit, needs the graph of all states (--property names others)"
    if instance.view is not None:
        return "the model has a view"
    return None if instance.spec.actions else "there is no action"


def _unprimed(expr: core.Expr) -> core.Expr | None:
    return expr.item if isinstance(expr, core.Prime) else None
