"""Runs the explorer's searches: briefly with the interpreter, then with the native engine."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from pyspec.check.options import SearchOptions
from pyspec.check.scenario.scenarios import list_goals
from pyspec.check.search import check as check_here
from pyspec.lang import core
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult
from pyspec.native.search import engine
from pyspec.native.search.classes import Classes, NoClasses, classify

#: Seconds for the interpreter. Compiling a model takes longer than this.
NEAR = 0.7
#: States for the interpreter in a scenario. Unlike a time limit, this gives the same run on every machine.
NEAR_STATES = 2_000


@dataclass
class Searcher:
    """Runs one search at a time. Another thread can call `stop`, and read the number of states so far in `distinct`."""

    max_seconds: float = 60.0
    distinct: int = 0
    stopped: bool = False

    def __call__(self, instance: Instance, name: str) -> CheckResult:
        """Checks one property; the result has a shortest trace if there is one."""
        self.distinct, self.stopped = 0, False
        found = check_here(instance, SearchOptions(only=(name,), max_seconds=NEAR))
        if found.stopped_by is None and found.verdict != "unknown":
            return found
        if self.stopped:
            return found
        return engine.check(instance, only=(name,), max_seconds=self.max_seconds, progress=self._progress)

    def reach(self, instance: Instance) -> CheckResult:
        """Searches for the goals of a scenario's product (`pyspec.check.scenario.scenarios.GoalSearch`)."""
        options = SearchOptions(only=list_goals(instance), max_seconds=self.max_seconds, threads=1)
        found = check_here(instance, options, max_states=NEAR_STATES, progress=self._progress)
        return engine.check(instance, options, progress=self._progress) if found.stopped_by == "states" else found

    def classify(self, instance: Instance, expressions: tuple[core.Expr, ...]) -> Classes:
        """Groups all states by the values of expressions. Raises the exceptions of `pyspec.native.search.classes`."""
        self.distinct, self.stopped = 0, False
        return classify(instance, expressions, self.max_seconds, lambda distinct: self._progress(distinct, 0, 0, 0))

    def stop(self) -> None:
        """Stops the running search without a result."""
        self.stopped = True

    def _progress(self, distinct: int, generated: int, depth: int, queue: int) -> None:
        self.distinct = distinct
        if self.stopped:
            raise KeyboardInterrupt  # the engine ends the search as if Ctrl-C had been pressed


@dataclass
class InterpretingSearcher(Searcher):
    """Uses only the interpreter, as a browser must. `on_progress` is called with the number of states so far."""

    on_progress: Callable[[int], object] | None = None

    def __call__(self, instance: Instance, name: str) -> CheckResult:
        return check_here(instance, only=(name,), max_seconds=self.max_seconds, progress=self._progress)

    def reach(self, instance: Instance) -> CheckResult:
        return check_here(instance, only=list_goals(instance), max_seconds=self.max_seconds, progress=self._progress)

    def classify(self, instance: Instance, expressions: tuple[core.Expr, ...]) -> Classes:
        raise NoClasses("the graph is not complete yet: a browser unfolds only a part at a time")

    def _progress(self, distinct: int, generated: int, depth: int, queue: int) -> None:
        if self.on_progress is not None:
            self.on_progress(distinct)
