"""Links the abstract protocol of `refines OTHER with ...` under the prefix `OTHER.`.

Types and constants that have the same name in both protocols, or that the mapping gives, are shared. Every other name
of the abstract protocol gets the prefix. Its models and properties are dropped, and its flaws are off unless the
mapping enables them. `desugar/refine.py` then builds the refinement property.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from pyspec.base.diagnostics import error
from pyspec.lang import syntax as s
from pyspec.lang.modules.rename import Decls, closed, declared, vocabulary, with_network
from pyspec.lang.modules.scopes import Renaming, dotted
from pyspec.lang.text.messages import closest
from pyspec.lang.typing.builtins import BUILTINS
from pyspec.lang.typing.declare import Refined
from pyspec.lang.typing.names import RESERVED

_LEFT_BEHIND = (s.ModelDecl, s.FlawDecl, s.PropertyDecl, s.LivenessDecl, s.DeadlockDecl, s.RefinesDecl, s.NetworkDecl)
_TYPES = (s.SortDecl, s.EnumDecl, s.RecordDecl, s.UnionDecl, s.AliasDecl, s.RoleDecl)
_CONSTANTS = (s.ConstDeclaration, s.QuorumDecl)


@dataclasses.dataclass(frozen=True)
class Abstract:
    """The abstract protocol: its declarations under the prefix `alias.`, and the mapping of its variables."""

    alias: str
    decl: s.RefinesDecl
    decls: tuple[s.Decl, ...]
    mapping: dict[str, s.NamedArg]
    settings: frozenset[str] = frozenset()  # the names that its models and flaws set


def abstract(d: s.RefinesDecl, path: Path, other: Decls, concrete: Decls) -> Abstract:
    """Prepare the declarations of a refined protocol."""
    alias = path.stem
    types, constants = _named(other, _TYPES), _named(other, _CONSTANTS)
    here = closed(concrete)
    given = {
        m.name: here.expr(m.value) for m in d.mapping if m.name in types | constants | _named(other, (s.FlawDecl,))
    }
    same = ((types & _named(concrete, _TYPES)) | (constants & _named(concrete, _CONSTANTS))) - {*given}
    same -= _different(other, concrete)
    change = _change(alias, other, given, same)
    kept = (_without(x, same | {*given}) for x in with_network(other, _SET) if not isinstance(x, _LEFT_BEHIND))
    moved = tuple(change.apply(x) for x in kept if x is not None)
    used = {f"{alias}.{name}": use for name, use in {**change.uses, **change.given}.items()}
    mapping = Renaming(uses=used, cases=change.cases, aliases=frozenset({alias}) - _declared(concrete))
    rest = {m.name: dataclasses.replace(m, value=mapping.expr(m.value)) for m in d.mapping if m.name not in given}
    settings = frozenset(one.name for x in other if isinstance(x, s.ModelDecl | s.FlawDecl) for one in x.settings)
    return Abstract(alias, d, (Refined(span=d.span), *moved), rest, settings=settings)


_SET = (s.Name("set"),)  # the default kind of network


def _named(decls: Decls, kinds: tuple[type, ...]) -> set[str]:
    """The names declared by declarations of these kinds, excluding enum members and union cases."""
    found = [d for d in decls if isinstance(d, kinds)]
    return {n.name for d in found for n in getattr(d, "names", ())} | {d.name for d in found if hasattr(d, "name")}


def _different(other: Decls, concrete: Decls) -> set[str]:
    """Names of types that cannot be shared: the abstract protocol uses members, cases or fields that differ here."""
    parts = {d.name: _parts(d) for d in concrete if isinstance(d, s.EnumDecl | s.UnionDecl | s.RecordDecl)}
    used = {word for d in other if not isinstance(d, _TYPES) or isinstance(d, s.RoleDecl) for word in _words(d)}
    found = set()
    for d in other:
        if isinstance(d, s.EnumDecl | s.UnionDecl) and (_parts(d) - parts.get(d.name, set())) & used:
            found.add(d.name)
        if isinstance(d, s.RecordDecl) and d.name in used and _parts(d) != parts.get(d.name, _parts(d)):
            found.add(d.name)
    return found


def _parts(d: s.EnumDecl | s.UnionDecl | s.RecordDecl) -> set[str]:
    """The members, cases or fields of a type."""
    parts: tuple[s.Name | s.RecordDecl | s.FieldDecl, ...]
    parts = d.members if isinstance(d, s.EnumDecl) else d.cases if isinstance(d, s.UnionDecl) else d.fields
    return {one.name for one in parts}


def _words(x: object) -> Iterator[str]:
    """Yield every name in a syntax tree, of any kind."""
    left = [x]
    while left:
        one = left.pop()
        if isinstance(one, tuple):
            left += one
        elif isinstance(one, s.Node):
            values = [getattr(one, name) for name in one.__dataclass_fields__]
            yield from [value for value in values if isinstance(value, str)]
            left += values


def _declared(decls: Decls) -> set[str]:
    return {name for d in decls for name in declared(d)}


def _change(alias: str, other: Decls, given: Mapping[str, s.Expr], same: Iterable[str]) -> Renaming:
    """The renaming of the abstract protocol: unshared names get the prefix, and so do roles with a shared sort."""
    known = vocabulary(other)
    roles = {d.name for d in other if isinstance(d, s.RoleDecl)}
    kept = {name: name for name in same}
    kept |= {name: full for name, value in given.items() if (full := dotted(value)) is not None}
    own = _declared(other) - {*given, *same} | roles
    shared = {n for d in other if isinstance(d, s.EnumDecl | s.UnionDecl) and d.name in kept for n in declared(d)}
    moved = {name: f"{alias}.{name}" for name in own - (shared - roles)}
    uses = known.uses(lambda name: moved.get(name) or kept.get(name, name))
    flaws = {d.name: s.Literal(False) for d in other if isinstance(d, s.FlawDecl)}
    arguments = {name: value for name, value in given.items() if name not in roles}

    def unknown(name: s.Name) -> None:
        if name.name not in BUILTINS and name.name not in RESERVED:
            raise error("E0203", f"unknown name `{name.name}`", name.span, closest(name.name, known.names()))

    cases = frozenset(moved.get(case, case) for case in known.cases.values())
    return Renaming(moved, kept, uses, flaws | arguments, cases, unknown=unknown)


def _without(d: s.Decl, shared: set[str]) -> s.Decl | None:
    """A declaration without the names that the concrete protocol provides."""
    if isinstance(d, s.SortDecl):
        names = tuple(n for n in d.names if n.name not in shared)
        return dataclasses.replace(d, names=names) if names else None
    if isinstance(d, s.RoleDecl):
        return dataclasses.replace(d, sort=d.sort or s.Name(d.name, span=d.span)) if d.name in shared else d
    return None if isinstance(d, (*_TYPES, *_CONSTANTS)) and getattr(d, "name", "") in shared else d


def find_protocol(d: s.RefinesDecl, path: Path) -> Path:
    """The file of the refined protocol: beside this one, or in a folder below it by its dotted name."""
    folder = path.resolve().parent
    found = folder / Path(*d.other.split(".")).with_suffix(".pspec")
    if found.is_file():
        return found
    names = [p.stem for p in folder.glob("*.pspec")]
    raise error("E0004", f"there is no protocol {d.other} beside {path.name}", d.span, closest(d.other, names))
