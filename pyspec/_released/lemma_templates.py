"""The templates of `lemma_candidates`.

A *template* is a list of quantified variables and the *atoms* over them, such as: a map entry has a value, a message
was sent, one number is less than another, a hint holds, a majority satisfies an atom.
"""

from __future__ import annotations

import enum
import itertools
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.typeops import BOOL
from pyspec.lang.core.walk import expressions, locals_in
from pyspec.prove.lemmas import mined
from pyspec.prove.lemmas.mined import Predicate, _conditions, _exists, _free, normalized
from pyspec.prove.lemmas.vocabulary import (
    Variables,
    _simple,
    domain,
    has_hints,
    named,
    op,
    predicates,
)

#: How many atoms of one template are kept; hints come first.
MOST_ATOMS = 200
#: The maximum number of ways to fill one message's fields with variables.
MOST_FILLINGS = 12


@dataclass(frozen=True)
class Template:
    """Quantified variables and the atoms over them. `cost[i]` says how hard atom i is to read."""

    variables: Variables
    atoms: tuple[core.Expr, ...]
    cost: tuple[int, ...]

    @property
    def label(self) -> str:
        """The variables as text, such as `a: Server, b: Server`."""
        return ", ".join(f"{name}: {getattr(kind, 'name', 'int')}" for name, kind in self.variables) or "no variable"


def kind_of(of: ty.Type) -> str:
    """A name that comparable types share: "int" for all integers, otherwise the name of the sort or enum."""
    if isinstance(of, ty.Int | ty.Range):
        return "int"
    return getattr(of, "name", repr(of))


class Depth(enum.Enum):
    """Which atoms to use: hints and comparisons of variables; also hints under `exists`; all; all and joins."""

    HINTS = "hints"
    SOME = "hints, also of something that exists"
    ALL = "all"
    JOINS = "all, and joins of two relations"


HINTED = (Depth.HINTS, Depth.SOME)


def templates(spec: core.Spec, count: int, depth: Depth = Depth.ALL) -> Iterator[Template]:
    """Every template of a specification with `count` variables."""
    types = _quantified(spec)
    own = (
        []
        if has_hints(spec)
        else [*mined.landmarks(spec), *mined.guards(spec), *pending(spec), *mined.projections(spec)]
    )
    own += mined.joins(spec) if depth is Depth.JOINS else []
    for chosen in itertools.combinations_with_replacement(range(len(types)), count):
        kinds = [types[one] for one in chosen]
        if any(chosen.count(one) > _most(types[one], count, depth) for one in chosen):
            continue
        variables = named(spec, kinds)
        found = _Atoms(spec, variables, depth).all(own)
        if found and _all_used(variables, [atom for atom, _ in found]):
            yield Template(variables, tuple(atom for atom, _ in found), tuple(cost for _, cost in found))


def _most(of: ty.Type, count: int, depth: Depth) -> int:
    """The maximum number of variables of one type in a template, which limits the number of rows."""
    return 3 if isinstance(of, ty.Sort) and (depth in HINTED or count <= 3) else 2


def _quantified(spec: core.Spec) -> list[ty.Type]:
    """The types that lemmas quantify over: sorts, and named ranges that key a map or fill a field."""
    found: dict[str, ty.Type] = {}
    for name in spec.sorts:
        found[name] = spec.types[name]
    for var in spec.vars:
        for part in _parts(var.type):
            if isinstance(part, ty.Range) and not isinstance(part.hi, int):
                found.setdefault("int", part)
    for prop in spec.properties:
        if prop.kind == "hint":
            for _, kind in prop.params:
                if isinstance(kind, ty.Enum | ty.Sort | ty.Range):
                    found.setdefault(kind_of(kind), kind)
    return list(found.values())


def _parts(of: ty.Type) -> Iterator[ty.Type]:
    """The types of keys, of elements and of messages' fields within a type."""
    if isinstance(of, ty.Map):
        yield from of.key.items if isinstance(of.key, ty.Tuple) else (of.key,)
        yield from _parts(of.value)
    elif isinstance(of, ty.Set | ty.Bag) and isinstance(of.item, ty.Record):
        yield from (kind for _, kind in of.item.fields)
    elif isinstance(of, ty.Set | ty.Bag | ty.Option):
        yield of.item


def _names(expr: core.Expr) -> Iterator[core.Local]:
    return (node for node in expressions(expr) if isinstance(node, core.Local))


def _all_used(variables: Variables, atoms: Sequence[core.Expr]) -> bool:
    seen = {node.name for atom in atoms for node in _names(atom)}
    return all(name in seen for name, _ in variables)


class _Atoms:
    """Generates the atoms over given variables."""

    def __init__(self, spec: core.Spec, variables: Variables, depth: Depth) -> None:
        self.spec, self.depth, self.hinted = spec, depth, has_hints(spec)
        self.locals = [core.Local(kind, name) for name, kind in variables]
        self.numbers: list[core.Expr] = []
        self.rings = _rings(spec)
        self.majorities = any(
            isinstance(node, core.Op) and node.op == "set.majority"
            for action in spec.actions
            for node in expressions(action)
        )

    def all(self, own: Sequence[mined.Predicate]) -> list[tuple[core.Expr, int]]:
        """The distinct atoms with their costs, hints first. Quorum atoms are generated only if there are no hints, and
        no mined guard mentions a quorum."""
        found: dict[core.Expr, int] = {}
        systems = {decl.name for decl in self.spec.consts if decl.quorum is not None}
        parts = [part for one in own for part in expressions(one.body)] if self.depth is not Depth.JOINS else []
        guarded = any(getattr(p, "op", "") == "set.majority" or getattr(p, "name", "") in systems for p in parts)
        quorums = () if self.hinted or guarded else self._quorums()
        for atom, cost in itertools.chain(self._hints(), self._plain(), self._mined(own), quorums):
            found.setdefault(atom, cost)
        return list(itertools.islice(found.items(), MOST_ATOMS))

    def _mined(self, own: Sequence[mined.Predicate]) -> Iterator[tuple[core.Expr, int]]:
        for one in own:
            for args in itertools.product(*(list(self._keys(param.type)) for param in one.params)):
                if len(set(args)) == len(args):
                    yield one.of(dict(zip(one.params, args))), 2

    def _of_kind(self, of: ty.Type) -> list[core.Expr]:
        return [local for local in self.locals if kind_of(local.type) == kind_of(of)]

    # ----------------------------------------------------------------------------------------------- hints

    def _hints(self) -> Iterator[tuple[core.Expr, int]]:
        """The specification's hints and Boolean functions applied to the variables. One parameter may be bound by
        `exists` instead."""
        for params, cost, body in predicates(self.spec):
            choices = [[*self._of_kind(kind), None] for _, kind in params]
            for values in itertools.product(*choices):
                holes = [param for param, value in zip(params, values, strict=True) if value is None]
                given = {name: value for (name, _), value in zip(params, values, strict=True) if value is not None}
                if holes and (self.depth is Depth.HINTS or len(holes) > 1 or not given):
                    continue
                twice = len(given) - len(set(given.values()))
                atom = body(given)
                for name, kind in holes:
                    atom = core.Quant(BOOL, "exists", name, domain(kind), atom)
                yield atom, cost + len(holes) + twice

    # ----------------------------------------------------------------------------------------------- state

    def _plain(self) -> Iterator[tuple[core.Expr, int]]:
        terms = [*self.locals, *(term for base in self._bases() for term in self._terms(base))]
        self.numbers = [term for term in terms if isinstance(term.type, ty.Int | ty.Range)]
        for term in terms:
            yield from ((atom, 3 if _of_everything(atom) or _repeats(atom) else 1) for atom in self.say(term))
        yield from ((atom, 1) for atom in self._comparisons(terms))

    def _bases(self) -> list[core.Expr]:
        """The roots of terms: state variables, and constants that are relations or elements. Constant maps are
        excluded, since applying them could go on forever."""
        if self.depth in HINTED:
            return []
        found: list[core.Expr] = [core.StateVar(v.type, v.name) for v in self.spec.vars if v.kind != "budget"]
        shown = (ty.Bool, ty.Set, ty.Sort)
        consts = (decl for decl in self.spec.consts if isinstance(decl.type, shown) and decl.quorum is None)
        return [*found, *(core.Const(decl.type, decl.name) for decl in consts)]

    def say(self, term: core.Expr) -> Iterator[core.Expr]:
        """The atoms about one term."""
        return _SAY.get(type(term.type), _nothing)(self, term)

    def _terms(self, base: core.Expr) -> Iterator[core.Expr]:
        """The terms obtained by indexing `base` with the template's variables and selecting fields."""
        if isinstance(base.type, ty.Map):
            for key in self._keys(base.type.key):
                yield from self._terms(op("map.at", base, key, of=base.type.value))
        elif isinstance(base.type, ty.Record) and not base.type.message:
            for name, kind in base.type.fields:
                yield from self._terms(core.Field(kind, base, name))
        elif isinstance(base.type, ty.Seq):
            yield op("seq.len", base, of=ty.Int())
        else:
            yield base

    def _keys(self, of: ty.Type) -> Iterator[core.Expr]:
        if isinstance(of, ty.Tuple):
            for items in itertools.product(*(list(self._keys(item)) for item in of.items)):
                yield core.TupleExpr(of, items)
        elif isinstance(of, ty.Enum):
            yield from (core.Lit(of, member) for member in of.members)
        else:
            yield from self._of_kind(of)

    def _comparisons(self, terms: Sequence[core.Expr]) -> Iterator[core.Expr]:
        for a, b in itertools.combinations(terms, 2):
            if isinstance(a.type, ty.Int | ty.Range) and isinstance(b.type, ty.Int | ty.Range):
                yield from (op("lt", a, b), op("lt", b, a))
            elif isinstance(a.type, ty.Set) and _of_one_map(a, b):
                yield op("eq", a, b)
            elif isinstance(a.type, ty.Sort) and a.type == b.type:
                yield op("eq", a, b)
                if a.type.ordered and a.type not in self.rings:
                    yield from (op("lt", a, b), op("lt", b, a))

    def of_enum(self, term: core.Expr) -> Iterator[core.Expr]:
        """Atoms that an enum term equals each member."""
        assert isinstance(term.type, ty.Enum)
        yield from (op("eq", term, core.Lit(term.type, member)) for member in term.type.members)

    def of_option(self, term: core.Expr) -> Iterator[core.Expr]:
        """Atoms that an option is `none`, equals a variable, or has a value that satisfies an atom."""
        assert isinstance(term.type, ty.Option)
        item = term.type.item
        nothing = core.Lit(term.type, None)
        yield op("eq", term, nothing)
        for local in self._of_kind(item):
            yield op("eq", term, op("some", local, of=term.type))
        there = op("unwrap", term, of=item)
        for atom in self._inside(there):
            yield op("and", op("ne", term, nothing), atom)

    def _inside(self, term: core.Expr) -> Iterator[core.Expr]:
        """Atoms about an option's value: comparisons of numbers, and fields of a record."""
        if isinstance(term.type, ty.Int | ty.Range):
            for other in self.numbers:
                yield from (op("lt", term, other), op("lt", other, term))
        elif isinstance(term.type, ty.Record):
            for name, kind in term.type.fields:
                field = core.Field(kind, term, name)
                yield from self._inside(field)
                if isinstance(kind, ty.Sort):
                    yield from (op("eq", field, local) for local in self._of_kind(kind))
                elif isinstance(kind, ty.Bool | ty.Enum):
                    yield from self.say(field)

    def of_bag(self, term: core.Expr) -> Iterator[core.Expr]:
        """Atoms that a bag contains a value once or more than once, is not empty, or has several elements."""
        assert isinstance(term.type, ty.Bag)
        item, one = term.type.item, core.Lit(ty.Int(), 1)
        for value in self._records(item) if isinstance(item, ty.Record) else self._of_kind(item):
            yield op("bag.in", value, term)
            yield op("lt", one, op("bag.count", term, value, of=ty.Int()))
        if isinstance(item, ty.Record):
            yield from self._some_messages(op("bag.support", term, of=ty.Set(item)), item)
        yield op("ne", term, core.BagLit(term.type, ()))
        yield op("lt", one, op("bag.size", term, of=ty.Int()))

    def _some_messages(self, pool: core.Expr, item: ty.Record) -> Iterator[core.Expr]:
        """Atoms that a message exists with variables in some of its fields."""
        choices = [[*self._keys(kind), None] if _simple(kind) else [None] for _, kind in item.fields]
        for values in itertools.islice(itertools.product(*choices), MOST_FILLINGS):
            if not self.hinted and any(values) and None in values:
                yield _some_message(pool, item, values)

    def _records(self, item: ty.Record) -> Iterator[core.Expr]:
        """Records with variables or enum members in every field."""
        choices = [list(self._keys(kind)) if _simple(kind) else [] for _, kind in item.fields]
        yield from (core.RecordExpr(item, values) for values in itertools.product(*choices))

    def of_set(self, term: core.Expr) -> Iterator[core.Expr]:
        """Atoms that a set contains a variable or a message, is empty, is the whole sort, or is a majority."""
        assert isinstance(term.type, ty.Set)
        item = term.type.item
        if isinstance(item, ty.Record):
            yield from self._messages(term, item)
            return
        yield from (op("set.in", value, term) for value in self._keys(item))
        if isinstance(term, core.Const):
            return
        yield op("eq", term, core.SetLit(term.type, ()))
        if isinstance(item, ty.Sort):
            yield op("eq", term, domain(item))
            if self.majorities:
                yield op("set.majority", term)

    def _messages(self, pool: core.Expr, item: ty.Record) -> Iterator[core.Expr]:
        """Atoms that a message was sent with variables or enum members in some fields and anything in the others."""
        choices = [[*self._keys(kind), None] if _simple(kind) else [None] for _, kind in item.fields]
        for values in itertools.islice(itertools.product(*choices), MOST_FILLINGS):
            if item.fields and all(value is None for value in values):
                yield op("ne", pool, core.SetLit(pool.type, ()))
            elif all(value is not None for value in values):
                yield op("set.in", core.RecordExpr(item, tuple(v for v in values if v is not None)), pool)
            elif not self.hinted:
                yield _some_message(pool, item, values)

    # --------------------------------------------------------------------------------------------- quorums

    def _quorums(self) -> Iterator[tuple[core.Expr, int]]:
        """Atoms that all members of some majority or quorum satisfy an atom about the member and the variables."""
        sorts = {kind.name: kind for kind in self.spec.types.values() if isinstance(kind, ty.Sort)}
        if self.majorities:
            for sort in sorts.values():
                member = core.Local(sort, f"each_{sort.name.lower()}")
                for atom in self._about(member):
                    gens = (core.Gen(member.name, domain(sort)),)
                    yield op("set.majority", core.SetComp(ty.Set(sort), gens, atom, member)), 3
        for decl in self.spec.consts:
            if decl.quorum is not None and decl.quorum_of in sorts:
                sort = sorts[decl.quorum_of]
                member, quorum = core.Local(sort, f"each_{sort.name.lower()}"), core.Local(ty.Set(sort), "quorum_1")
                for atom in self._about(member):
                    body = core.Quant(BOOL, "all", member.name, quorum, atom)
                    yield core.Quant(BOOL, "exists", quorum.name, core.Const(decl.type, decl.name), body), 3

    def _about(self, member: core.Local) -> Iterator[core.Expr]:
        """Atoms that mention a bound member, and their negations."""
        inner = _Atoms(self.spec, (), self.depth)
        inner.locals, inner.majorities = [*self.locals, member], False
        for atom, _ in itertools.chain(inner._hints(), inner._plain()):
            names = {node.name for node in _names(atom)}
            if member.name in names and names != {member.name} | {local.name for local in self.locals} ^ names:
                yield atom
                yield op("not", atom)


def _rings(spec: core.Spec) -> set[ty.Type]:
    """The types whose order is only used to say that one element is between two others."""
    between = [one for one in spec.functions if len(one.params) == 3 and len({of for _, of in one.params}) == 1]
    rest = (*spec.actions, *spec.properties, *(one for one in spec.functions if one not in between)) if between else ()
    operations = (one for part in rest for one in expressions(part) if isinstance(one, core.Op))
    compared = {one.args[0].type for one in operations if one.op in ("lt", "le", "gt", "ge")}
    return {one.params[0][1] for one in between} - compared


def _of_everything(atom: core.Expr) -> bool:
    """Whether an atom says that a set is a whole sort, which is too often true in small instances."""
    return isinstance(atom, core.Op) and any(isinstance(arg, core.Domain) for arg in atom.args)


def _repeats(atom: core.Expr) -> bool:
    """Whether an atom has a tuple with a repeated variable. Lemmas about those are mostly special cases."""
    return any(isinstance(one, core.TupleExpr) and len({*one.items}) < len(one.items) for one in expressions(atom))


def _of_one_map(a: core.Expr, b: core.Expr) -> bool:
    return isinstance(a, core.Op) and isinstance(b, core.Op) and a.op == b.op == "map.at" and a.args[0] == b.args[0]


def _some_message(pool: core.Expr, item: ty.Record, values: Sequence[core.Expr | None]) -> core.Expr:
    message = core.Local(item, "some_message")
    known = [
        op("eq", core.Field(kind, message, name), value)
        for (name, kind), value in zip(item.fields, values, strict=True)
        if value is not None
    ]
    return core.Quant(BOOL, "exists", message.name, pool, known[0] if len(known) == 1 else op("and", *known))


def _nothing(atoms: _Atoms, term: core.Expr) -> Iterator[core.Expr]:
    return iter(())


_SAY: dict[type, Callable[[_Atoms, core.Expr], Iterator[core.Expr]]] = {
    ty.Bool: lambda atoms, term: iter((term,)),
    ty.Enum: _Atoms.of_enum,
    ty.Option: _Atoms.of_option,
    ty.Set: _Atoms.of_set,
    ty.Bag: _Atoms.of_bag,
}


def pending(spec: core.Spec) -> list[Predicate]:
    """Predicates such as "a message has not been received yet".

    For an action that takes a row of a wide relation unless another relation has it, each predicate says that such a
    row exists with given values in two columns, in that relation or another of its type.
    """
    found = []
    for action in spec.actions:
        conditions = list(_conditions(spec, action))
        for there, absent in itertools.permutations(conditions, 2):
            match there, absent:
                case core.Op(op="set.in", args=(taken, pool)), core.Op(op="not", args=(core.Op(op="set.in"),)):
                    columns = _free(taken)
                case _:
                    continue
            if len(columns) >= mined.MOST_PARAMETERS and locals_in(absent) < locals_in(taken):
                for var in (core.StateVar(v.type, v.name) for v in spec.vars if v.type == pool.type):
                    both = core.Op(BOOL, "and", (core.Op(BOOL, "set.in", (taken, var)), absent))
                    found += [_exists(hidden, both) for hidden in itertools.combinations(columns, len(columns) - 2)]
    return normalized(found)
