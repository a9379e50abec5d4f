"""An observed-remove set without tombstones: dots, causal contexts and joins.

It follows Bieniusa, Zawirski, Preguiça, Shapiro, Baquero, Balegas and Duarte, An Optimized Conflict-free Replicated Set
(2012), with the delta mutations of Almeida, Shoker and Baquero (2018). A dot is an actor's name and counter, and
identifies one addition. An element is present while it has a dot. A context is the set of all dots ever seen, so a dot
that is in the context but on no element was removed.

Values are never mutated. The classes are not frozen only because frozen ones are three times as slow to build.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from pyspec.runtime.core.maps import Map

Dot = tuple[str, int]
Element = tuple[bytes, bytes]
"""A key and one of its members."""

NO_DOTS: frozenset[Dot] = frozenset()
EMPTY: Map[Any, Any] = Map()


@dataclass(slots=True, unsafe_hash=True)
class Context:
    """The dots seen: a version vector `upto`, and the dots `beyond` it that arrived out of order."""

    upto: Map[str, int] = EMPTY
    beyond: frozenset[Dot] = NO_DOTS

    def __contains__(self, dot: Dot) -> bool:
        return dot[1] <= self.upto.get(dot[0], 0) or dot in self.beyond

    def next(self, actor: str) -> Dot:
        """Return an actor's next dot. Only that actor may create its dots, or two additions could share one."""
        return (actor, self.upto.get(actor, 0) + 1)

    def add(self, dots: frozenset[Dot]) -> Context:
        """Return this context with more dots."""
        return compact(self.upto, self.beyond | dots)

    def join(self, other: Context) -> Context:
        """Everything that either side has seen."""
        upto = self.upto
        for actor, number in other.upto.items():
            if number > upto.get(actor, 0):
                upto = upto.set(actor, number)
        return compact(upto, self.beyond | other.beyond)


def compact(upto: Map[str, int], beyond: frozenset[Dot]) -> Context:
    """Return a context in which the dots that continue an actor's sequence have moved into the version vector."""
    left = []
    for actor, number in sorted(beyond):
        reached = upto.get(actor, 0)
        if number == reached + 1:
            upto = upto.set(actor, number)
        # A dot after a gap stays separate. Covering the gap would mark unseen additions as removed.
        elif number > reached:
            left.append((actor, number))
    return Context(upto, frozenset(left))


NO_CONTEXT = Context()


@dataclass(slots=True, unsafe_hash=True)
class Shard:
    """A set of elements, as key to member to dots, with its causal context."""

    context: Context = NO_CONTEXT
    keys: Map[bytes, Map[bytes, frozenset[Dot]]] = EMPTY

    def dots(self, element: Element) -> frozenset[Dot]:
        """The dots of an element; none if it is absent."""
        members = self.keys.get(element[0])
        return NO_DOTS if members is None else members.get(element[1], NO_DOTS)

    def put(self, element: Element, dots: frozenset[Dot]) -> Shard:
        """Return this shard with an element's dots replaced. Without dots the element is removed."""
        key, member = element
        members = self.keys.get(key, EMPTY)
        if dots:
            return Shard(self.context, self.keys.set(key, members.set(member, dots)))
        if member not in members:
            return self
        members = members.delete(member)
        return Shard(self.context, self.keys.set(key, members) if members else self.keys.delete(key))

    def elements(self) -> list[Element]:
        """The elements in order."""
        return [(key, member) for key in sorted(self.keys) for member in sorted(self.keys[key])]


NO_SHARD = Shard()


@dataclass(slots=True, unsafe_hash=True)
class Delta:
    """A change, or a whole shard if `whole`: some elements with their dots, and the context these belong to."""

    context: Context
    rows: tuple[tuple[Element, frozenset[Dot]], ...]
    whole: bool = False


def add(
    shard: Shard, actor: str, elements: Iterable[Element]
) -> tuple[Shard, list[tuple[Element, Dot, frozenset[Dot]]]]:
    """Add elements. Return the new shard and, for each element, its new dot and the dots that this replaces."""
    keys, (_, first), added = shard.keys, shard.context.next(actor), []
    for number, element in enumerate(elements, first):
        (key, member), dot = element, (actor, number)
        members = keys.get(key, EMPTY)
        keys = keys.set(key, members.set(member, frozenset((dot,))))
        added.append((element, dot, members.get(member, NO_DOTS)))
    return Shard(Context(shard.context.upto.set(*dot), shard.context.beyond), keys), added


def remove(shard: Shard, element: Element) -> tuple[Shard, Delta]:
    """Remove an element's observed dots. A concurrent addition has another dot, so it survives."""
    delta = Delta(NO_CONTEXT.add(shard.dots(element)), ((element, NO_DOTS),))
    return join(shard, delta), delta


def join(shard: Shard, delta: Delta) -> Shard:
    """The least upper bound of a shard and a change."""
    joined = shard
    for element, theirs in delta.rows:
        joined = joined.put(element, surviving(shard.dots(element), shard.context, theirs, delta.context))
    # Only a whole shard says anything about elements that it does not list: it has removed them or never seen them.
    if delta.whole:
        named = {element for element, _ in delta.rows}
        for element in shard.elements():
            if element not in named:
                joined = joined.put(element, surviving(shard.dots(element), shard.context, NO_DOTS, delta.context))
    return Shard(shard.context.join(delta.context), joined.keys)


def surviving(
    ours: frozenset[Dot], our_context: Context, theirs: frozenset[Dot], their_context: Context
) -> frozenset[Dot]:
    """Return the dots that survive a join: those on both sides, and those that the other side has never seen."""
    kept = [dot for dot in ours if dot in theirs or dot not in their_context]
    # A dot that we have seen and no longer have was removed. Taking it again would resurrect the element.
    kept += [dot for dot in theirs if dot not in our_context]
    return frozenset(kept)


def whole(shard: Shard) -> Delta:
    """The whole shard as a change."""
    return Delta(shard.context, tuple((element, shard.dots(element)) for element in shard.elements()), True)
