"""Computes a projected state graph of a large model. C explores and groups the states; Python decodes only the first
state of each class."""

from __future__ import annotations

import ctypes as c
import dataclasses
import shutil
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from pyspec.check.options import SearchOptions
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.walk import variables_read
from pyspec.model.data.domains import values_of
from pyspec.model.data.values import Value
from pyspec.model.instances.instance import Instance
from pyspec.native.codegen.layout import decode_state
from pyspec.native.codegen.model import Generated, generate
from pyspec.native.data.domains import CannotEmit
from pyspec.native.search.build import build
from pyspec.native.search.code import MANY, Code
from pyspec.native.search.compiled import Compiled, c_options
from pyspec.native.search.explore import Graph, Words
from pyspec.native.search.library import I64, NO_PARENT, S_INTERRUPT, S_TIME, U64, P, Search

MOST_CLASSES = 20_000
WORDS = 1 << 18  # words of the log between two checks of the time limit
FAULTS = {
    -1: "there is not enough memory for the classes",
    -2: "an expression cannot be evaluated in some state",
    -3: "the log of states cannot be read",
    -4: f"there are more than {MOST_CLASSES:,} classes or steps between them",
}


class NoClasses(Exception):
    """The classes could not be found; the message says why."""


class StoppedEarly(NoClasses):
    """A limit or an interrupt ended the work, after this many states were found."""

    def __init__(self, message: str, states: int) -> None:
        super().__init__(message)
        self.states = states


class FailedStep(NoClasses):
    """A step has an evaluation error, which may be the overflow of a default capacity."""


@dataclass(frozen=True)
class StateClass:
    """The states in which the expression has one value: their number, the first one, and the member for which it has
    that value. `run` returns the states of a shortest trace to it, and `position` is its place in the log."""

    states: int
    first: dict[str, Value]
    member: int
    run: Callable[[], list[dict[str, Value]]]
    position: int


@dataclass(frozen=True)
class Classes:
    """All classes in order of discovery. `steps` maps a pair of classes to the names of the actions between them."""

    classes: tuple[StateClass, ...]
    steps: dict[tuple[int, int], tuple[str, ...]]
    states: int
    #: For each two classes and number of an action, the log positions before and after the first such step.
    first_steps: dict[tuple[int, int, int], tuple[int, int]]
    #: By log position, the states on the way to each first state and step, with the position of the parent.
    records: dict[int, tuple[Words, int]]
    decode: Callable[[Words], dict[str, Value]]
    taken: int  # the number of all steps
    beyond: bool  # whether a step leaves the model's limit


def split_view(instance: Instance, by_member: bool) -> tuple[core.Expr, ...]:
    """The expressions that classify states by an instance's view: the view, or its value for each member."""
    view = instance.view
    assert view is not None
    if not by_member or not isinstance(view.type, ty.Map):
        return (view,)
    keys = (core.Lit(view.type.key, key) for key in values_of(view.type.key))
    if isinstance(view, core.MapComp):
        return tuple(core.LetExpr(view.type.value, view.var, key, view.body) for key in keys)
    return tuple(core.Op(view.type.value, "map.at", (view, key)) for key in keys)


def classify(
    instance: Instance,
    expressions: tuple[core.Expr, ...],
    max_seconds: float,
    progress: Callable[[int], object],
    *,
    max_states: int | None = None,
    threads: int | None = None,
) -> Classes:
    """The classes of all states of an instance by one expression, or by one for each member of a sort. `progress` is
    called with the number of states, and may raise KeyboardInterrupt.

    Raises NoClasses, CannotEmit and CannotBuild.
    """
    began = time.monotonic()
    whole = dataclasses.replace(instance, view=None, spec=dataclasses.replace(instance.spec, properties=()))
    try:
        made = generate(whole, False, expressions)
    except RecursionError:
        raise CannotEmit("expressions or statements are nested too deeply") from None
    library = build(made.source, draft=max_states is not None and max_states < MANY)
    functions = {function.name: function for function in whole.spec.functions}
    variables = {name for expression in expressions for name in variables_read(expression, functions)}
    folder = tempfile.mkdtemp(prefix="pyspec-")
    try:
        asked = SearchOptions(
            symmetry=False, only=(), keep_going=True, whole=True, max_states=max_states, threads=threads
        )
        options = c_options(asked, made, folder)  # kept as long as the search
        with Search(library.handle, made, options) as search:
            _find_states(search, began + max_seconds, progress)
            mask = Graph(whole, Compiled(made, Code(library), 0.0), search).find_bits(variables)
            return _Classifier(library.handle, made, search, began + max_seconds).classes(mask)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def _find_states(search: Search, end: float, progress: Callable[[int], object]) -> None:
    search.start()
    while not search.wait(0.1):
        try:
            progress(search.progress().distinct)
        except KeyboardInterrupt:
            search.stop(S_INTERRUPT, at_once=True)
        if time.monotonic() > end:
            search.stop(S_TIME, at_once=True)
    state = search.progress()
    if state.stop:
        raise StoppedEarly(f"the search stopped early, after {state.distinct:,} states", state.distinct)
    if search.finding(len(search.made.properties) + 1) is not None:
        raise FailedStep("an evaluation error ended the search")


class _Classifier:
    """Groups the states of a finished search into classes."""

    def __init__(self, library: c.CDLL, made: Generated, search: Search, end: float) -> None:
        self.lib, self.made, self.search, self.end = library, made, search, end
        self.records: dict[int, tuple[Words, int]] = {}
        library.classes_open.restype = P
        library.classes_build.restype = I64

    def classes(self, mask: Words) -> Classes:
        """Computes all classes. They depend only on the bits of a state that are in `mask`."""
        handle = P(self.lib.classes_open(self.search.handle, U64(MOST_CLASSES), (U64 * len(mask))(*mask)))
        if not handle:
            raise NoClasses(FAULTS[-1])
        try:
            while left := self.lib.classes_build(handle, U64(WORDS)):
                if left < 0:
                    raise NoClasses(FAULTS[left])
                if time.monotonic() > self.end:
                    raise StoppedEarly("time ran out while the states were grouped", self.search.progress().distinct)
            sizes = (U64 * 4)()
            self.lib.classes_count(handle, sizes)
            found, steps = (U64 * (4 * sizes[0]))(), (U64 * (6 * sizes[1] or 1))()
            self.lib.classes_read(handle, found, steps)
        finally:
            self.lib.classes_close(handle)
        return self._read(list(found), list(steps)[: 6 * sizes[1]], sizes[2], bool(sizes[3]))

    def _read(self, found: list[int], steps: list[int], taken: int, beyond: bool) -> Classes:
        classes = tuple(self._class(*found[i + 1 : i + 4]) for i in range(0, len(found), 4))
        named: dict[tuple[int, int], dict[str, None]] = {}
        first_steps = {}
        for i in range(0, len(steps), 6):
            source, target, action, before, after = steps[i : i + 5]
            named.setdefault((source, target), {})[self.made.actions[action]] = None
            first_steps[source, target, action] = (before, after)
            self._keep_trace(before)
            self._keep_trace(after)
        actions = {pair: tuple(names) for pair, names in named.items()}
        states = self.search.progress().distinct
        return Classes(classes, actions, states, first_steps, self.records, self._decode, taken, beyond)

    def _class(self, first: int, states: int, member: int) -> StateClass:
        self._keep_trace(first)
        return StateClass(
            states, self._decode(self.records[first][0]), member, partial(self._decode_trace, first), first
        )

    def _keep_trace(self, position: int) -> None:
        """Copies a state and its ancestors from the log, which goes with the search."""
        while position != NO_PARENT and position not in self.records:
            words, parent = self.search.record(position)
            self.records[position] = (tuple(words), parent)
            position = parent

    def _decode_trace(self, position: int) -> list[dict[str, Value]]:
        states = []
        while position != NO_PARENT:
            words, position = self.records[position]
            states.append(self._decode(words))
        return states[::-1]

    def _decode(self, words: Words) -> dict[str, Value]:
        return decode_state(self.made.em, self.made.layout, list(words))
