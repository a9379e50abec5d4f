"""The whole check of one adapter: measure the time scale, search, shrink, explain."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from pyspec.codecheck import determinism
from pyspec.codecheck.adapter import Adapter
from pyspec.codecheck.execution import Run
from pyspec.codecheck.findings import Counterexample, Findings, counterexample, findings
from pyspec.codecheck.schedule import FORM, Schedule
from pyspec.codecheck.search import Totals, Trial
from pyspec.codecheck.shrinking import shrink
from pyspec.codecheck.timescale import Probe
from pyspec.codecheck.tracing import Tracer


def timescales_of(adapter: Adapter) -> tuple[float, ...]:
    """Returns the time scales."""
    return probe(adapter)[0]


def probe(adapter: Adapter, form: int = FORM) -> tuple[tuple[float, ...], Trial | None]:
    """Returns the time scales, and the run that measured them if it failed before its first fault.

    That run lasts far longer than those of a search, so it may be the only one to meet a late failure. If the time
    scale is given, a short one takes its place, so that the program's lazy imports come before the first run.
    """
    measuring = Probe(adapter, form)
    timescales = (adapter.timescale,) if adapter.timescale else measuring.timescales()
    if measuring.run.failure is None:
        return timescales, None
    schedule = measuring.run.failing_schedule(measuring.run.failure)
    if any(event.action != "client" for event in schedule.events):
        return timescales, None
    run = Run(adapter, schedule)
    run.settles = False  # the probe's time scale is not the program's, so there is no telling when it has settled
    return timescales, Trial.of(run) if run.execute().failure is not None else None


def conclude(
    adapter: Adapter, totals: Totals, timescales: tuple[float, ...], on_shrink: Callable[[int], object] | None = None
) -> Findings:
    """Shrinks and explains the failure of a search, or else its shortest undecided run. Raises SpecError."""
    trial = totals.failed or totals.shortest_undecided
    found = None if trial is None else _explained(adapter, trial, on_shrink)
    return findings(adapter, totals, timescales, found)


def _explained(adapter: Adapter, trial: Trial, on_shrink: Callable[[int], object] | None) -> Counterexample:
    failure = trial.failure
    assert failure is not None
    run = Run(adapter, trial.schedule, Tracer()).execute()
    determinism.require_repeatable(run)
    if failure.index >= len(run.steps):
        raise determinism.not_repeated(run)
    events = len(run.failing_schedule(failure).events)
    if failure.kind == "unknown":
        return counterexample(run.check(effort=0), failure, events)
    schedules = shrink(run, failure, on_shrink)
    while schedules:
        smaller = Run(adapter, schedules[-1], Tracer()).execute().check()
        if smaller.failure is not None and smaller.failure.kind != "unknown":
            return counterexample(smaller, smaller.failure, events)
        schedules = schedules[: len(schedules) // 2]
    if run.check().failure is None:
        raise determinism.not_repeated(run)
    return counterexample(run, failure, events)


def replay(adapter: Adapter, schedule: Schedule) -> Findings:
    """Runs one schedule, once. Raises SpecError."""
    run, totals = Run(adapter, schedule, Tracer()).execute().check(), Totals()
    totals.add(Trial.of(run))
    found = counterexample(run, run.failure, len(schedule.events)) if run.failure else None
    return replace(findings(adapter, totals, (schedule.timescale,), found, is_replay=True), never_taken=())
