"""The atoms over some subjects. An atom is false where one of its terms has no value."""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.typeops import BOOL, INT, value_type
from pyspec.lang.core.walk import expressions
from pyspec.prove.lemmas.derived import formulas as f
from pyspec.prove.lemmas.derived.events import list_literals
from pyspec.prove.lemmas.subjects.predicates import LemmaSide, StatedCondition
from pyspec.prove.lemmas.subjects.terms import ONE, POSITIONS, ZERO, Scope, Subject, SubjectTerm, combine
from pyspec.prove.lemmas.vocabulary import domain, op

#: For one predicate or kind of message: the most choices of arguments that are looked at, and that are kept.
MOST_TRIED, MOST_KEPT = 2000, 16


class PricedAtom(NamedTuple):
    """An atom, and how unlikely it is to be in a lemma that can be proved."""

    expr: core.Expr
    cost: int
    side: LemmaSide = "any"
    is_of_quorum: bool = False


class AtomLister:
    """Lists the atoms that mention all subjects of a scope."""

    def __init__(self, spec: core.Spec, scope: Scope, terms: Sequence[SubjectTerm]) -> None:
        self._scope = scope
        self._subjects = frozenset(scope)
        self._networks = {var.name for var in spec.vars if var.kind in ("pool", "channel")}
        self._timers = {var.name for var in spec.vars if var.timing}
        self._terms = terms
        self._by_type: dict[ty.Type, list[SubjectTerm]] = defaultdict(list)
        for term in terms:
            is_opaque = term.root in self._networks and isinstance(term.type, ty.Map | ty.Seq | ty.Union | ty.Int)
            if term.root not in self._timers and not is_opaque and (term.subjects or not isinstance(term.type, ty.Map)):
                self._by_type[value_type(term.type)].append(term)

    def list_atoms(self, predicates: Sequence[StatedCondition]) -> Iterator[PricedAtom]:
        """Tests of one term, comparisons, membership, and the predicates."""
        for term in self._terms:
            if term.subjects == self._subjects and not (term.guards and term.root in self._timers):
                yield from (_price(test, cost, term) for test, cost in _list_tests(term))
            if isinstance(term.type, ty.Set | ty.Bag):
                yield from self._list_members(term, term.type.item)
        for terms in list(self._by_type.values()):
            if 2 * max((len(term.subjects) for term in terms), default=0) < len(self._scope):
                continue
            for pair in filter(self._covers, itertools.combinations(terms, 2)):
                if _are_comparable(pair[0].type, pair[1].type):
                    side: LemmaSide = "conclusion" if isinstance(pair[0].type, ty.Option | ty.Set) else "any"
                    yield from (
                        _price(test, cost, *pair)._replace(side=side) for test, cost in _list_comparisons(*pair)
                    )
        for function, side, is_of_quorum in predicates:
            choices = [self._list_values(of) for _, of in function.params]
            for args in self._choose(choices):
                call = core.Call(BOOL, function.name, tuple(arg.expr for arg in args))
                # What holds while a quorum is still possible says more than what holds once it is there.
                cost = 14 if is_of_quorum and side != "premise" else 11
                yield _price(call, cost, *args)._replace(side=side, is_of_quorum=is_of_quorum)
        match self._scope:
            case (subject,) if subject.source and isinstance(subject.source.type, ty.Bag):
                if not subject.source.subjects:
                    yield PricedAtom(op("lt", ONE, op("bag.count", subject.source.expr, subject.local, of=INT)), 10)

    def _covers(self, terms: Sequence[SubjectTerm]) -> bool:
        return not self._subjects.difference(*(term.subjects for term in terms))

    def _list_values(self, of: ty.Type) -> list[SubjectTerm]:
        values = [term for term in self._by_type[value_type(of)] if _are_comparable(of, term.type)]
        return values + [SubjectTerm(literal, of) for literal in list_literals(of)]

    def _choose(self, choices: Sequence[Sequence[SubjectTerm]]) -> list[tuple[SubjectTerm, ...]]:
        """The simplest rows of arguments."""
        if sum(max((len(term.subjects) for term in terms), default=0) for terms in choices) < len(self._scope):
            return []
        rows = filter(self._covers, itertools.islice(itertools.product(*choices), MOST_TRIED))
        return sorted(rows, key=lambda row: sum(not term.is_key for term in row) - len(set(row)))[:MOST_KEPT]

    def _list_members(self, holder: SubjectTerm, item: ty.Type) -> Iterator[PricedAtom]:
        members = f.make_set(holder.expr)
        for value in self._list_values(item):
            if self._covers((holder, value)):
                yield _price(op("set.in", value.expr, members), 10, holder, value)
        if not isinstance(item, ty.Record) or holder.subjects or len(self._scope) > 2:
            return
        if any(subject.source and subject.source.expr == holder.expr for subject in self._scope):
            return  # "each message has a predecessor" proves things only where chains are short
        anything = SubjectTerm(f.TRUE, BOOL)
        for row in self._choose([self._list_values(of) for _, of in item.fields]):
            if isinstance(holder.type, ty.Set) and all(
                of == term.type for (_, of), term in zip(item.fields, row, strict=True)
            ):
                is_sent = op("set.in", core.RecordExpr(item, tuple(term.expr for term in row)), members)
                yield _price(is_sent, 11, *row)._replace(side="conclusion")
        for row in self._choose([[anything, *self._list_values(of)] for _, of in item.fields]):
            if anything in row:
                member = core.Local(item, "some_member")
                pairs = zip(f.list_components(member), row, strict=True)
                fits = f.connect("and", (op("eq", field, term.expr) for field, term in pairs if term is not anything))
                yield _price(core.Quant(BOOL, "exists", member.name, members, fits), 22, *row)._replace(
                    side="conclusion"
                )


def _are_comparable(first: ty.Type, second: ty.Type) -> bool:
    """Numbers with unrelated bounds, such as a round and an amount, are not."""
    if isinstance(first, ty.Range) and isinstance(second, ty.Range):
        if POSITIONS in (first, second):
            return first == second
        return _list_constants(first) == _list_constants(second)
    return True


def _list_constants(numbers: ty.Range) -> set[str]:
    if isinstance(numbers.hi, int):
        return set()
    return {part.name for part in expressions(numbers.hi) if isinstance(part, core.Const)}


def _price(test: core.Expr, cost: int, *terms: SubjectTerm) -> PricedAtom:
    guards = combine(test, terms).guards
    return PricedAtom(f.connect("and", (*guards, test)), cost + sum(not term.is_key for term in terms))


def _list_tests(term: SubjectTerm) -> Iterator[tuple[core.Expr, int]]:
    value = term.expr
    match term.type:
        case ty.Bool():
            yield value, 9
        case ty.Enum():
            yield from ((op("eq", value, member), 9) for member in list_literals(term.type))
        case ty.Option():
            yield op("ne", value, core.Lit(value.type, None)), 13
        case ty.Union(cases=cases):
            yield from ((core.IsCase(BOOL, value, case.name), 9) for case in cases)
        case ty.Int() | ty.Range():
            yield op("lt", ZERO, value), 12
        case ty.Set(item=ty.Sort() as sort):
            yield op("eq", value, domain(sort)), 20
        case ty.Seq(item=ty.Union(cases=cases)):
            place = Subject(core.Local(INT, "some_place"), POSITIONS, term)
            item = op("seq.at", value, place.local, of=term.type.item)
            for case in cases:
                yield (
                    core.Quant(BOOL, "exists", place.gen.var, place.gen.domain, core.IsCase(BOOL, item, case.name)),
                    12,
                )


def _list_comparisons(first: SubjectTerm, second: SubjectTerm) -> Iterator[tuple[core.Expr, int]]:
    left = first.expr
    right = second.expr
    if isinstance(first.type, ty.Map | ty.Bag):
        return
    is_ordered = isinstance(first.type, ty.Int | ty.Range) or (isinstance(first.type, ty.Sort) and first.type.ordered)
    if first.type != BOOL or first.is_key or second.is_key:
        yield op("eq", left, right), 16 if isinstance(first.type, ty.Bool | ty.Enum | ty.Set) else 10 + is_ordered
    for small, large in ((left, right), (right, left)):
        if is_ordered:
            yield op("lt", small, large), 10
            if first.guards or second.guards:  # otherwise it is the negation of another atom
                yield op("le", small, large), 10
        elif not (isinstance(first.type, ty.Record) and first.type.message):
            yield from ((test, 12) for test in f.make_at_most(small, large))
