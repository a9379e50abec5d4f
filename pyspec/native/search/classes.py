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

from pyspec.check.options import SearchOptions
from pyspec.lang import core
from pyspec.model.data.values import Value
from pyspec.model.instances.instance import Instance
from pyspec.native.codegen.layout import decode_state
from pyspec.native.codegen.model import Generated, generate
from pyspec.native.data.domains import CannotEmit
from pyspec.native.search.build import build
from pyspec.native.search.compiled import c_options
from pyspec.native.search.library import I64, S_INTERRUPT, S_TIME, U64, P, Search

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


class FailedStep(NoClasses):
    """A step has an evaluation error, which may be the overflow of a default capacity."""


@dataclass(frozen=True)
class StateClass:
    """The states in which the expression has one value: their number, the first one, and the member for which it has
    that value. `run` returns the states of a shortest trace to it."""

    states: int
    first: dict[str, Value]
    member: int
    run: Callable[[], list[dict[str, Value]]]


@dataclass(frozen=True)
class Classes:
    """All classes in order of discovery. `steps` maps a pair of classes to the names of the actions between them."""

    classes: tuple[StateClass, ...]
    steps: dict[tuple[int, int], tuple[str, ...]]
    states: int


def classify(
    instance: Instance, expressions: tuple[core.Expr, ...], max_seconds: float, progress: Callable[[int], object]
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
    library = build(made.source).handle
    folder = tempfile.mkdtemp(prefix="pyspec-")
    try:
        asked = SearchOptions(symmetry=False, only=(), keep_going=True, whole=True)
        options = c_options(asked, made, folder)  # kept as long as the search
        with Search(library, made, options) as search:
            _find_states(search, began + max_seconds, progress)
            return _Classifier(library, made, search, began + max_seconds).classes()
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
        raise NoClasses(f"the search stopped early, after {state.distinct:,} states")
    if search.finding(len(search.made.properties) + 1) is not None:
        raise FailedStep("an evaluation error ended the search")


class _Classifier:
    """Groups the states of a finished search into classes."""

    def __init__(self, library: c.CDLL, made: Generated, search: Search, end: float) -> None:
        self.lib, self.made, self.search, self.end = library, made, search, end
        library.classes_open.restype = P
        library.classes_build.restype = I64

    def classes(self) -> Classes:
        """Computes all classes."""
        handle = P(self.lib.classes_open(self.search.handle, U64(MOST_CLASSES)))
        if not handle:
            raise NoClasses(FAULTS[-1])
        try:
            while left := self.lib.classes_build(handle, U64(WORDS)):
                if left < 0:
                    raise NoClasses(FAULTS[left])
                if time.monotonic() > self.end:
                    raise NoClasses("time ran out while the states were grouped")
            sizes = (U64 * 2)()
            self.lib.classes_count(handle, sizes)
            found, steps = (U64 * (4 * sizes[0]))(), (U64 * (3 * sizes[1] or 1))()
            self.lib.classes_read(handle, found, steps)
        finally:
            self.lib.classes_close(handle)
        return self._read(list(found), list(steps)[: 3 * sizes[1]])

    def _read(self, found: list[int], steps: list[int]) -> Classes:
        classes = tuple(self._class(*found[i + 1 : i + 4]) for i in range(0, len(found), 4))
        named: dict[tuple[int, int], dict[str, None]] = {}
        for i in range(0, len(steps), 3):
            source, target, action = steps[i : i + 3]
            named.setdefault((source, target), {})[self.made.actions[action]] = None
        return Classes(classes, {pair: tuple(names) for pair, names in named.items()}, self.search.progress().distinct)

    def _class(self, first: int, states: int, member: int) -> StateClass:
        chain, made = self.search.chain(first), self.made

        def run() -> list[dict[str, Value]]:
            return [decode_state(made.em, made.layout, words) for words in chain]

        return StateClass(states, decode_state(made.em, made.layout, chain[-1]), member, run)
