"""Records how enum variables change in a model's steps, to decide which transitions occur."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cache, partial

from pyspec.base.diagnostics import SpecError
from pyspec.check import driver
from pyspec.check.options import NativeUnavailable, SearchOptions
from pyspec.draw.analysis.explored import SMALL, interpret
from pyspec.draw.analysis.loops import Probes, Seen, with_probes
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.values import Atom, Map
from pyspec.model.instances.instance import Instance

#: The maximum number of states to expand. It is not a time limit, so the diagram is the same on any machine.
MOST = 60_000
#: The same, where the native engine cannot run.
MOST_INTERPRETED = 3_000


@dataclass
class Observed:
    """The observed transitions of each variable. If `complete`, all steps were explored, so no other transition
    occurs. Self-loops are recorded only if they were asked for."""

    met: dict[str, set[Seen]] = field(default_factory=dict)
    complete: bool = False

    def of(self, var: str) -> set[Seen]:
        """The changes of one variable."""
        return self.met.get(var, set())

    def covers(self, wanted: dict[str, set[Seen]]) -> bool:
        """Whether all these transitions were observed."""
        return all(seen <= self.of(var) for var, seen in wanted.items())


def observe(instance: Instance, names: Sequence[str], wanted: dict[str, set[Seen]]) -> Observed:
    """Explores an instance until every wanted change was seen, the model is exhausted, or MOST states are expanded."""
    found = Observed({name: set() for name in names})
    probes = with_probes(instance, wanted)[1]
    instance = instance.derive(lambda plain: with_probes(plain, wanted)[0])
    try:
        widened = _interpret(instance, found, probes, SMALL)
        if found.complete or found.covers(wanted):
            return found
        try:
            if _native(widened, found, wanted, probes):
                from pyspec.native.search import engine

                engines = driver.EngineChoice(partial(engine.check, fallback=False))
                _native(driver.make_room(widened, SearchOptions(max_states=MOST + 1), engines), found, wanted, probes)
        except (NativeUnavailable, SpecError):
            _interpret(widened, found, probes, MOST_INTERPRETED)
    except EvaluationError:
        pass  # what was observed before the error does occur
    return found


def _interpret(instance: Instance, found: Observed, probes: Probes, max_states: int) -> Instance:
    """Observes with the interpreter, and returns the instance with the room that it needed. Raises EvaluationError."""
    explored = driver.explore(instance, partial(interpret, max_states=max_states, deadline=float("inf")))
    actions = [runner.name for runner in explored.machine.runners]
    states = [state.values() for state in explored.states]
    for name, met in found.met.items():
        values = [state[name] for state in states]
        steps = {(values[source], values[target], action) for source, action, target in explored.transitions()}
        for old, new, action in steps:
            met.update(_transitions(name, old, new, actions[action], probes))
    found.complete = explored.complete
    return explored.instance


def _native(instance: Instance, found: Observed, wanted: dict[str, set[Seen]], probes: Probes) -> bool:
    """Observes with the native engine, with symmetry reduction: all states of an orbit have the same changes.

    Returns whether an evaluation error ended the search too early.
    """
    from pyspec.native.search.explore import explore

    whole = dataclasses.replace(instance, view=None)
    with explore(whole, symmetry=True, max_states=MOST + 1) as graph:
        values = cache(lambda words: [graph.value(name, words) for name in found.met])  # most states recur
        for number, steps in enumerate(graph.changes(list(found.met))):
            if number >= MOST:
                return False
            for before, edge in steps:
                for (name, met), old, new in zip(found.met.items(), values(before), values(edge.words)):
                    met.update(_transitions(name, old, new, edge.action, probes))
            if number % 512 == 0 and found.covers(wanted):
                return False
        found.complete = graph.complete
        return not graph.complete and graph.distinct <= MOST


def _transitions(name: str, old: object, new: object, action: str, probes: Probes) -> list[Seen]:
    """The transitions of a variable that one step shows."""
    if action in probes:
        var, loop = probes[action]
        return [loop] if var == name else []
    return [(p, q, action) for p, q in changed(old, new)]


def changed(old: object, new: object) -> Iterator[tuple[str, str]]:
    """The (old, new) pairs of enum members by which two values of a variable differ."""
    return ((p, q) for p, q in _pairs(old, new) if p != q)


def _pairs(old: object, new: object) -> Iterator[tuple[str, str]]:
    """The (old, new) pair of enum members of a variable, or of each of its entries."""
    if isinstance(old, Atom) and isinstance(new, Atom):
        yield old.name, new.name
    elif isinstance(old, Map) and isinstance(new, Map):
        for key in old:
            yield from _pairs(old[key], new[key])
