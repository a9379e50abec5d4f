"""Builds traces from log positions. The interpreter replays every step before a trace is reported."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cached_property, partial
from typing import TYPE_CHECKING

from pyspec.base.diagnostics import Diagnostic
from pyspec.lang import core
from pyspec.model.data.errors import EvaluationError
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.replay import EngineDisagreement, replay, step_of
from pyspec.model.traces.trace import Trace
from pyspec.native.codegen.emitter import KINDS
from pyspec.native.codegen.layout import Known, decode_state
from pyspec.native.codegen.model import Generated
from pyspec.native.search.library import Finding, Search

if TYPE_CHECKING:
    from pyspec.model.data.state import State
    from pyspec.model.interpreter.machine import Machine, Runner


class Traces:
    """Rebuilds and confirms the traces of one search."""

    def __init__(self, instance: Instance, made: Generated, search: Search) -> None:
        self.instance, self.made, self.search = instance, made, search
        self._known: Known = {}
        decided = {prop.name for number, prop in enumerate(made.properties) if search.finding(number)}
        self._needed = None if search.finding(len(made.properties) + 1) else decided  # an error may be in any property

    @cached_property
    def machine(self) -> Machine:
        """The interpreter, made only when there is a trace to confirm."""
        from pyspec.model.interpreter.machine import Machine

        return Machine(self.instance, self._needed)

    def state(self, words: list[int]) -> State:
        """Decodes a packed state for the interpreter."""
        return self.machine.state(decode_state(self.made.em, self.made.layout, words, self._known))

    def runs(self, finding: Finding) -> Iterator[list[list[int]]]:
        """Yields candidate runs to a finding, as packed states. With symmetry there may be several last steps, of which
        at least one shows the finding."""
        chain = [] if finding.starting else self.search.chain(finding.at)
        after = list(finding.words)
        if not self.made.symmetry or not chain:
            yield [*chain, after] if after else chain
            return
        run = self._real(chain)
        if not after:
            yield run
            return
        images = {s.representative for s in self.search.successors(chain[-1]) if list(s.words) == after}
        for successor in self.search.successors(run[-1]):
            if successor.representative in images:
                yield [*run, list(successor.words)]

    def _real(self, chain: list[list[int]]) -> list[list[int]]:
        """Turns a chain of representatives into a real run through the same orbits."""
        run = chain[:1]
        for wanted in chain[1:]:
            found = (s for s in self.search.successors(run[-1]) if list(s.representative) == wanted)
            one = next(found, None)
            if one is None:
                raise EngineDisagreement(f"no step leads from {self.state(run[-1])!r} to the orbit of the next state")
            run.append(list(one.words))
        return run

    def violated(self, prop: core.Property, finding: Finding) -> Trace:
        """The trace of a violated property (or a goal that was reached), confirmed by the interpreter."""
        problem = EngineDisagreement(f"no run leads to where {prop.name} was decided")
        for run in self.runs(finding):
            try:
                return self._confirmed(prop, finding, [self.state(words) for words in run])
            except EngineDisagreement as found:
                problem = found
        raise problem

    def _confirmed(self, prop: core.Property, finding: Finding, states: list[State]) -> Trace:
        goal = prop.kind == "reachable"
        trace = replay(self.machine, states, failing=None if goal else prop.name)
        if goal and not self.machine.holds(prop.name, states[-1]):
            raise EngineDisagreement(f"{prop.name} is not reached in {states[-1]!r}")
        return trace

    # ---------------------------------------------------------------------------------------- errors

    def error(self, finding: Finding) -> tuple[Diagnostic, Trace | None]:
        """An evaluation error with its trace. The interpreter must hit an error of the same kind in the same state."""
        for states in self._runs_to_error(finding):
            trace = replay(self.machine, states) if states else None
            for problem, runner, args in self._problems(finding, states):
                if KINDS[problem.kind] == finding.kind:
                    if trace is not None and runner is not None:
                        trace = trace.followed_by(runner.name, step_of(runner, args, None).args)
                    return _diagnostic(problem), trace
        place = self.made.spans[finding.span]
        raise EngineDisagreement(f"only native code hits an evaluation error of kind {finding.kind} at {place}")

    def _runs_to_error(self, finding: Finding) -> Iterator[list[State]]:
        """Yields candidate runs to an error. For an error at the start, these are the empty run and each
        initial state."""
        for run in self.runs(finding):
            yield [self.state(words) for words in run]
        if finding.starting:
            yield from ([state] for state in self.machine.initial())

    def _problems(
        self, finding: Finding, states: list[State]
    ) -> Iterator[tuple[EvaluationError, Runner | None, tuple[object, ...]]]:
        """The evaluation errors that the interpreter hits at the end of a run."""
        if not states:
            yield from ((p, None, ()) for p in _raised(self.machine.initial))
            return
        if 0 <= finding.action < len(self.made.actions) and not finding.words:
            runner = next(one for one in self.machine.runners if one.name == self.made.actions[finding.action])
            yield from self._of_action(runner, states[-1])
        for prop in self.instance.spec.properties:
            yield from ((p, None, ()) for p in _raised(partial(self._evaluate, prop, states)))
        yield from ((p, None, ()) for p in _raised(lambda: self.machine.within_limits(states[-1])))

    def _of_action(
        self, runner: Runner, state: State
    ) -> Iterator[tuple[EvaluationError, Runner | None, tuple[object, ...]]]:
        args: tuple[object, ...] = ()
        try:
            for args in self.machine.each_arguments(runner, state):
                for _ in self.machine.each_run(runner, state, args):
                    pass
        except EvaluationError as problem:
            yield problem, runner, args

    def _evaluate(self, prop: core.Property, states: list[State]) -> None:
        if prop.kind in core.STEP_KINDS:
            if len(states) > 1:
                self.machine.holds(prop.name, states[-2], states[-1])
            elif prop.second is not None:
                self.machine.second(prop.name, states[-1])
        elif prop.kind in ("invariant", "lemma", "reachable", "terminal", *["initially"] * (len(states) == 1)):
            self.machine.holds(prop.name, states[-1])


def _diagnostic(problem: EvaluationError) -> Diagnostic:
    from pyspec.check.search import diagnostic_of

    return diagnostic_of(problem)


def _raised(work: Callable[[], object]) -> Iterator[EvaluationError]:
    try:
        work()
    except EvaluationError as problem:
        yield problem
