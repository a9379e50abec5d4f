"""Compares the runs of two instances over the variables that they share.

The interpreter explores both without symmetry and without views. Either reduction merges states that differ in the
shared variables, and the two versions need not allow the same reductions.
"""

from __future__ import annotations

import itertools
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass

from pyspec.check.inclusion import Inclusion, unmatched_run
from pyspec.check.projection import Projection
from pyspec.check.search import Budget
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.state import State
from pyspec.model.instances.instance import Instance
from pyspec.model.interpreter.machine import Args, Machine, Runner
from pyspec.model.traces.replay import step_of
from pyspec.model.traces.trace import Trace


@dataclass(frozen=True)
class ExtraRun:
    """Whether one version has a run that the other lacks. The verdict is "found", "none" or "unknown"."""

    verdict: str
    trace: Trace | None = None  # the shortest such run; with "unknown", one that could not be confirmed
    reason: str = ""  # why the verdict is "unknown"


@dataclass(frozen=True)
class Behaviour:
    """The result of a comparison."""

    added: ExtraRun
    removed: ExtraRun
    limited: bool = False  # whether a `limit` of a model cut off some run


def compare(
    old: Instance,
    new: Instance,
    projection: Projection,
    max_states: int | None = None,
    max_seconds: float | None = None,
) -> Behaviour:
    """Searches for a run that only `new` has, and for one that only `old` has. Each search has the given limits."""
    if not projection.shared:
        return _not_compared("the versions share no variable")
    try:
        before, after = _Version("old", old, projection), _Version("new", new, projection)
    except EvaluationError as problem:
        return _not_compared(f"the initial states cannot be evaluated: {problem}")
    added = _extra_run(after, before, Budget(max_states, max_seconds))
    removed = _extra_run(before, after, Budget(max_states, max_seconds))
    return Behaviour(added, removed, before.limited or after.limited)


def _not_compared(reason: str) -> Behaviour:
    return Behaviour(ExtraRun("unknown", reason=reason), ExtraRun("unknown", reason=reason))


def _extra_run(version: _Version, other: _Version, budget: Budget) -> ExtraRun:
    found = unmatched_run(version, other, budget)
    trace = None if found.path is None else version.trace(found.path)
    if found.certain:
        return ExtraRun("found", trace)
    reason = "; ".join(_doubts(found, version, other))
    return ExtraRun("unknown" if reason else "none", trace, reason)


def _doubts(found: Inclusion, version: _Version, other: _Version) -> Iterator[str]:
    """The reasons why a search without a certain difference does not prove inclusion."""
    if found.stopped_by:
        yield f"the search reached {'--max-states' if found.stopped_by == 'states' else '--max-seconds'}"
    if version.error:
        yield f"evaluation fails in the {version.name} version: {version.error}"
    if found.path is not None:
        causes = [text for text, met in (("its `limit`", other.limited), ("an evaluation error", other.error)) if met]
        yield f"the {other.name} version lacks this run, but might have it beyond {' or '.join(causes)}"


class _Version:
    """The state graph of an instance, built on demand.

    As in a search, a state beyond a limit is reached but not expanded.
    """

    def __init__(self, name: str, instance: Instance, projection: Projection) -> None:
        self.name, self.limited = name, False
        self.error: EvaluationError | None = None
        self._machine, self._projection = Machine(instance, only=()), projection
        self._states: list[State] = []
        self._labels: list[Hashable] = []
        self._numbers: dict[State, int] = {}
        self._successors: dict[int, tuple[int, ...]] = {}
        self._cut_off: set[int] = set()
        self._initial = [self._number(state) for state in self._machine.initial()]

    def initial(self) -> Sequence[int]:
        return self._initial

    def label(self, state: int) -> Hashable:
        return self._labels[state]

    def successors(self, state: int) -> Sequence[int]:
        if state not in self._successors:
            self._successors[state] = tuple(dict.fromkeys(self._number(after) for _, _, after in self._steps(state)))
        return self._successors[state]

    def is_cut_off(self, state: int) -> bool:
        self.successors(state)
        return state in self._cut_off

    def trace(self, path: Sequence[int]) -> Trace:
        """The trace through these states."""
        steps = [step_of(None, (), self._states[path[0]])]
        for before, after in itertools.pairwise(path):
            steps.append(next(step_of(*step) for step in self._steps(before) if step[2] == self._states[after]))
        return Trace(tuple(steps), instance=self._machine.instance)

    def _number(self, state: State) -> int:
        number = self._numbers.setdefault(state, len(self._states))
        if number == len(self._states):
            self._states.append(state)
            self._labels.append(self._projection.label(state))
        return number

    def _steps(self, number: int) -> Iterator[tuple[Runner, Args, State]]:
        """The steps from a state. An evaluation error ends one action, and marks the state as cut off."""
        machine, state = self._machine, self._states[number]
        for runner in machine.runners if self._within_limits(number) else ():
            try:
                for args in machine.arguments(runner, state):
                    yield from ((runner, args, after) for after in machine.runs(runner, state, args))
            except EvaluationError as problem:
                self._failed(number, problem)

    def _within_limits(self, number: int) -> bool:
        try:
            within = self._machine.within_limits(self._states[number])
        except EvaluationError as problem:
            self._failed(number, problem)
            return False
        if not within:
            self.limited = True
            self._cut_off.add(number)
        return within

    def _failed(self, number: int, problem: EvaluationError) -> None:
        self.error = self.error or problem
        self._cut_off.add(number)
