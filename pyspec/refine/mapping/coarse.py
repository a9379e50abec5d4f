"""Whole runs against a further specification, whose steps are larger than those of one node.

Where a quorum acts in one step, no single step of a node is one of the specification. But a run can be put into another
order in which each node does what it did, round by round (Elrad and Francez, Decomposition of distributed programs into
communication-closed layers, 1982). That takes the whole run, and knowing which steps a crash has undone.
"""

import math
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any, ClassVar, TypeVar

from pyspec.model.data.values import Atom, Value, show
from pyspec.refine.mapping.abstraction import Abstraction, Step
from pyspec.refine.mapping.origin import spec_path
from pyspec.refine.specification.abstract import Abstract, Beyond
from pyspec.refine.specification.walk import Position, Refused, Walk
from pyspec.runtime.core.effects import Persist, Rewrite

T = TypeVar("T")
VALUES = 64
"""The most elements of a sort."""


@cache
def _instance(spec: Path, sizes: tuple[tuple[str, object], ...]) -> tuple[Abstract, Position]:
    """No property is evaluated: nothing but the specification's own steps is taken."""
    abstract = Abstract(spec, None, {"capacity set": 1 << 16, **dict(sizes)}, watched=frozenset())
    return abstract, Position(next(iter(abstract.machine.initial())))


class CoarseMapping:
    """One run. A subclass gives `follow`; `step` is the one that it is at, `calls` are those of the clients."""

    spec: ClassVar[str]
    role: ClassVar[str]
    walk: Walk
    until = math.inf
    """When to stop, on the monotonic clock."""

    def __init__(self, mapping: Abstraction, calls: Sequence[Any] = ()) -> None:
        self.nodes, self.faulty, self.calls = mapping.nodes, mapping.faulty, calls
        self.step: Step | None = None
        self._values: dict[object, int] = {}

    def follow(self, steps: list[Step]) -> None:
        """Take the moves that the steps of the correct nodes are; raises Refused, or Beyond."""
        raise NotImplementedError

    def begin(self, sizes: Mapping[str, object], **start: Any) -> None:
        """Begin a walk with a member of the role for each of `nodes`; `start` is what initial states leave open."""
        abstract, first = _instance(
            spec_path(type(self), self.spec), tuple({self.role: len(self.nodes), **sizes}.items())
        )
        self.walk = Walk(abstract, replace(first, state=first.state.but(**start)), frozenset())

    def through(self, steps: Iterable[Step]) -> Iterator[Step]:
        """Steps one by one, so that a report can name the one that is wrong."""
        for step in self.in_time(steps):
            self.step = step
            yield step

    def in_time(self, things: Iterable[T]) -> Iterator[T]:
        """Raises Beyond when the time for judging is up."""
        for thing in things:
            if time.monotonic() > self.until:
                raise Beyond("the time is up")
            yield thing

    def atom(self, node: str) -> Atom:
        """The member of the role that a node is."""
        place = self.nodes.index(node)
        return Atom(self.role, place, f"{self.role}{place + 1}")

    def value(self, thing: object) -> Atom:
        """Everything is its own element of the sort `Value`, as long as there are enough."""
        place = self._values.setdefault(thing, len(self._values)) % VALUES
        return Atom("Value", place, f"Value{place + 1}")

    def field(self, node: str, name: str) -> Any:
        """A variable of the role, at a node."""
        return self.walk.get(f"{self.role}.{name}", self.atom(node))

    def same(self, what: str, wanted: Value, found: Value) -> None:
        """Raises Refused unless the specification has what the implementation has."""
        if wanted != found:
            lines = [f"{what}: the specification has {show(wanted)}, the implementation {show(found)}"]
            raise Refused("the states differ", lines)


def with_losses(steps: Iterable[Step]) -> list[Step]:
    """The steps of a run; in each life, those from the first write on that the next one did not find are `lost`."""
    found = list(steps)
    lives: dict[str, list[tuple[int, list[Any], int]]] = {}  # after each step: the records of its disk, and how many
    for place, step in enumerate(found):
        if step.event is None:
            for earlier, records, count in reversed(lives.get(step.node, [])):
                if count == len(step.records) and tuple(records[:count]) == step.records:
                    break
                found[earlier] = replace(found[earlier], lost=True)
            lives[step.node] = []
        life = lives.setdefault(step.node, [])
        disk = life[-1][1] if life else list(step.records if step.event is None else ())
        for effect in step.effects:
            if isinstance(effect, Persist | Rewrite):
                disk = disk if isinstance(effect, Persist) else []
                disk += effect.records
        life.append((place, disk, len(disk)))
    return found
