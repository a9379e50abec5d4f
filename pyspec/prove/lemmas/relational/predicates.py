"""The predicates that lemmas about a relational specification are made of. Their parameters range over sorts."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from typing import NamedTuple

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.model.instances.walk import expressions, reads, type_parts
from pyspec.prove.lemmas import mined
from pyspec.prove.lemmas.vocabulary import BOOL, op, predicates

#: Whether a literal with some truth value is tried: from the start, only with fewer other literals, or not at all.
EARLY, LATE, NEVER = 0, 1, 2


class Predicate(NamedTuple):
    """A condition, how hard it is to read, and when its negative and its positive literals are tried."""

    condition: mined.Predicate
    cost: int
    tiers: tuple[int, int]

    @property
    def sorts(self) -> tuple[ty.Sort, ...]:
        """The sorts of the parameters."""
        return tuple(param.type for param in self.condition.params if isinstance(param.type, ty.Sort))


def is_relational(spec: core.Spec) -> bool:
    """Whether the state has sorts, but no numbers, sequences, bags or unions; and there are no hints or step
    properties."""
    plain = all(_is_finite(var.type) for var in spec.vars if var.kind != "budget")
    return plain and bool(spec.sorts) and not any(prop.kind in ("hint", "step") for prop in spec.properties)


def _is_finite(of: ty.Type) -> bool:
    return not isinstance(of, ty.Int | ty.Range | ty.Seq | ty.Bag | ty.Union) and all(map(_is_finite, type_parts(of)))


def vocabulary(spec: core.Spec, idle: set[str]) -> list[Predicate]:
    """The predicates of a specification, the simplest first. Those about `idle` variables, on which the behaviour does
    not depend, are tried late unless the variable is a ghost."""
    idle = idle - {var.name for var in spec.vars if var.ghost}
    roots: list[core.Expr] = [core.StateVar(var.type, var.name) for var in spec.vars]
    roots += [core.Const(d.type, d.name) for d in spec.consts if d.quorum is None and _is_finite(d.type)]
    terms = [term for root in roots for term in _terms(root, itertools.count())]
    both, positive, negative = (EARLY, EARLY), (NEVER, EARLY), (LATE, NEVER)
    groups = [
        (mined.normalized([atom for term in terms for atom in _facts(term)], most=6), 2, both),
        (mined.normalized([atom for term in terms for atom in _values(term)], most=6), 2, positive),
        (mined.normalized(list(_comparisons(terms))), 2, both),
        (mined.normalized([body({}) for _, _, body in predicates(spec)]), 3, both),
        (mined.landmarks(spec), 3, both),
        (mined.quorums(spec), 3, both),
        (mined.claimed(spec), 3, both),
        (mined.guards(spec), 4, (LATE, LATE)),
        (mined.projections(spec), 4, negative),
        (mined.joins(spec), 6, negative),
    ]
    found: dict[mined.Predicate, Predicate] = {}
    for conditions, cost, tiers in groups:
        for condition in (one for general in conditions for one in _over_sorts(general)):
            domains = (one.of for one in expressions(condition.body) if isinstance(one, core.Domain))
            if not any(isinstance(of, ty.Set | ty.Map) for of in domains):
                least = LATE if reads(condition.body) & idle else EARLY
                found.setdefault(condition, Predicate(condition, cost, (max(tiers[0], least), max(tiers[1], least))))
    return list(found.values())


def _terms(term: core.Expr, numbers: Iterator[int]) -> Iterator[core.Expr]:
    """The entries and fields of a term, with new variables as keys."""
    if isinstance(term.type, ty.Map):
        yield from _terms(op("map.at", term, mined.row(term.type.key, numbers), of=term.type.value), numbers)
    elif isinstance(term.type, ty.Record):
        for name, kind in term.type.fields:
            yield from _terms(core.Field(kind, term, name), numbers)
    elif isinstance(term.type, ty.Tuple):
        for index, kind in enumerate(term.type.items):
            yield from _terms(core.Proj(kind, term, index), numbers)
    else:
        yield term


def _any(of: ty.Type) -> core.Expr:
    """A value made of variables that no key uses."""
    return mined.row(of, itertools.count(100))


def _facts(term: core.Expr) -> Iterator[core.Expr]:
    """The atoms about a term that are worth negating."""
    match term.type:
        case ty.Bool():
            yield term
        case ty.Set(item=item):
            yield op("set.in", _any(item), term)
        case ty.Option(item=item):
            yield op("eq", term, core.Lit(term.type, None))
            yield op("eq", term, op("some", _any(item), of=term.type))
        case ty.Enum():
            yield op("eq", term, _any(term.type))
        case ty.Sort() if isinstance(term, core.StateVar | core.Const):
            yield op("eq", _any(term.type), term)


def _values(term: core.Expr) -> Iterator[core.Expr]:
    if isinstance(term.type, ty.Sort):
        yield op("eq", term, _any(term.type))


def _comparisons(terms: list[core.Expr]) -> Iterator[core.Expr]:
    """Comparisons of terms with the constants and variables that are single elements."""
    elements = [term for term in terms if isinstance(term.type, ty.Sort)]
    named = [term for term in elements if isinstance(term, core.StateVar | core.Const)]
    for at, name in enumerate(named):
        for term in elements:
            if term.type == name.type and term not in named[: at + 1]:
                yield op("eq", term, name)
                if isinstance(term.type, ty.Sort) and term.type.ordered:
                    yield from (op("lt", term, name), op("lt", name, term))


def _over_sorts(general: mined.Predicate) -> Iterator[mined.Predicate]:
    """A predicate for each value of the parameters that are enums or Booleans; none if a parameter is a number."""
    fixed = [param for param in general.params if not isinstance(param.type, ty.Sort)]
    options = [getattr(one.type, "members", (False, True) if one.type == BOOL else ()) for one in fixed]
    for values in itertools.product(*options):
        body = general.of({param: core.Lit(param.type, value) for param, value in zip(fixed, values, strict=True)})
        yield mined.Predicate(tuple(param for param in general.params if param not in fixed), body)
