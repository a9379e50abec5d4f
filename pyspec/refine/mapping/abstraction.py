"""The abstraction: how a state of the implementation reads as one of the specification, and which moves a step is."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, ClassVar, Self, TypeVar

from pyspec.model.data.values import Atom, Rec, Value
from pyspec.refine.mapping import origin
from pyspec.refine.specification.abstract import Abstract
from pyspec.refine.specification.walk import Walk
from pyspec.runtime.core.effects import Effect, Event, Persist, Receive, Send
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.core.signing import Keys

T = TypeVar("T")
View = dict[tuple[Any, ...], Value]
"""Some of the specification's state: the variable, and the keys of the cell in it, with the value."""


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a core. `event` is None where the node booted, and `before` then is None too.

    `durable` counts the writes of this life that had reached the disk before the step. That it is `lost`,
    undone by a crash, is known in whole runs only; its `moment`, in seconds, in the simulator and in traces.
    """

    node: str
    event: Event | None
    before: Any
    after: Any
    effects: tuple[Effect, ...]
    durable: int = 0
    records: tuple[Any, ...] = ()
    lost: bool = False
    moment: float = 0.0

    @property
    def message(self) -> Any:
        """What the step has received, if anything."""
        return self.event.message if isinstance(self.event, Receive) else None

    def sent(self, kind: type[T]) -> list[tuple[str, T]]:
        """The messages of a kind that it sends, each after its target."""
        return [(one.to, one.message) for one in self.effects if type(one) is Send and isinstance(one.message, kind)]

    def written(self, kind: type[T]) -> list[T]:
        """The records of a kind that it adds to the disk."""
        persisted = (record for one in self.effects if type(one) is Persist for record in one.records)
        return [record for record in persisted if isinstance(record, kind)]


class Abstraction:
    """The part of a mapping that judges. Subclasses give `view` and `follow`, and what else their protocol needs."""

    protocol: ClassVar[Protocol]
    spec: ClassVar[str]
    model: ClassVar[str | None] = None
    sizes: ClassVar[Mapping[str, object]] = {}
    start: ClassVar[Mapping[str, Value]] = {}
    """The initial state that is meant, where there are several: values of variables."""
    small_sizes: ClassVar[Mapping[str, object]] = {}
    nodes: ClassVar[tuple[str, ...]] = ("n1", "n2", "n3")
    role: ClassVar[str | None] = None
    """The role of the specification whose members are the nodes."""
    crash: ClassVar[str | None] = None
    """The action of the specification that a restart is."""
    free: ClassVar[frozenset[str]] = frozenset()
    """Variables of the specification that may be given any value before a move, because it leaves them open."""
    elsewhere: ClassVar[Mapping[str, str]] = {}
    """Actions of the specification that the cores never take, and why."""
    history: ClassVar[tuple[str, ...]] = ()
    """Variables of the specification that tell what was, not what a node knows: places that differ in them differ."""
    unwatched: ClassVar[frozenset[str]] = frozenset()
    """Properties of the specification that are not evaluated on the way, because they cost too much at these sizes:
    they follow from the specification's own steps."""
    watched: ClassVar[frozenset[str] | None] = None
    """The only properties that are evaluated on the way, where most would be `unwatched`."""
    hears: ClassVar[bool] = True
    """Whether properties about messages are evaluated on the way. Where `free` is empty, they follow from the steps."""
    costly: ClassVar[frozenset[str]] = frozenset()
    """Invariants that cost too much in long runs: they are evaluated in worlds, and in some walks."""
    live_sizes: ClassVar[Mapping[str, object]] = {}
    """Sizes, where the traces of real processes need larger ones."""
    live_unwatched: ClassVar[frozenset[str]] = frozenset()
    """Properties that cost too much at those sizes."""
    faulty: ClassVar[frozenset[str]] = frozenset()
    """Nodes that do what they like: see `pyspec.refine.checker.liars`."""
    written: ClassVar[str] = "MAPPING"
    """How a test that was saved writes this mapping."""
    signing: ClassVar[Keys] = Keys()
    """Who signs how in the runs that are judged."""
    symmetric: ClassVar[bool] = True
    """Whether names of nodes are names only: not where a protocol compares them."""

    @property
    def spec_path(self) -> Path:
        """The file of `spec`: beside the mapping, or in the library."""
        return origin.spec_path(type(self), self.spec)

    def load(self) -> Abstract:
        """The specification, large enough for a campaign."""
        return Abstract(self.spec_path, self.model, self.sizes, self.unwatched, self.start, self.hears, self.watched)

    def small(self) -> Abstract:
        """The specification in a model small enough to list its states."""
        return Abstract(self.spec_path, self.model, self.small_sizes, frozenset(), self.start)

    @cached_property
    def abstract(self) -> Abstract:
        """The specification as it is followed."""
        return self.load()

    def of(self, count: int) -> Self:
        """The mapping for a cluster of so many nodes."""
        if count == len(self.nodes):
            return self
        if count not in self._sized:
            nodes = tuple(f"n{number}" for number in range(1, count + 1))
            kind = type(self)
            self._sized[count] = type(kind.__name__, (kind,), {"nodes": nodes, **self.resized(count)})()
        return self._sized[count]

    def resized(self, count: int) -> dict[str, Any]:
        """The attributes that differ in a cluster of so many nodes."""
        return {"sizes": dict(self.sizes) | ({self.role: count} if self.role in self.sizes else {})}

    def living(self, count: int, faulty: frozenset[str] = frozenset(), signing: Keys | None = None) -> Self:
        """The mapping for the traces of so many real processes, some of which are faulty."""
        kind = type(small := self.of(count))
        sizes = {**small.sizes, **self.live_sizes}
        changed: dict[str, Any] = {"nodes": small.nodes, "sizes": sizes}
        changed |= {"unwatched": self.unwatched | self.live_unwatched}
        changed |= {"faulty": faulty, "signing": signing or self.signing}
        found: Self = type(kind.__name__, (kind,), changed)()
        return found

    @cached_property
    def _sized(self) -> dict[int, Self]:
        return {}

    def size(self, name: str) -> int:
        """A constant of the specification as it is followed."""
        found = self.sizes[name]
        assert isinstance(found, int)
        return found

    def atom(self, node: str) -> Atom:
        """The member of the role that a node is."""
        assert self.role is not None
        return self.abstract.atom(self.role, f"{self.role}{self.nodes.index(node) + 1}")

    def view(self, walk: Walk, node: str, state: Any) -> View:
        """What a node's state says about the state of the specification."""
        raise NotImplementedError

    def says(self, walk: Walk, node: str, to: str, message: Any) -> tuple[Rec, ...]:
        """The messages of the specification that a message of the implementation stands for."""
        return ()

    def follow(self, walk: Walk, step: Step) -> None:
        """Take the moves of the specification that a step of the implementation is."""
        raise NotImplementedError

    def kept(self, node: str, state: Any) -> View:
        """What else must survive a crash: values under names of the mapping's own, which the specification lacks."""
        return {}

    def restarted(self, walk: Walk, step: Step) -> None:
        """Moves after the specification's crash, when a node has booted with what its disk held."""

    def durable(self, node: str, to: str, message: Any) -> frozenset[str]:
        """The stable variables that a message (or, with `to` empty, an answer to a client) speaks for."""
        return frozenset()

    def alike(self, state: Any) -> Any:
        """A state as a hashable value in which nodes occur by their names only, for exploration up to names."""
        return self.protocol.canonical(state)

    def beyond(self, state: Any) -> bool:
        """Whether a node has come so far that the specification's sizes do not reach."""
        return False

    def glance(self, step: Step) -> None:
        """A cheap look at every step, also of scouts and beyond the specification's sizes; raises Rejection."""

    def demands(self, walk: Walk, step: Step) -> Iterator[str]:
        """What else is wrong with a step: properties beside the specification."""
        yield from ()
