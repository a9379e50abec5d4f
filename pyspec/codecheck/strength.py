"""How strong a pass is: the declared flaws that its runs would have exposed, and the guards that were never false.

Workers note where a flaw seems to show, which also steers the search. After a pass, a few of those runs are repeated to
confirm it (inference/exposure.py).
"""

from __future__ import annotations

import linecache
import os
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from itertools import islice

from pyspec.base.source import Span
from pyspec.codecheck.adapter import Adapter
from pyspec.codecheck.execution import Run
from pyspec.codecheck.finished import FinishedRun, execute_apart
from pyspec.codecheck.record import RunRecord
from pyspec.codecheck.schedule import Schedule
from pyspec.inference.exposure import Exposure

#: A flaw is looked for until it seems to show in so many runs. In each, so many steps are tried to confirm it.
MOST_RUNS, MOST_STEPS = 4, 2
MOST_DOUBTS = 2  # a flaw that might have shown in so many runs is tried no further
MOST_ENDINGS = 20  # of one run, among which the steps to try are chosen
#: Of the checker, on a run that ends with a flawed step. A failing search costs all of it.
EFFORT, TRIES = 10_000, 1_000
Sought = str | Span  # the name of a flaw, or the place of a guard


def list_flaws(adapter: Adapter) -> list[str]:
    """Returns the declared flaws that are not tolerated."""
    checker = adapter.checker
    if not checker:
        return []
    return [flaw.name for flaw in checker.spec.flaws if flaw.name not in checker.flaws and not flaw.is_stale]


def _examine(run: RunRecord, reaches_files: bool) -> Exposure | None:
    checker = run.adapter.checker
    if checker is None or run.outcome is None or run.failure is not None:
        return None
    # A power loss tests a missing sync only if the simulated disk holds what the node has stored.
    losses = [index for index in run.losses if reaches_files and _has_written(run, index)]
    return checker.examine(run.compared, run.outcome, losses)


def _has_written(run: RunRecord, index: int) -> bool:
    return index < len(run.disk_marks) and run.disk_marks[index].operations > 0


def find_sightings(run: FinishedRun, sought: tuple[Sought, ...]) -> dict[Sought, float]:
    """Returns when a checked run first seemed to expose each of some flaws, or made each of some guards false."""
    checker = run.adapter.checker
    if checker is None or not sought or (exposure := _examine(run, not run.reach.out_of_reach)) is None:
        return {}
    guards = exposure.find_false_guards({span: name for span, name in checker.guards.items() if span in sought})
    times: dict[Sought, float] = {span: run.steps[index].time for span, index in guards.items()}
    for flaw in sought:
        if isinstance(flaw, str) and (ending := next(exposure.list_endings(flaw), None)):
            times[flaw] = run.steps[min(ending.kept, len(run.steps) - 1)].time
    return times


@dataclass
class Sightings:
    """For each flaw and guard, the first runs that seemed to expose it or made it false."""

    schedules: dict[Sought, list[Schedule]] = field(default_factory=lambda: defaultdict(list))

    def add(self, schedule: Schedule, times: dict[Sought, float], since: float) -> None:
        """Notes those of a run, which up to the time `since` repeated an earlier one."""
        for sought, time in times.items():
            if time >= since and len(self.schedules[sought]) < MOST_RUNS:
                self.schedules[sought].append(schedule)

    def list_missing(self, adapter: Adapter) -> tuple[Sought, ...]:
        """Returns what further runs should look for."""
        flaws = [flaw for flaw in list_flaws(adapter) if len(self.schedules[flaw]) < MOST_RUNS]
        guards = adapter.checker.guards if adapter.checker else {}
        return (*flaws, *(span for span in guards if not self.schedules[span]))

    def describe_true_guards(self, adapter: Adapter) -> tuple[str, ...]:
        """Returns the lines of the guards that no message was seen to make false."""
        return tuple(_quote(span) for span in self.list_missing(adapter) if isinstance(span, Span))

    def confirm_flaws(self, adapter: Adapter, reaches_files: bool = True) -> dict[str, bool]:
        """Returns the flaws with which a run would have failed (True), or might have (False).

        `reaches_files` says that no run had a file which is out of the reach of faults.
        """
        flaws = list_flaws(adapter)
        exposed: dict[str, bool] = {}
        results: Counter[str] = Counter()
        for schedule in dict.fromkeys(schedule for flaw in flaws for schedule in self.schedules[flaw]):
            unsure = [flaw for flaw in flaws if not exposed.get(flaw) and results[flaw] < MOST_DOUBTS]
            if left := [flaw for flaw in unsure if schedule in self.schedules[flaw]]:
                confirmed = _confirm(
                    execute_apart(Run(adapter, schedule)).check(effort=EFFORT, goals=False), left, reaches_files
                )
                exposed |= confirmed
                results.update(confirmed.keys())
        return {flaw: exposed[flaw] for flaw in flaws if flaw in exposed}


def _quote(span: Span) -> str:
    text = linecache.getline(span.file, span.line).partition("#")[0].strip()
    return f"{os.path.basename(span.file)}:{span.line}: {text}"


def _confirm(run: RunRecord, flaws: list[str], reaches_files: bool) -> dict[str, bool]:
    checker = run.adapter.checker
    exposure = _examine(run, reaches_files)
    if checker is None or exposure is None:
        return {}
    # All are listed first, since a check may empty the caches in which the examined run lives.
    endings = {flaw: list(islice(exposure.list_endings(flaw), MOST_ENDINGS)) for flaw in flaws}
    confirmed = {}
    for flaw in flaws:
        for kept, observations, is_attempted in sorted(endings[flaw], key=lambda ending: not ending.is_attempted)[
            :MOST_STEPS
        ]:
            outcome = checker.check([*run.compared[:kept], *observations], EFFORT, goals=False, tries=TRIES)
            if outcome.verdict != "accepted" and (outcome.index or 0) >= kept:
                confirmed[flaw] = is_attempted and outcome.verdict != "unknown"
                break
    return confirmed
