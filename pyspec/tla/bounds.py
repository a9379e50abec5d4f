"""Guesses the ranges and capacities that the native engine needs, from random walks of the unbounded translation.

The walks have a fixed seed and a fixed amount of work, so the guess is the same on every machine. A guess that is too
small is an evaluation error in the search, and `widened` then makes room.
"""

from __future__ import annotations

import math
import random
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import Any

from pyspec.base.diagnostics import Diagnostic
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.state import State
from pyspec.model.instances.concrete import LARGE
from pyspec.model.interpreter.machine import Machine, Runner
from pyspec.tla.translate import result as f

WORK = 12_000  # of one sample: each run of an action counts 1, and each new state more
NEW_STATE = 3
LONGEST = 120  # steps of one walk
MOST_INITIAL = 500
MOST_TRIED = 200  # arguments of one action, and successors for one argument, in one step
MOST_CAPACITY, MOST_DEPTH, MOST_INT = 4096, 4096, 2**31 - 1
OVERFLOWS = ("E0601", "E0608", "E0612")
_OUTSIDE = re.compile(r"(-?\d+) is outside (-?\d+)\.\.(-?\d+)")
_FULL = re.compile(r"would hold (\d+) elements, its capacity is (\d+)")

Sized = f.SetForm | f.SeqForm | f.PairsForm


def parts(form: f.Form) -> Iterable[f.Form]:
    """The forms directly inside a form. The keys of a map are left out, because their type is fixed."""
    match form:
        case f.OptionForm(item) | f.SetForm(_, item) | f.SeqForm(_, item) | f.MapForm(_, item):
            return (item,)
        case f.TupleForm(items):
            return items
        case f.PairsForm(_, key, value):
            return (key, value)
        case f.RecordForm(fields) | f.MixedForm(fields):
            return [item for _, item in fields.values()]
        case f.UnionForm(cases):
            return cases.values()
    return ()


def slots(forms: Iterable[f.Form]) -> list[f.IntForm | Sized]:
    """The forms that have a slot, at any depth."""
    found: dict[int, f.Form] = {}
    pending = list(forms)
    while pending:
        form = pending.pop()
        if id(form) not in found:
            found[id(form)] = form
            pending += parts(form)
    return [form for form in found.values() if isinstance(form, f.IntForm | Sized)]


def _count(form: f.Form, ranges: dict[str, tuple[int, int]]) -> float:
    """The number of values of a form, or more."""
    match form:
        case f.BoolForm():
            return 2
        case f.NameForm(names):
            return len(names)
        case f.IntForm(slot) if slot in ranges:
            return ranges[slot][1] - ranges[slot][0] + 1
        case f.OptionForm(item):
            return 1 + _count(item, ranges)
        case f.TupleForm() | f.RecordForm():
            return math.prod(_count(part, ranges) for part in parts(form))
        case f.UnionForm() | f.MixedForm():
            return len(getattr(form, "names", ())) + sum(_count(part, ranges) for part in parts(form))
        case f.SetForm(_, item) if (items := _count(item, ranges)) < LARGE:
            return float(2**items)
    return math.inf


def _needs_capacity(form: Sized, ranges: dict[str, tuple[int, int]]) -> bool:
    """A set of few possible elements is a bit mask, which cannot overflow."""
    return isinstance(form, f.SeqForm) or math.prod(_count(part, ranges) for part in parts(form)) > LARGE


def needs_bounds(translation: f.Translation) -> bool:
    """Whether any variable holds an integer, or a collection that needs a capacity."""
    return any(isinstance(one, f.IntForm) or _needs_capacity(one, {}) for one in slots(translation.variables.values()))


class Sample:
    """The least and greatest integers, and the largest collections, that random walks have stored in each slot."""

    def __init__(self, translation: f.Translation, machine: Machine) -> None:
        self.machine, self.variables = machine, translation.variables
        self.ranges: dict[str, tuple[int, int]] = {}
        self.sizes: dict[str, int] = {}
        self.grown: dict[str, int] = {}  # for each slot, the work done when it last grew
        self.work = 0
        self._chance = random.Random(0)
        self._seen: set[tuple[int, object]] = set()
        self._states: set[State] = set()
        self._records: list[State] = []  # states in which a slot grew: walks from there find the extremes sooner
        self._taken = dict.fromkeys((runner.name for runner in machine.runners), 0)

    def walk_from_start(self) -> None:
        """Walks from the initial states."""
        initial: list[State] = []
        with suppress(EvaluationError):  # the search reports it
            initial += islice(self.machine.each_initial(), MOST_INITIAL)
        self._walks([state for state in initial if self._visit(state)])

    def walk_from(self, states: list[State]) -> None:
        """Walks from the end of a path, after visiting all successors of its last state."""
        if not states:
            self.walk_from_start()
            return
        starts = [state for state in states if self._visit(state)][-1:]
        with suppress(EvaluationError):
            starts += [after for _, _, after in self.machine.successors(states[-1]) if self._visit(after)]
        self._walks(starts)

    def _walks(self, starts: list[State]) -> None:
        end, idle = self.work + WORK, 0
        while starts and self.work < end and idle < 20:
            known = len(self._states)
            guided = self._records and self._chance.random() < 0.6
            state: State | None = self._chance.choice(self._records[-12:] if guided else starts)
            for _ in range(LONGEST):
                if state is not None and self.work < end:
                    state = self._step(state)
            idle = idle + 1 if len(self._states) == known else 0

    def _step(self, state: State) -> State | None:
        """A random successor within the constraints. Actions that were rarely taken are preferred."""
        order = sorted(self.machine.runners, key=lambda one: self._chance.random() * (3 + self._taken[one.name]))
        for runner in order:
            with suppress(EvaluationError):
                if (after := self._take(runner, state)) is not None:
                    self._taken[runner.name] += 1
                    return after
        return None

    def _take(self, runner: Runner, state: State) -> State | None:
        choices = self.machine.arguments(runner, state)
        self._chance.shuffle(choices)
        for arguments in choices[:MOST_TRIED]:
            found = list(islice(self.machine.each_run(runner, state, arguments), MOST_TRIED))
            self.work += 1 + len(found)
            if inside := [after for after in found if after != state and self._visit(after)]:
                return self._chance.choice(inside)
        return None

    def _visit(self, state: State) -> bool:
        """Records a state, and returns whether it is within the constraints. Those beyond are stored too."""
        grew = False
        if state not in self._states:
            self._states.add(state)
            self.work += NEW_STATE
            values = state.values()
            for name, form in self.variables.items():
                grew |= self._record(values[name], form)
        try:
            inside = self.machine.within_limits(state)
        except EvaluationError:
            return False
        if grew and inside:
            self._records.append(state)
        return inside

    def _record(self, value: Any, form: f.Form) -> bool:
        if value is None or isinstance(form, f.BoolForm | f.NameForm) or (id(form), value) in self._seen:
            return False
        self._seen.add((id(form), value))
        grew = False
        if isinstance(form, f.IntForm):
            low, high = self.ranges.get(form.slot, (value, value))
            grew = form.slot not in self.ranges or not low <= value <= high
            self.ranges[form.slot] = (min(low, value), max(high, value))
        elif isinstance(form, Sized):
            grew = len(value) > self.sizes.get(form.slot, 0)
            self.sizes[form.slot] = max(len(value), self.sizes.get(form.slot, 0))
        if grew and isinstance(form, f.IntForm | Sized):
            self.grown[form.slot] = self.work
        for item, inner in _items(value, form):
            grew |= self._record(item, inner)
        return grew

    def bounds(self) -> f.Bounds:
        """The bounds that were seen, with room to spare: another compilation costs more than a few bits."""
        every = slots(self.variables.values())
        ranges = {slot: self._range(slot) for slot in self.ranges}
        small = [one for one in ranges.values() if one[1] - one[0] < 64] or [(0, 3)]
        usual = (min(low for low, _ in small), max(high for _, high in small))
        ranges = {one.slot: ranges.get(one.slot, usual) for one in every if isinstance(one, f.IntForm)}
        sized = [one for one in every if not isinstance(one, f.IntForm) and _needs_capacity(one, ranges)]
        capacities = {one.slot: self._capacity(one) for one in sized}
        return f.Bounds(ranges, capacities, max([8, *capacities.values()]))

    def _still_growing(self, slot: str) -> bool:
        return self.grown.get(slot, 0) > WORK // 4

    def _range(self, slot: str) -> tuple[int, int]:
        low, high = self.ranges[slot]
        low = 0 if 0 < low <= max(2, high - low) else low
        spare = (high - low) // 2 + 1 if self._still_growing(slot) or high - low > 8 else 0
        low -= spare if low < -2 else 0
        bits = max(high + spare - low, 1).bit_length()  # the values up to the next power of two take no more bits
        return max(low, -MOST_INT - 1), min(low + 2**bits - 1, MOST_INT)

    def _capacity(self, form: Sized) -> int:
        size = self.sizes.get(form.slot, 0)
        if isinstance(form, f.SeqForm) and size <= 8 and not self._still_growing(form.slot):
            return size + 1
        return min(size + 2 + size // 3, max(size, MOST_CAPACITY))


def _items(value: Any, form: f.Form) -> Iterator[tuple[Any, f.Form]]:
    """The parts of a value, each with its form."""
    match form:
        case f.OptionForm(item):
            yield value, item
        case f.SetForm(_, item) | f.SeqForm(_, item):
            yield from ((one, item) for one in value)
        case f.MapForm(_, item):
            yield from ((one, item) for one in value.values())
        case f.TupleForm(items):
            yield from zip(value, items, strict=True)
        case f.PairsForm(_, key, item):
            yield from (part for pair in value for part in zip(pair, (key, item), strict=True))
        case f.RecordForm(fields):
            yield from ((value[field], item) for field, (_, item) in fields.items())
        case f.UnionForm(cases):
            yield value, cases[value._name]
        case f.MixedForm(wrapped) if value._name in wrapped:
            yield value[wrapped[value._name][0]], wrapped[value._name][1]


def widened(old: f.Bounds, problem: Diagnostic, sample: Sample | None) -> f.Bounds | None:
    """Bounds with room for what overflowed, and for what a sample from there on has seen. None at the limits.

    The sample shows which slot overflowed. It does not see a value that is built and never stored, so then every slot
    with the bound that the error names is widened.
    """
    if problem.code == "E0612":
        return replace(old, depth=old.depth * 4) if old.depth < MOST_DEPTH else None
    ranges, capacities, default = dict(old.ranges), dict(old.capacities), old.capacity
    seen, sizes = (sample.ranges, sample.sizes) if sample else ({}, {})
    for slot in sorted(seen.keys() & ranges.keys()):
        ranges[slot] = _including(_including(ranges[slot], seen[slot][0]), seen[slot][1])
    for one in slots(sample.variables.values()) if sample else ():
        if not isinstance(one, f.IntForm) and _needs_capacity(one, ranges):
            size = sizes.get(one.slot, 0)
            known = capacities.get(one.slot, max(default, size))
            capacities[one.slot] = known if size <= known else _larger(size)
    if found := _OUTSIDE.search(problem.message):
        value, low, high = map(int, found.groups())
        suspects = [slot for slot, one in old.ranges.items() if one == (low, high)]
        if not any(ranges[slot][0] <= value <= ranges[slot][1] for slot in suspects):
            ranges |= {slot: _including(ranges[slot], value) for slot in suspects}
    elif found := _FULL.search(problem.message):
        size, capacity = map(int, found.groups())
        suspects = [slot for slot, one in old.capacities.items() if capacity in (one, _roomy(one))]
        if not any(capacities[slot] >= size for slot in suspects):
            capacities |= {slot: max(capacities[slot], _larger(size)) for slot in suspects}
            default = max(default, _larger(size)) if capacity in (default, _roomy(default)) else default
    new = replace(old, ranges=ranges, capacities=capacities, capacity=max([default, *capacities.values()]))
    return None if new == old else new


def _including(known: tuple[int, int], value: int) -> tuple[int, int]:
    """A range that includes the value. If it must grow, it at least doubles, so that few rounds are needed."""
    low, high = known
    if value > high:
        return low, min(low + 2 ** (value - low + (value - low) // 2).bit_length() - 1, MOST_INT)
    return (max(value - (high - value), -MOST_INT - 1), high) if value < low else known


def _larger(size: int) -> int:
    return min(size + 1 + size // 2, MOST_CAPACITY)


def roomy(bounds: f.Bounds) -> f.Bounds:
    """Bounds for interactive use, where an overflow costs more than a slow search: no ranges, double capacities."""
    capacities = {slot: _roomy(size) for slot, size in bounds.capacities.items()}
    return replace(bounds, ranges={}, capacities=capacities, capacity=_roomy(bounds.capacity))


def _roomy(capacity: int) -> int:
    return min(2 * capacity + 4, MOST_CAPACITY)
