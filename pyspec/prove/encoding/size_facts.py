"""All that the solver is told about sizes of sets and about sums. docs/proving.md lists these facts.

tests/prove/test_size_facts.py evaluates each formula on all small sets. In the intended interpretation every set and
every map has an ident, and a sort is finite.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial

from pyspec.lang.core import types as ty
from pyspec.prove.encoding import order
from pyspec.prove.encoding.logic import Term, Truth, conj, disj, implies, neg, same
from pyspec.prove.encoding.universe import COSTLY, Universe
from pyspec.prove.encoding.values import MapVal, SetVal


class SetSizes:
    """The sizes of the sets of one sort."""

    def __init__(self, u: Universe, sort: ty.Sort) -> None:
        self._u = u
        self._sort = sort
        self._sets = ty.Set(sort)
        self._total = order.some_size(u, sort)

    def measure(self, items: SetVal) -> Term:
        """The size of a set."""
        return self._u.apply(f"len:{self._sort.name}", (self._u.ident(self._sets, items),), ty.Int())

    def assume_overlaps(self) -> None:
        """Adds the facts that large sets have elements, and share some."""
        self._u.measured.add(self._sort)
        size = self.measure
        total = self._total

        def is_bounded(p: SetVal) -> Truth:
            is_whole = implies(size(p) >= total, neg(self._has_element([], [p])))
            return conj((size(p) >= 0, size(p) <= total, is_whole, same(size(p) > 0, self._has_element([p], []))))

        def has_size(count: Term) -> Truth:
            return self._u.quantify("exists", self._sets, lambda p: size(p) == count)

        def is_majority(p: SetVal) -> Truth:
            system = self._u.load(ty.Set(self._sets), f"majority of {self._sort.name}")
            return same(system.contains(p), 2 * size(p) > total)

        self._assume("bounds", 1, is_bounded)
        self._assume("ends", 0, lambda: conj(map(has_size, (0, total))))
        self._assume("majority", 1, is_majority)
        self._assume("excess", 2, lambda p, q: self._overlap([p], [q]))
        self._assume("overlap", 2, lambda p, q: self._overlap([p, q], []))
        self._assume("overlap outside a third", 3, lambda p, q, r: self._overlap([p, q], [r]))
        self._assume(f"{COSTLY} overlap of three", 3, lambda p, q, r: self._overlap([p, q, r], []))
        for count in sorted(self._u.few.get(self._sort, ())):
            self._assume(f"at least {count}", 1, partial(self._has_distinct, count))

    def _has_distinct(self, count: int, p: SetVal) -> Truth:
        def continue_with(*chosen: Term) -> Truth:
            if len(chosen) == count:
                return True
            return p.each("exists", lambda x: conj((*(neg(same(x, y)) for y in chosen), continue_with(*chosen, x))))

        return same(self.measure(p) >= count, continue_with())

    def assume_steps(self) -> None:
        """Adds the facts that one more element makes a set larger by exactly 1."""
        size = self.measure

        def grows(p: SetVal, q: SetVal) -> Truth:
            return implies(conj((size(p) >= size(q), self._has_element([q], [p]))), self._has_element([p], [q]))

        def grows_by_one(p: SetVal, q: SetVal) -> Truth:
            added = self._u.predicate(self._sort, lambda x: conj((p.contains(x), neg(q.contains(x)))))
            has_two = added.each("exists", lambda x: added.each("exists", lambda y: neg(same(x, y))))
            return implies(size(p) > size(q) + 1, has_two)

        self._assume("growth", 2, grows)
        self._assume("growth by one", 2, grows_by_one)

    def _overlap(self, inside: Sequence[SetVal], outside: Sequence[SetVal]) -> Truth:
        """If all the sets together rule out fewer elements than there are, one is left."""
        ruled_out = sum(self._total - self.measure(p) for p in inside) + sum(map(self.measure, outside))
        return implies(ruled_out < self._total, self._has_element(inside, outside))

    def _has_element(self, inside: Sequence[SetVal], outside: Sequence[SetVal]) -> Truth:
        def fits(x: Term) -> Truth:
            return conj((*(p.contains(x) for p in inside), *(neg(p.contains(x)) for p in outside)))

        return self._u.quantify("exists", self._sort, fits)

    def _assume(self, name: str, count: int, law: Callable[..., Truth]) -> None:
        _assume(self._u, self._sort, name, (self._sets,) * count, law)


class Sums:
    """The sums of the maps from one sort to the integers."""

    def __init__(self, u: Universe, sort: ty.Sort) -> None:
        self._u = u
        self._sort = sort
        self._maps = ty.Map(sort, ty.Int())

    def add_up(self, weights: MapVal) -> Term:
        """The sum of a map's values."""
        return self._u.apply(f"sum:{self._sort.name}", (self._u.ident(self._maps, weights),), ty.Int())

    def assume_order(self) -> None:
        """Adds the facts that a larger sum has a larger term, also with one or two terms left out of both."""
        u = self._u

        def has_larger_term(f: MapVal, g: MapVal, *omitted: Term) -> Truth:
            first, second = (self.add_up(h) - sum(map(h.at, omitted)) for h in (f, g))

            def is_larger(x: Term) -> Truth:
                return conj((f.at(x) > g.at(x), *(neg(same(x, y)) for y in omitted)))

            is_repeated = len(omitted) == 2 and same(*omitted)
            return disj((is_repeated, first <= second, u.quantify("exists", self._sort, is_larger)))

        def is_zero(f: MapVal) -> Truth:
            return conj((self.add_up(f) == 0, u.quantify("all", self._sort, lambda x: f.at(x) == 0)))

        _assume(u, self._sort, "sum of zeros", (), lambda: u.quantify("exists", self._maps, is_zero))
        for count, name in enumerate(("larger sum", "larger sum but one", f"{COSTLY} larger sum but two")):
            _assume(u, self._sort, name, (self._maps, self._maps, *(self._sort,) * count), has_larger_term)


def _assume(u: Universe, sort: ty.Sort, name: str, kinds: tuple[ty.Type, ...], law: Callable[..., Truth]) -> None:
    text = f"{sort.name} is finite, and the laws of counting hold for it"
    u.axiom(f"{name} in {sort.name}", text, lambda: u.quantify("all", ty.Tuple(kinds), lambda row: law(*row.items)))
