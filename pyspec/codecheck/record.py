"""What happened in one run, and its check against the specification."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, Self

from pyspec.base.source import Span
from pyspec.codecheck.adapter import Adapter
from pyspec.codecheck.schedule import Event, Schedule
from pyspec.codecheck.tracing import SourceLine
from pyspec.codecheck.transcript import Transcript
from pyspec.codecheck.views import View
from pyspec.inference import Observation, Outcome
from pyspec.services.records import Remark
from pyspec.sim.records import DiskMark, Step

INSTANT = 1e-7  # of the time scale: far less than any latency


class Signature(NamedTuple):
    """What a step did, without the values. Steps with the same signature usually ran the same code."""

    role: str | None
    kind: str
    changes: tuple[tuple[str, Any], ...]  # each changed variable, and its direction


@dataclass(frozen=True)
class Failure:
    """What went wrong in a run."""

    kind: str  # "rejected", "violated", "assertion", "exception", "deadlock"; or "unknown" if the checker gave up
    index: int  # of the step
    reason: tuple[str, ...]
    differing: tuple[str, ...] = ()  # the variables that the checker could not explain
    in_finish: bool = False  # no step is to blame; `index` is the last one
    is_late: bool = False  # it showed only later that the program would not handle the step's exception
    is_incidental: bool = False  # a library's own programming error after a fault, which a test is seldom about


@dataclass(eq=False, repr=False)
class RunRecord:
    """The data of one run, without its simulation. The lists up to `lines` have an item for each step."""

    adapter: Adapter
    schedule: Schedule
    settles: bool  # whether a fault-free period and `finish` follow the schedule
    steps: list[Step] = field(default_factory=list)
    signatures: list[Signature | None] = field(default_factory=list)  # None if it neither sent nor changed anything
    changes: list[View | None] = field(default_factory=list)  # the changed variables with their new values
    observations: list[Observation] = field(default_factory=list)
    disk_marks: list[DiskMark] = field(default_factory=list)
    lines: list[list[SourceLine]] = field(default_factory=list)  # with a tracer only
    applied: list[tuple[int, Event]] = field(default_factory=list)  # each event, after the number of steps before it
    tolerated: Counter[tuple[str, Span]] = field(default_factory=Counter)  # warnings, mostly about exceptions
    transcript: Transcript = field(default_factory=Transcript)
    remarks: Mapping[int, Sequence[Remark]] = field(default_factory=dict)  # for each step of a service
    losses: Mapping[int, Sequence[str]] = field(default_factory=dict)  # as in `Simulation`
    sent_before_crash: dict[int, int] = field(default_factory=dict)  # the transmissions of each step of that kind
    completed_at: Mapping[int, float] = field(default_factory=dict)  # as in `MessageReader`
    compared_steps: int | None = None  # how many the checker gets, if not all
    failure: Failure | None = None
    outcome: Outcome | None = None

    @property
    def compared(self) -> list[Observation]:
        """The observations that are compared with the specification."""
        return self.observations[: self.compared_steps]

    def check(self, **limits: Any) -> Self:
        """Checks the run against the specification. `limits` go to the checker. The earliest failure counts."""
        if self.adapter.checker is not None:
            self.outcome = outcome = self.adapter.checker.check(self.compared, **limits)
            if outcome.verdict != "accepted":
                index = len(self.steps) - 1 if outcome.index is None else outcome.index
                if self.failure is None or (outcome.verdict != "unknown" and index < self.failure.index):
                    self.failure = Failure(outcome.verdict, index, tuple(outcome.reason), outcome.differing)
        return self

    def failing_step(self, failure: Failure) -> Step:
        """Returns the step that failed. If the checker blames one without a view, the next that has one."""
        step = self.steps[failure.index]
        later = self.steps[step.index :] if failure.kind in ("rejected", "violated", "unknown") else []
        return next((one for one in later if one.node == step.node and self.observations[one.index].view), step)

    def failing_schedule(self, failure: Failure) -> Schedule:
        """Returns the schedule up to the failure."""
        end = self.failing_step(failure).time
        if failure.kind in ("rejected", "violated", "unknown"):
            # What a node did just before its crash is judged by the view with which it comes back.
            for last in {step.node: step for step in self.steps[: failure.index]}.values():
                if last.kind == "crash" and last.sent_to:
                    end = max(end, self.failing_step(replace(failure, index=last.index)).time)
            end = max([end, *(time for at, time in self.completed_at.items() if at <= failure.index)])
        end += INSTANT * self.schedule.timescale / 2
        in_finish = self.settles and failure.index == len(self.steps) - 1
        return self.schedule if in_finish or failure.is_late or end > self.schedule.until else self.schedule.up_to(end)
