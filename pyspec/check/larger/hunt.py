"""Shares a budget of work among the rungs of the ladder, until a violation that the file does not expect.

Most bugs show within a second on the right rung, so the ladder is climbed quickly first, and then with the rest of the
work. What a small model does not use goes to the others. Rungs are searched in order and their work is counted, so the
result depends on the seed alone. With a time limit, each climb has twice the work of the one before.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from pyspec.base.deadline import OutOfTime, time_limit
from pyspec.base.diagnostics import SpecError
from pyspec.base.interrupts import ending_at_interrupt
from pyspec.check import plan
from pyspec.check.larger.ladder import FittedModel, fit_model, plan_ladder
from pyspec.check.larger.lowering import LargerFinding, Lowering
from pyspec.check.larger.sizes import LargerModel, StartingModel
from pyspec.check.options import WORK_PER_SECOND, SearchOptions
from pyspec.check.plan.engines import Engines
from pyspec.check.room import SearchedInstance
from pyspec.model.data.errors import EVALUATION_ERRORS
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult

USUAL_WORK = 60 * WORK_PER_SECOND
#: Parts of that work: for the first climb without its compiling, for the second at least, and for a search for a known
#: violation with one lower setting.
FIRST_CLIMB = 1 / 8
LEAST_CLIMB = 1 / 3
LOWERING = 1 / 30
#: These errors say that the file has no room for the larger model: a range was written as a number, or the dropped
#: limit kept a counter small. So they accuse nobody, and the runs that they end are listed as skipped.
NO_ROOM = ("range", "overflow", "capacity", "recursion")

#: Called before each search with its model, and with the instances of that search and the next ones. It returns the
#: work of compiling.
OnModel = Callable[[LargerModel, Iterator[Instance]], int]


@dataclass
class HuntRecord:
    """What a hunt has done."""

    sampled: dict[LargerModel, SearchedInstance] = field(default_factory=dict)  # the largest sample of each
    unsampled: dict[LargerModel, str] = field(default_factory=dict)  # with the reason
    refused: dict[str, str] = field(default_factory=dict)  # why a setting could not be raised
    expected: list[tuple[LargerFinding, str]] = field(default_factory=list)  # each with the model that expects it
    finding: LargerFinding | None = None
    is_interrupted: bool = False
    is_late: bool = False
    has_failed: bool = False  # the native engine could not run some model


class LargerHunt:
    """One hunt. Of the options it reads the seed, the threads, the memory, the time limit and `progress`."""

    def __init__(
        self,
        starts: Sequence[StartingModel],
        options: SearchOptions,
        engines: Engines,
        on_model: OnModel,
        without: Collection[str] = (),
    ) -> None:
        self._ladder = plan_ladder(starts)
        self._options = options
        self._engines = engines
        self._on_model = on_model
        self._without = without
        self._record = HuntRecord()
        self._fitted: dict[LargerModel, FittedModel] = {}
        self._searches = 0
        self._compiled = 0
        self._began = time.monotonic()

    def run(self) -> HuntRecord:
        """Hunts until a violation is found, the budget is spent, or no model has new states."""
        work = int(FIRST_CLIMB * USUAL_WORK)
        try:
            with ending_at_interrupt():
                spent = work - self._climb(work) + self._compiled
                if self._options.max_seconds is None:
                    self._climb(max(USUAL_WORK - spent, int(LEAST_CLIMB * USUAL_WORK)))
                while self._options.max_seconds is not None and self._ladder and not self._record.finding:
                    work *= 2
                    self._climb(work)
        except OutOfTime:
            self._record.is_late = True
        except KeyboardInterrupt:
            self._record.is_interrupted = True
        return self._record

    def _climb(self, work: int) -> int:
        """Searches each rung once. Returns the work that is left."""
        waiting = list(self._ladder)
        least = work // max(sum(self._ladder.values()), 1) // 2  # so that every rung gets its turn
        while waiting and not self._record.finding:
            share = max(work * self._ladder[waiting[0]] // sum(self._ladder[rung] for rung in waiting), least)
            known = len(self._record.expected)
            work -= self._hunt_in(waiting, share)
            # An expected violation ends a search, so the rung is searched again for the other claims.
            if len(self._record.expected) == known:
                waiting.pop(0)
            waiting = [rung for rung in waiting if rung in self._ladder]
        return work

    def _hunt_in(self, waiting: Sequence[LargerModel], share: int) -> int:
        """Searches the first of the rungs. Returns the work done."""
        rung = waiting[0]
        with time_limit(self._require_time()):
            fitted = self._fit(rung)
            self._record.refused.update(fitted.refused)
            if fitted.instance is None:
                del self._ladder[rung]
                return 0
            instances = (self._fit(later).instance for later in waiting)
            self._compiled += self._on_model(fitted.model, filter(None, instances))
        result = self._search(fitted.model, fitted.instance, share)
        if result is None:
            del self._ladder[rung]
            return 0
        earlier = self._record.sampled.get(fitted.model)
        if result.distinct > (earlier.result.distinct if earlier else 0):
            self._record.sampled[fitted.model] = SearchedInstance(result, fitted.instance)
        if result.verdict == "violated":
            self._judge(rung, LargerFinding(fitted.model, fitted.instance, result))
            return result.work
        self._require_time()
        if not result.distinct:
            self._record.unsampled[fitted.model] = "a single state takes more than its share of the work"
        if result.work < share or not result.distinct:  # it no longer met new states
            del self._ladder[rung]
        return result.work

    def _require_time(self) -> float | None:
        """The seconds that are left. Raises OutOfTime."""
        if self._options.max_seconds is None:
            return None
        left = self._began + self._options.max_seconds - time.monotonic()
        if left <= 0:
            raise OutOfTime
        return left

    def _fit(self, rung: LargerModel) -> FittedModel:
        if rung not in self._fitted:
            self._fitted[rung] = fit_model(rung, self._list_claims(rung))
        return self._fitted[rung]

    def _list_claims(self, model: LargerModel) -> list[str]:
        start = model.start
        left_out = set(self._without).union(*(start.unclaimed.get(setting.name, ()) for setting in model.raised))
        for finding, _ in self._record.expected:
            needs = finding.model.raised.items()
            if finding.violated and all(model.raised.get(setting, 0) >= value for setting, value in needs):
                left_out.add(finding.violated.name)
        return [name for name in start.claims if name not in left_out]

    def _search(self, model: LargerModel, instance: Instance, work: int) -> CheckResult | None:
        """One guided search; None if the model cannot be searched."""
        self._searches += 1
        options = SearchOptions(
            guided=True,
            symmetry=False,
            seed=self._options.seed << 32 | self._searches,
            max_work=work,
            max_seconds=self._require_time(),
            tolerated=NO_ROOM,
            threads=self._options.threads,
            memory=self._options.memory,
            draft=self._options.draft,
            progress=self._options.progress,
        )
        try:
            result = plan.decide(instance, options, self._engines, expected=()).result
        except SpecError as problem:
            self._record.unsampled[model] = problem.diagnostics[0].message
            self._record.has_failed = True
            return None
        if result.error and _is_misfit(result):
            self._record.unsampled[model] = result.error.message
            return None
        return result

    def _judge(self, rung: LargerModel, finding: LargerFinding) -> None:
        """Records a violation with its least settings: as the result, or as one that another model expects."""
        lowering = Lowering(finding, self._list_claims(rung), self._hunt_briefly)
        try:
            lowering.run()
        except KeyboardInterrupt:
            self._record.is_interrupted = True
        finding = lowering.finding
        causes = rung.start.expected.get(finding.violated.name, {}) if finding.violated else {}
        expecting = [causes[setting.name] for setting in finding.model.raised if setting.name in causes]
        if not expecting:
            self._record.finding = finding
            return
        self._record.expected.append((finding, expecting[0]))
        self._fitted.clear()
        if self._record.is_interrupted:
            raise KeyboardInterrupt

    def _hunt_briefly(self, model: LargerModel, instance: Instance) -> CheckResult | None:
        with suppress(OutOfTime):
            with time_limit(self._require_time()):
                self._on_model(model, iter([instance]))
            result = self._search(model, instance, int(LOWERING * USUAL_WORK))
            if result is not None and result.verdict != "violated":
                self._require_time()
            return result
        return None


def _is_misfit(result: CheckResult) -> bool:
    """Whether an error shows that the file was not written for these sizes: it has no room, or cannot even start."""
    assert result.error is not None
    has_started = result.error_trace is not None and bool(result.error_trace.steps)
    return not has_started or result.error.code in (EVALUATION_ERRORS[kind][0] for kind in NO_ROOM)
