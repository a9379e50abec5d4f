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
from functools import partial

from pyspec.base.deadline import OutOfTime, time_limit
from pyspec.base.diagnostics import Diagnostic, SpecError
from pyspec.base.interrupts import ending_at_interrupt
from pyspec.check import plan
from pyspec.check.larger.ladder import FittedModel, fit_model, plan_ladder
from pyspec.check.larger.lowering import LargerFinding, Lowering
from pyspec.check.larger.misfits import NO_ROOM, has_error, is_unwritten
from pyspec.check.larger.range_blame import Blame, assign_blame, may_blame_capacity
from pyspec.check.larger.sizes import GrowingSetting, LargerModel, StartingModel
from pyspec.check.options import WORK_PER_SECOND, SearchOptions
from pyspec.check.plan.engines import Engines
from pyspec.check.plan.watching import FALSE_CLAIM, choose_searched
from pyspec.check.room import SearchedInstance
from pyspec.model.data.errors import ErrorSite
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult

USUAL_WORK = 60 * WORK_PER_SECOND
#: Parts of that work: for the first climb without its compiling, for the second at least, and for a search for a known
#: violation with one lower setting.
FIRST_CLIMB = 1 / 8
LEAST_CLIMB = 1 / 3
LOWERING = 1 / 30
#: A violation of one of these, or of a helper, may be harmless, so the hunt goes on for the other claims.
SUPPORTING = ("lemma", "refines")

#: Called before each search with its model, and with the instances of that search and the next ones. It returns the
#: work of compiling.
OnModel = Callable[[LargerModel, Iterator[Instance]], int]
_GUIDED = SearchOptions(guided=True)
_Tolerated = tuple[str | ErrorSite, ...]


@dataclass
class HuntRecord:
    """What a hunt has done."""

    sampled: dict[LargerModel, SearchedInstance] = field(default_factory=dict)  # the largest sample of each
    unsampled: dict[LargerModel, str] = field(default_factory=dict)  # with the reason
    refused: dict[str, str] = field(default_factory=dict)  # why a setting could not be raised
    expected: list[tuple[LargerFinding, str]] = field(default_factory=list)  # each with the model that expects it
    doubts: list[LargerFinding] = field(default_factory=list)  # runs out of a range that may only be too small
    #: The warnings of false claims of refined protocols, by their message, each with the first model that gave it.
    false_claims: dict[str, tuple[LargerModel, Diagnostic]] = field(default_factory=dict)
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
        self._without = set(without)
        #: Errors that only end a walk. Each rung must meet one itself, since the blame depends on its sizes.
        self._excused: dict[LargerModel, set[ErrorSite]] = {}
        #: Errors that were lowered and then excused, each with the blame that it had before. Lowering is costly.
        self._weighed: set[tuple[StartingModel, ErrorSite | None, Blame]] = set()
        self._unwritten: set[tuple[StartingModel, GrowingSetting]] = set()  # the settings that stay from now on
        self._is_over = False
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
                while self._options.max_seconds is not None and self._ladder and not self._is_over:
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
        while waiting and not self._is_over:
            share = max(work * self._ladder[waiting[0]] // sum(self._ladder[rung] for rung in waiting), least)
            work -= self._hunt_in(waiting, share)
            waiting = [rung for rung in waiting if rung in self._ladder]
        return work

    def _hunt_in(self, waiting: list[LargerModel], share: int) -> int:
        """Searches the first of the rungs, which waits on if a finding ends that search. Returns the work done."""
        rung = waiting[0]
        with time_limit(self._require_time()):
            fitted = self._fit(rung)
            self._record.refused.update(fitted.refused)
            if fitted.instance is None:
                del self._ladder[rung]
                return 0
            instances = (self._fit(later).instance for later in waiting)
            searched = (choose_searched(instance, _GUIDED) for instance in instances if instance)
            self._compiled += self._on_model(fitted.model, searched)
        watches_capacity = may_blame_capacity(fitted.model, fitted.instance)
        kinds = [kind for kind in NO_ROOM if not (kind == "capacity" and watches_capacity)]
        result = self._search(fitted.model, fitted.instance, share, (*kinds, *self._excused.get(rung, ())))
        if result is None:
            del self._ladder[rung]
            return 0
        for warning in result.warnings:
            if warning.code == FALSE_CLAIM:
                self._record.false_claims.setdefault(warning.message, (fitted.model, warning))
        earlier = self._record.sampled.get(fitted.model)
        if result.distinct > (earlier.result.distinct if earlier else 0) and not result.error:
            self._record.sampled[fitted.model] = SearchedInstance(result, fitted.instance)
        if result.verdict == "violated":
            self._judge(rung, LargerFinding(fitted.model, fitted.instance, result))
            if self._record.is_interrupted:
                raise KeyboardInterrupt
            return result.work
        waiting.pop(0)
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
            wanted = rung.change({setting: setting.value for start, setting in self._unwritten if start is rung.start})
            self._fitted[rung] = fit_model(wanted, self._list_claims(rung))
        return self._fitted[rung]

    def _list_claims(self, model: LargerModel) -> list[str]:
        start = model.start
        left_out = self._without.union(*(start.unclaimed.get(setting.name, ()) for setting in model.raised))
        for finding, _ in self._record.expected:
            has_needs = all(model.raised.get(setting, 0) >= value for setting, value in finding.model.raised.items())
            if finding.violated and finding.model.start is start and has_needs:
                left_out.add(finding.violated.name)
        return [name for name in start.claims if name not in left_out]

    def _search(self, model: LargerModel, instance: Instance, work: int, tolerated: _Tolerated) -> CheckResult | None:
        """One guided search; None if the model cannot be searched."""
        self._searches += 1
        options = SearchOptions(
            guided=True,
            symmetry=False,
            seed=self._options.seed << 32 | self._searches,
            max_work=work,
            max_seconds=self._require_time(),
            tolerated=tolerated,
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
        return result

    def _judge(self, rung: LargerModel, found: LargerFinding) -> None:
        """Takes a finding as the result, or changes the later searches so that they do not meet it again."""
        is_short_of_room = has_error(found, "range", *NO_ROOM) and not is_unwritten(found)
        finding = self._accuse_despite_room(rung, found) if is_short_of_room else self._lower(rung, found)
        if finding is None:
            self._excuse(rung, found)
            return
        if is_unwritten(finding) and finding.result.error and finding.model.raised:
            self._unwritten.update((rung.start, setting) for setting in finding.model.raised)
            self._record.refused.update((s.name, finding.result.error.message) for s in finding.model.raised)
        elif expecting := _find_expecting(finding):
            self._record.expected.append((finding, expecting))
        else:
            self._record.finding = finding
            supporting = {prop.name for prop in rung.start.spec.properties if prop.kind in SUPPORTING or prop.is_helper}
            self._is_over = finding.failure not in supporting - self._without
            self._without |= supporting
        self._fitted.clear()

    def _accuse_despite_room(self, rung: LargerModel, found: LargerFinding) -> LargerFinding | None:
        """The lowered finding, if the protocol is to blame for it. One that is in doubt is recorded."""
        site = found.result.error_site
        blame = assign_blame(found) if has_error(found, "range", "capacity") else "model"
        if (rung.start, site, blame) in self._weighed:
            return None
        # For a range, the settings that the run does not need may be what makes it look harmless.
        if blame == "model" and not has_error(found, "range"):
            return None
        finding = self._lower(rung, found)
        lowered_blame = "protocol" if is_unwritten(finding) else assign_blame(finding)
        if lowered_blame == "protocol":
            return finding
        self._weighed.add((rung.start, site, blame))
        if lowered_blame == "doubt" and all(known.failure != finding.failure for known in self._record.doubts):
            self._record.doubts.append(finding)
        return None

    def _excuse(self, rung: LargerModel, found: LargerFinding) -> None:
        site = found.result.error_site
        excused = self._excused.setdefault(rung, set())
        if site is None or site in excused:  # a later stage of the plan met it, and would meet it again
            assert found.result.error is not None
            self._record.unsampled[found.model] = found.result.error.message
            del self._ladder[rung]
        else:
            excused.add(site)

    def _lower(self, rung: LargerModel, finding: LargerFinding) -> LargerFinding:
        """Only the same failure is looked for, so all other lack of room is tolerated, as far as it is known."""
        kinds = [kind for kind in ("range", *NO_ROOM) if not has_error(finding, kind)]
        sites = set().union(*self._excused.values()) - {finding.result.error_site}
        lowering = Lowering(finding, self._list_claims(rung), partial(self._hunt_briefly, (*kinds, *sites)))
        try:
            lowering.run()
        except KeyboardInterrupt:
            self._record.is_interrupted = True
        return lowering.finding

    def _hunt_briefly(self, tolerated: _Tolerated, model: LargerModel, instance: Instance) -> CheckResult | None:
        with suppress(OutOfTime):
            with time_limit(self._require_time()):
                self._on_model(model, iter([instance]))
            result = self._search(model, instance, int(LOWERING * USUAL_WORK), tolerated)
            if result is not None and result.verdict != "violated":
                self._require_time()
            return result
        return None


def _find_expecting(finding: LargerFinding) -> str | None:
    """A model that expects this violation, if the violation needs one of its settings."""
    raised = {setting.name: value for setting, value in finding.model.raised.items()}
    for cause in finding.model.start.expected:
        if cause.claim == finding.failure and raised.get(cause.setting, -1) >= cause.least:
            return cause.model
    return None
