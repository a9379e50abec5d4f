"""`check --larger`: hunts in larger models after the search of a model, and adds the outcome to its report."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from pyspec.base.origin import ForeignPath
from pyspec.run.reports.larger import join_larger, of_no_hunt
from pyspec.run.reports.outcomes import unexpected_violations
from pyspec.run.reports.progress import ProgressLine
from pyspec.run.search import cache
from pyspec.run.search.runner import Request, load, remember

if TYPE_CHECKING:
    from pyspec.lang import core
    from pyspec.run.reports.schema import LargerReport, Report

#: A violation of one of these is the bug itself. A helper, a lemma, a goal or a count also fails after a harmless edit.
GUARANTEES = ("invariant", "initially", "step", "deadlock_free")


def add_larger(
    reports: Sequence[Report], request: Request, progress: ProgressLine | None, spec: core.Spec | None = None
) -> list[Report]:
    """The reports on the models of one file, with one hunt in the last. There is none if they show a bug already."""
    if any(shows_bug(report) or report["stopped_by"] == "interrupt" for report in reports):
        return list(reports)
    violated = {name for report in reports for name in unexpected_violations(report)}
    request = replace(request, without=tuple(sorted(violated)))
    return [*reports[:-1], join_larger(reports[-1], _cached_or_hunt(request, progress, spec))]


def shows_bug(report: Report) -> bool:
    """Whether a search has found what a hunt would look for."""
    broken = set(unexpected_violations(report)).difference(report.get("helpers", ()))
    kinds = {prop["kind"] for prop in report["properties"] if prop["name"] in broken}
    has_error = report["verdict"] == "violated" and bool(report["errors"])
    return has_error or not kinds.isdisjoint(GUARANTEES)


def _cached_or_hunt(request: Request, progress: ProgressLine | None, spec: core.Spec | None) -> LargerReport:
    if isinstance(request.path, ForeignPath):
        return of_no_hunt(request.seed, "nothing can grow: a TLA+ module does not say which constants are sizes")
    # How far a hunt gets in a given time depends on the machine. Its memory decides the size of its tables.
    is_repeatable = request.use_cache and request.max_seconds is None
    name = cache.key_of_search(request.path, {**request.decides(), "memory": request.memory}) if is_repeatable else None
    if name and (stored := cache.load(name)):
        return cast("LargerReport", {**stored, "cached": True})
    from pyspec.run.search.larger_hunt import hunt_and_report

    spec = spec or load(request.path)
    report, is_final = hunt_and_report(request, spec, progress)
    if name and is_final:
        remember(name, report, spec)
    return report
