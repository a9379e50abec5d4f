"""Computes the full state graph of an instance, including self-loops.

Small instances are explored by the interpreter, larger ones by the native engine, whose states are decoded on access.
For a projection, the native engine groups the states itself, and hands over only those that a diagram shows.
"""

from __future__ import annotations

import dataclasses
import itertools
import time
from array import array
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache, partial
from typing import TYPE_CHECKING, Any, overload

from pyspec.check import driver
from pyspec.check.options import NativeUnavailable
from pyspec.lang.queries.projection import Projection
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.state import State
from pyspec.model.data.values import Value
from pyspec.model.instances.instance import Instance
from pyspec.model.interpreter.machine import Args, Machine
from pyspec.model.traces.replay import step_of
from pyspec.model.traces.trace import Step, Trace

if TYPE_CHECKING:  # a small model, or a cached diagram, need not load the native engine
    from pyspec.native.search.classes import Classes
    from pyspec.native.search.explore import Graph

#: Above this many states the native engine is used. Below it, compiling takes longer than exploring.
SMALL = 500


class Packed(Sequence[State]):
    """A sequence of packed states that are decoded on access."""

    def __init__(
        self, machine: Machine, words: list[tuple[int, ...]], decode: Callable[[Any], dict[str, Value]]
    ) -> None:
        self._machine, self._words, self._decode = machine, words, decode

    def __len__(self) -> int:
        return len(self._words)

    @overload
    def __getitem__(self, at: int) -> State: ...

    @overload
    def __getitem__(self, at: slice) -> Sequence[State]: ...

    def __getitem__(self, at: int | slice) -> State | Sequence[State]:
        if isinstance(at, slice):
            return Packed(self._machine, self._words[at], self._decode)
        return self._machine.state(self._decode(self._words[at]))


@dataclass
class Explored:
    """The states in breadth-first order. `edges` is a flat array of (source, action, target) indices. `complete` says
    whether these are all states within the model's limits."""

    machine: Machine
    states: Sequence[State] = field(default_factory=list)
    parents: list[int] = field(default_factory=list)  # -1: initial
    edges: array[int] = field(default_factory=lambda: array("l"))
    complete: bool = True
    stopped_by: str = ""
    beyond: bool = False  # whether states beyond a limit were skipped
    #: The states grouped by the view. If they are, `states` has only those of `classes.records`, and `edges` is empty.
    classes: Classes | None = None
    omitted: int = 0  # how many states were found that are not in `states`

    def count_states(self) -> int:
        """How many states were found."""
        return len(self.states) + self.omitted

    def count_steps(self) -> int:
        """How many steps there are."""
        return len(self.edges) // 3 if self.classes is None else self.classes.taken

    @property
    def instance(self) -> Instance:
        """The instance that was explored."""
        return self.machine.instance

    def transitions(self) -> Iterator[tuple[int, int, int]]:
        """(source, number of the action, target) of every step, in order."""
        flat = iter(self.edges)
        return zip(flat, flat, flat)

    def initial(self) -> list[int]:
        """The numbers of the initial states."""
        return [number for number, parent in enumerate(self.parents) if parent < 0]

    def depths(self) -> list[int]:
        """The distance of each state from the initial ones."""
        found: list[int] = []
        for parent in self.parents:
            found.append(0 if parent < 0 else found[parent] + 1)
        return found

    def depth(self, state: int) -> int:
        """The distance of one state from the initial ones."""
        steps = 0
        while self.parents[state] >= 0:
            state, steps = self.parents[state], steps + 1
        return steps

    def trace_to(self, source: int, action: int | None = None, target: int | None = None) -> Trace:
        """A shortest trace to `source`, extended by one step if `target` is given."""
        path = [source]
        while self.parents[path[-1]] >= 0:
            path.append(self.parents[path[-1]])
        path.reverse()
        steps = [Step(None, (), self.states[path[0]])]
        steps += [self._step(before, after, None) for before, after in itertools.pairwise(path)]
        if target is not None:
            steps.append(self._step(source, target, action))
        return Trace(tuple(steps), None, None, self.instance)

    def _step(self, before: int, after: int, action: int | None) -> Step:
        source = self.states[before]
        target = self.states[after]
        for number, runner in enumerate(self.machine.runners):
            if action is not None and number != action:
                continue
            for args in self.machine.arguments(runner, source):
                if target in self.machine.runs(runner, source, args):
                    return step_of(runner, args, target)
        raise AssertionError("a step that was explored cannot be found again")


def explore(
    instance: Instance, max_states: int = 50_000, max_seconds: float = 30.0, projection: Projection | None = None
) -> Explored:
    """Explores an instance until it is complete or reaches either bound. Raises EvaluationError.

    With the `projection` that is the instance's view, the result may have `classes` in place of the whole graph.
    """
    deadline = time.monotonic() + max_seconds
    return driver.explore(
        instance, partial(_explore_once, max_states=max_states, deadline=deadline, projection=projection)
    )


def _explore_once(instance: Instance, max_states: int, deadline: float, projection: Projection | None) -> Explored:
    found = interpret(instance, min(max_states, SMALL), deadline)
    if found.complete or found.stopped_by == "time" or max_states <= SMALL:
        return found
    from pyspec.native.data.domains import CannotEmit
    from pyspec.native.search.classes import NoClasses

    try:
        if projection is not None:
            # The whole graph then shows what is wrong with the projection: it is undefined, or has too many values.
            with suppress(NoClasses, CannotEmit):
                return _group(found.machine, projection, max_states, deadline)
        return _native(found.machine, max_states, deadline)
    except NativeUnavailable:
        return interpret(instance, max_states, deadline)


def interpret(instance: Instance, max_states: int, deadline: float) -> Explored:
    """Explores an instance with the interpreter."""
    found = Explored(Machine(instance))
    states: list[State] = []
    found.states = states
    numbers: dict[State, int] = {}
    outside: set[State] = set()
    for state in found.machine.initial():
        _meet(found, numbers, outside, state, -1)
    at = 0
    while at < len(states):
        if len(states) > max_states or (at % 64 == 0 and time.monotonic() > deadline):
            found.complete, found.stopped_by = False, "states" if len(states) > max_states else "time"
            break
        try:
            _expand(found, numbers, outside, at)
        except EvaluationError as problem:
            problem.trace = found.trace_to(at)  # shows the driver whether a collection grows without end
            raise
        at += 1
    return found


def _group(machine: Machine, projection: Projection, max_states: int, deadline: float) -> Explored:
    """Groups the states with the native engine. One thread finds them in the same order each time."""
    from pyspec.native.search.classes import FailedStep, StoppedEarly, classify, split_view

    expressions = split_view(machine.instance, projection.member is not None)
    seconds = deadline - time.monotonic()
    try:
        classes = classify(machine.instance, expressions, seconds, lambda _: None, max_states=max_states + 1, threads=1)
    except FailedStep:
        return interpret(machine.instance, max_states, deadline)  # raises the error, with its trace
    except StoppedEarly as stop:
        limit = "states" if stop.states > max_states else "time"
        return Explored(machine, complete=False, stopped_by=limit, omitted=stop.states)
    numbers = number_records(classes)
    records = [classes.records[position] for position in numbers]
    states = Packed(machine, [words for words, _ in records], cache(classes.decode))
    parents = [numbers.get(parent, -1) for _, parent in records]
    return Explored(
        machine, states, parents, beyond=classes.beyond, classes=classes, omitted=classes.states - len(states)
    )


def number_records(classes: Classes) -> dict[int, int]:
    """For each log position that the classes mention, the number of its state in `Explored.states`."""
    return {position: number for number, position in enumerate(sorted(classes.records))}


def _native(machine: Machine, max_states: int, deadline: float) -> Explored:
    """Explores with the native engine. The model's view is dropped, since it would merge states."""
    from pyspec.native.search.explore import explore as explore_native

    instance = dataclasses.replace(machine.instance, view=None)
    found = Explored(machine)
    with explore_native(instance, max_states=max_states + 1) as graph:
        if not graph.complete:
            return _unfinished(found, graph, machine, deadline, max_states)
        words, found.parents = graph.number_states()
        found.states = Packed(machine, words, graph.values)
        for sources, actions, targets in graph.number_steps(words):
            if time.monotonic() > deadline:
                found.complete, found.stopped_by = False, "time"
                break
            _add_edges(found, [sources, actions, targets])
    return found


def _add_edges(found: Explored, columns: list[array[int]]) -> None:
    if -1 in columns[-1]:
        found.beyond = True
        is_inside = [target >= 0 for target in columns[-1]]
        columns = [array("l", itertools.compress(column, is_inside)) for column in columns]
    rows = columns[0] * len(columns)
    for place, column in enumerate(columns):
        rows[place :: len(columns)] = column
    found.edges += rows


def _unfinished(found: Explored, graph: Graph, machine: Machine, deadline: float, max_states: int) -> Explored:
    """Handles an incomplete native search: too many states, or an evaluation error for the interpreter to raise."""
    if graph.distinct <= max_states:
        return interpret(machine.instance, max_states, deadline)
    found.states = Packed(machine, graph.number_states()[0], graph.values)
    found.complete, found.stopped_by = False, "states"
    return found


def _meet(found: Explored, numbers: dict[State, int], outside: set[State], state: State, parent: int) -> int | None:
    known = numbers.get(state)
    if known is not None or state in outside:
        return known
    if not found.machine.within_limits(state):
        outside.add(state)
        found.beyond = True
        return None
    numbers[state] = len(found.states)
    assert isinstance(found.states, list)
    found.states.append(state)
    found.parents.append(parent)
    return numbers[state]


def _expand(found: Explored, numbers: dict[State, int], outside: set[State], at: int) -> None:
    state = found.states[at]
    for number, runner in enumerate(found.machine.runners):
        args: Args
        for args in found.machine.arguments(runner, state):
            for after in found.machine.runs(runner, state, args):
                target = _meet(found, numbers, outside, after, at)
                if target is not None:
                    found.edges.extend((at, number, target))
