"""Loads and runs a generated model. Evaluation errors are mapped back to their spans in the specification."""

from __future__ import annotations

import itertools
import linecache
import warnings
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, replace
from types import CodeType, TracebackType
from typing import Any, TypeVar

from pyspec.base.diagnostics import error
from pyspec.base.lazy import cached_property
from pyspec.base.source import NOWHERE, Span
from pyspec.lang import core
from pyspec.lang.core.walk import variables_written
from pyspec.model.data.errors import EvaluationError, TooManySubsets
from pyspec.model.data.state import State
from pyspec.model.data.values import Value
from pyspec.model.instances.instance import Instance
from pyspec.model.interpreter.certificate_hint import advise_on_certificate
from pyspec.model.interpreter.generate import PREDICATES, Generated, generate, stateful

T = TypeVar("T")
Args = tuple[Value, ...]


@dataclass(frozen=True)
class Runner:
    """One action of a machine, with functions that enumerate its arguments and run it."""

    action: core.Action
    arguments: Callable[[State], Iterable[Args]]
    run: Callable[..., Iterable[State]]

    @property
    def name(self) -> str:
        """The name of the action."""
        return self.action.name

    @cached_property
    def writes(self) -> set[str]:
        """The variables that it may change."""
        return variables_written(self.action.body)


class Machine:
    """The reference interpreter for an instance. `only` limits the generated properties, which makes loading faster.

    `permuted` names the sorts of a search with symmetry, which needs more errors: see `pyspec.check.renaming`.
    """

    def __init__(self, instance: Instance, only: Collection[str] | None = None, permuted: tuple[str, ...] = ()) -> None:
        self._only = only
        self._permuted = permuted
        self._load_instance(instance)

    def _load_instance(self, instance: Instance, state_class: type[State] | None = None) -> None:
        self.instance = instance
        self.generated: Generated = self._generate()
        self._file = f"<model of {instance.spec.name} {instance.model.name}>"
        space = self._load()
        if state_class is not None:
            space["State"] = state_class
        self._space = space
        names = self.generated.names
        self.State: type[State] = self._space["State"]
        self.State.NAMES = {attribute: name for name, attribute in names.attributes().items()}
        self.State.TYPES = {var.name: var.type for var in instance.spec.vars}
        self.State.ORIGIN = instance.spec.origin
        self.runners = tuple(self._runner(action) for action in instance.spec.actions)
        self.runners_by_name = {runner.name: runner for runner in self.runners}
        self._properties = {prop.name: prop for prop in instance.spec.properties if prop.kind in PREDICATES}
        self._stateful = stateful(instance.spec)
        self._limits = [self._space[names.of("limit", str(position))] for position in range(len(instance.limits))]

    @property
    def source(self) -> str:
        """The generated Python source."""
        return self.generated.source

    def _generate(self) -> Generated:
        spec = self.instance.spec
        kept = tuple(p for p in spec.properties if self._only is None or p.name in self._only or p.kind == "terminal")
        try:
            return generate(replace(self.instance, spec=replace(spec, properties=kept)), self._permuted)
        except RecursionError:
            raise error("E0712", f"{self.instance.spec.name} nests expressions or statements too deeply") from None

    def _load(self) -> dict[str, Any]:
        source = self.generated.source
        try:
            # generated code may contain `1 is None`
            with warnings.catch_warnings(action="ignore", category=SyntaxWarning):
                code = compile(source, self._file, "exec", dont_inherit=True)
        except (SyntaxError, RecursionError, MemoryError) as problem:
            message = f"{self.instance.spec.name} nests expressions or statements too deeply ({problem})"
            raise error("E0712", message) from None
        linecache.cache[self._file] = (len(source), None, source.splitlines(keepends=True), self._file)
        space: dict[str, Any] = {"__name__": f"pyspec.generated.{self.instance.spec.name}"}
        _execute(code, space)
        return space

    def _runner(self, action: core.Action) -> Runner:
        names = self.generated.names
        run = self._space[names.of("action", action.name)]
        arguments = self._space[names.of("params", action.name)] if action.params else _no_arguments
        return Runner(action, arguments, run)

    # ------------------------------------------------------------------------------------------- behaviour

    def initial(self) -> list[State]:
        """Every initial state, in order."""
        return self.located(lambda: list(self._space["initial"]()))

    def each_initial(self) -> Iterator[State]:
        """The initial states, one by one."""
        return self._each(self._space["initial"])

    def arguments(self, runner: Runner, state: State) -> list[Args]:
        """The arguments an action may be tried with."""
        return self.located(lambda: list(runner.arguments(state)))

    def runs(self, runner: Runner, state: State, args: Args) -> list[State]:
        """The successor of each run of an action."""
        return self.located(lambda: list(runner.run(state, *args)))

    def each_arguments(self, runner: Runner, state: State) -> Iterator[Args]:
        """Yield the arguments of an action lazily, so that an error is raised only after the earlier ones."""
        return self._each(lambda: runner.arguments(state))

    def each_run(self, runner: Runner, state: State, args: Args) -> Iterator[State]:
        """The successors of the runs of an action, one by one."""
        return self._each(lambda: runner.run(state, *args))

    def _each(self, work: Callable[[], Iterable[T]]) -> Iterator[T]:
        items = iter(self.located(work))
        while (item := self.located(lambda: next(items, None))) is not None:
            yield item

    def successors(self, state: State) -> Iterator[tuple[Runner, Args, State]]:
        """Every successor with the action and the arguments that lead to it, in the order of the specification."""
        for runner in self.runners:
            for args in self.arguments(runner, state):
                for after in self.runs(runner, state, args):
                    yield runner, args, after

    def holds(self, name: str, state: State, after: State | None = None, args: Args = ()) -> bool:
        """Whether the predicate of a property holds in a state (a step property: from one state to the next), for
        these values of its parameters."""
        test = self._space[self.generated.names.of("property", name)]
        states = (state,) if self._properties[name].kind not in core.OF_STEPS else (state, after)
        return bool(self.located(lambda: test(*states, *args)))

    def law(self, name: str, args: Args) -> bool:
        """Whether a law holds for these values of its parameters; it reads no state."""
        test = self._space[self.generated.names.of("property", name)]
        return bool(self.located(lambda: test(None, *args)))

    def call(self, name: str, state: State, args: Args = ()) -> Value:
        """The value of a function of the specification in a state."""
        function = self._space[self.generated.names.of("function", name)]
        given = (state, *args) if name in self._stateful else args
        return self.located(lambda: function(*given))

    def second(self, name: str, state: State, args: Args = ()) -> bool:
        """Evaluate the right side of a `leads to`, or the initial-state condition of a refinement."""
        test = self._space[self.generated.names.of("second", name)]
        return bool(self.located(lambda: test(state, *args)))

    def within_limits(self, state: State) -> bool:
        """Whether a state may be expanded."""
        return self.located(lambda: all(limit(state) for limit in self._limits))

    def view(self, state: State) -> Value:
        """The key that distinguishes states: the model's view of the state, or the state itself."""
        if self.instance.view is None:
            return state
        view = self._space[self.generated.names.of("view", "")]
        return self.located(lambda: view(state))

    def state(self, values: dict[str, Value]) -> State:
        """The state with these values of the variables, by their names in the specification."""
        return self.State.of(values)

    # ---------------------------------------------------------------------------------------------- errors

    def located(self, work: Callable[[], T]) -> T:
        """Call generated code, and add the span in the specification to any evaluation error."""
        try:
            return work()
        except EvaluationError as problem:
            if problem.span == NOWHERE:
                problem.span = self._place(problem.__traceback__) or NOWHERE
            if isinstance(problem, TooManySubsets):
                problem.hint = advise_on_certificate(self.instance.spec, problem.span)
            raise
        except RecursionError:
            raise error("E0712", f"{self.instance.spec.name} needs too deep a recursion") from None

    def _place(self, traceback: TracebackType | None) -> Span | None:
        found = None
        while traceback is not None:
            code = traceback.tb_frame.f_code
            if code.co_filename == self._file:
                span = self._span(code, traceback.tb_lasti)
                found = found if span in (None, NOWHERE) else span  # a record's constructor has no place of its own
            traceback = traceback.tb_next
        return found

    def _span(self, code: CodeType, instruction: int) -> Span | None:
        position = next(itertools.islice(code.co_positions(), instruction // 2, None))
        line, end_line, column, end_column = position
        if line is None or end_line is None or column is None or end_column is None:
            return None
        return self.generated.place((line, column), (end_line, end_column))


def _no_arguments(state: State) -> list[Args]:
    return [()]


def _execute(code: CodeType, space: dict[str, Any]) -> None:
    exec(code, space)  # user text appears only as names from Naming, or escaped in strings and comments
