"""The variables of lemmas about subjects, and the terms that can be reached from them."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.typeops import BOOL, INT, value_type
from pyspec.prove.lemmas.derived import formulas as f
from pyspec.prove.lemmas.vocabulary import domain, op

ZERO = core.Lit(INT, 0)
ONE = core.Lit(INT, 1)
#: A finite instance is searched for counterexamples at these positions of a sequence.
POSITIONS = ty.Range(0, 7)


@dataclass(frozen=True, eq=False)
class Subject:
    """A variable of type `of`. It ranges over that type, or over the elements or positions of `source`."""

    local: core.Local
    of: ty.Type
    source: SubjectTerm | None = None

    @property
    def is_position(self) -> bool:
        """Whether it is a position in a sequence."""
        return self.source is not None and isinstance(self.source.type, ty.Seq)

    @property
    def gen(self) -> core.Gen:
        """The variable with its domain."""
        if self.source is None:
            return core.Gen(self.local.name, domain(self.of))
        if self.is_position:
            last = op("sub", op("seq.len", self.source.expr, of=INT), ONE, of=INT)
            return core.Gen(self.local.name, op("range", ZERO, last, of=ty.Set(INT)))
        return core.Gen(self.local.name, f.make_set(self.source.expr))


@dataclass(frozen=True, eq=False)
class SubjectTerm:
    """An expression that has a value where its `guards` hold. `type` keeps the declared ranges."""

    expr: core.Expr
    type: ty.Type
    subjects: frozenset[Subject] = frozenset()
    guards: tuple[core.Expr, ...] = ()
    root: str = ""  # the variable that it is a part of
    is_key: bool = False  # whether it may index a map. A stored value may not: z3 would nest such terms without end

    def lead_to(self, expr: core.Expr, of: ty.Type, *guards: core.Expr) -> SubjectTerm:
        """A part of this term."""
        return SubjectTerm(expr, of, self.subjects, self.guards + guards, self.root, self.is_key)


Scope = tuple[Subject, ...]


class Subjects:
    """Lists the scopes of a specification, and their terms. Scopes share their subjects, and so most atoms."""

    def __init__(self, spec: core.Spec) -> None:
        self._spec = spec
        self._vars = [var for var in spec.vars if var.kind != "budget" and var.timing != "ages"]
        self._faulty = {var.name for var in spec.vars if var.kind == "byzantine"}
        self._made: dict[object, Subject] = {}
        self._terms: dict[Scope, list[SubjectTerm]] = {}

    def list_scopes(self) -> list[Scope]:
        """Up to three subjects, of which two may have a source; and two positions in the queues of two nodes."""
        keys = (key for var in self._vars for key in _list_keys(var.type) if isinstance(key, ty.Range))
        types = [*(self._spec.types[name] for name in self._spec.sorts), *dict.fromkeys(keys)]
        scopes: list[Scope] = []
        for count in range(4):
            for chosen in itertools.combinations_with_replacement(types, count):
                plain = tuple(self._make(of, None, chosen[:at].count(of)) for at, of in enumerate(chosen))
                sources = (
                    [term for term in self.list_terms(plain) if _is_source(term) and term.root not in self._faulty]
                    if count < 3
                    else []
                )
                for more in range(3):
                    for drawn in itertools.combinations_with_replacement(sources, more):
                        if count + more <= 3 or all(isinstance(term.type, ty.Seq) for term in drawn):
                            scopes.append((*plain, *self._draw(drawn)))
        return sorted(scopes, key=len)

    def _draw(self, sources: Sequence[SubjectTerm]) -> Iterator[Subject]:
        for at, source in enumerate(sources):
            of = source.type.item if isinstance(source.type, ty.Set | ty.Bag) else POSITIONS
            yield self._make(of, source, sources[:at].count(source))

    def _make(self, of: ty.Type, source: SubjectTerm | None, number: int) -> Subject:
        fresh = Subject(core.Local(value_type(of), f"subject_{len(self._made)}"), of, source)
        return self._made.setdefault((of, source and source.expr, number), fresh)

    def list_terms(self, scope: Scope) -> list[SubjectTerm]:
        """The subjects, their parts, and the state that those index."""
        if scope not in self._terms:
            own = [part for subject in scope for root in _list_roots(subject) for part in _expand(root, ())]
            keys = [term for term in own if term.is_key]
            roots = [
                SubjectTerm(core.StateVar(value_type(var.type), var.name), var.type, root=var.name)
                for var in self._vars
            ]
            for decl in self._spec.consts:
                if isinstance(decl.type, ty.Sort | ty.Set | ty.Map) and decl.quorum is None:
                    roots.append(SubjectTerm(core.Const(value_type(decl.type), decl.name), decl.type))
            self._terms[scope] = own + [part for root in roots for part in _expand(root, keys)]
        return self._terms[scope]


def _list_keys(of: ty.Type) -> Iterator[ty.Type]:
    if isinstance(of, ty.Map):
        yield from of.key.items if isinstance(of.key, ty.Tuple) else (of.key,)
        yield from _list_keys(of.value)
    elif isinstance(of, ty.Set):
        yield of.item


def _is_source(term: SubjectTerm) -> bool:
    has_rows = isinstance(term.type, ty.Set | ty.Bag) and isinstance(term.type.item, ty.Record | ty.Tuple | ty.Sort)
    return not term.guards and not isinstance(term.expr, core.Const) and (has_rows or isinstance(term.type, ty.Seq))


def _list_roots(subject: Subject) -> Iterator[SubjectTerm]:
    variable = SubjectTerm(subject.local, subject.of, frozenset({subject}), is_key=True)
    yield variable
    if subject.source is not None and isinstance(subject.source.type, ty.Seq):
        of = subject.source.type.item
        item = op("seq.at", subject.source.expr, subject.local, of=value_type(of))
        yield SubjectTerm(item, of, variable.subjects | subject.source.subjects, is_key=True, root=subject.source.root)


def _expand(term: SubjectTerm, keys: Sequence[SubjectTerm]) -> Iterator[SubjectTerm]:
    """A term and its parts."""
    yield term
    for part in _list_parts(term, keys):
        yield from _expand(part, keys)


def _list_parts(term: SubjectTerm, keys: Sequence[SubjectTerm]) -> Iterator[SubjectTerm]:
    whole = term.expr
    match term.type:
        case ty.Record(fields=fields):
            yield from (term.lead_to(core.Field(value_type(of), whole, name), of) for name, of in fields)
        case ty.Tuple(items=items):
            yield from (term.lead_to(core.Proj(value_type(of), whole, at), of) for at, of in enumerate(items))
        case ty.Option(item=of):
            yield term.lead_to(op("unwrap", whole, of=value_type(of)), of, op("ne", whole, core.Lit(whole.type, None)))
        case ty.Union(cases=cases):
            for case in cases:
                for name, of in case.fields:
                    field = core.CaseField(value_type(of), whole, case.name, name)
                    yield term.lead_to(field, of, core.IsCase(BOOL, whole, case.name))
        case ty.Seq():
            yield replace(term.lead_to(op("seq.len", whole, of=INT), INT), is_key=False)
        case ty.Map(value=of):
            for key in _list_indices(term.type.key, keys):
                entry = op("map.at", whole, key.expr, of=value_type(of))
                yield SubjectTerm(entry, of, term.subjects | key.subjects, term.guards + key.guards, term.root)


def _list_indices(of: ty.Type, keys: Sequence[SubjectTerm]) -> Iterator[SubjectTerm]:
    if isinstance(of, ty.Tuple):
        for items in itertools.product(*(_list_indices(item, keys) for item in of.items)):
            yield combine(core.TupleExpr(value_type(of), tuple(item.expr for item in items)), items)
    elif isinstance(of, ty.Enum):
        yield from (SubjectTerm(core.Lit(of, member), of) for member in of.members)
    else:
        yield from (key for key in keys if key.type == of)


def combine(expr: core.Expr, parts: Sequence[SubjectTerm]) -> SubjectTerm:
    """The term for an expression that is made of these terms."""
    subjects = frozenset[Subject]().union(*(part.subjects for part in parts))
    return SubjectTerm(expr, expr.type, subjects, tuple(guard for part in parts for guard in part.guards))
