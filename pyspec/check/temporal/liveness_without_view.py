"""Checks liveness for a model with a view.

A view merges states that liveness must distinguish. So once the search with the view has found no violation, a second
search runs without it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult, overall

#: Searches an instance for the named properties, given the seconds already spent.
Again = Callable[[Instance, tuple[str, ...], float], CheckResult]


def with_liveness(instance: Instance, names: tuple[str, ...], result: CheckResult, again: Again) -> CheckResult:
    """Merge the verdicts of a search without the view, for the named properties, into the result."""
    failed = any(p.verdict == "violated" and p.kind != "reachable" for p in result.properties)
    if failed or result.error is not None or result.stopped_by is not None:
        return result
    second = again(replace(instance, view=None), names, result.seconds)
    decided = {p.name: p for p in second.properties}
    properties = tuple(decided.get(p.name, p) for p in result.properties)
    verdicts = [p.verdict for p in properties]
    return replace(
        result,
        verdict=overall(verdicts, second.error is not None, second.stopped_by is not None),
        properties=properties,
        seconds=result.seconds + second.seconds,
        compile_seconds=result.compile_seconds + second.compile_seconds,
        error=second.error,
        error_trace=second.error_trace,
        stopped_by=second.stopped_by,
        limited=result.limited or second.limited,
        peak_bytes=max(result.peak_bytes, second.peak_bytes),
    )
