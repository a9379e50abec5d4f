"""Computes rows: the truth values of a template's atoms in a state, for one assignment of its variables.

A row is an integer with bit i for atom i. A combination that occurs in no reachable row is a candidate lemma.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from random import Random

from pyspec._released.lemma_templates import Template
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.walk import expressions
from pyspec.model.data.domains import values_of
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.state import State
from pyspec.model.data.values import Value
from pyspec.model.interpreter.machine import Machine
from pyspec.prove.counterexamples.sizes import Sizes
from pyspec.prove.lemmas.samples import Values, choose_constants, reached
from pyspec.prove.lemmas.separate import list_bits
from pyspec.prove.lemmas.vocabulary import BOOL, substituted


@dataclass(frozen=True)
class Place:
    """A template's atom as a shared atom over `argument 0`, `argument 1`, ... in order of occurrence: the function that
    evaluates it, its index in that function, and the indices of its arguments among the template's variables."""

    function: int
    number: int
    places: tuple[int, ...]
    symmetric: bool

    def named(self, names: Sequence[str]) -> tuple[int, int, tuple[str, ...]]:
        """A key for this atom when the template's variables have these names."""
        places = tuple(names[at] for at in self.places)
        return self.function, self.number, tuple(sorted(places)) if self.symmetric else places


@dataclass(frozen=True)
class _Share:
    """The atoms of a template over the same variables: the function that evaluates them, the indices of its arguments
    among the template's variables, and for each of its results the bit in the row (-1 if unused)."""

    function: int
    places: tuple[int, ...]
    bits: tuple[int, ...]


class Plan:
    """Groups atoms into one function for each tuple of variable types, so that an atom which many templates share is
    evaluated once."""

    def __init__(self, templates: Sequence[Template]) -> None:
        self.templates = tuple(templates)
        self.functions: dict[tuple[ty.Type, ...], dict[core.Expr, int]] = {}
        self._numbers: dict[tuple[ty.Type, ...], int] = {}
        for template in templates:
            for _, kind in template.variables:
                self._function((kind,))
        self.placed = [[self._place(template, atom) for atom in template.atoms] for template in templates]
        self._atoms = [list(atoms) for atoms in self.functions.values()]
        self.shares = tuple(self._shares(row) for row in self.placed)

    def atom(self, place: Place) -> core.Expr:
        """The shared atom."""
        return self._atoms[place.function][place.number]

    def _function(self, kinds: tuple[ty.Type, ...]) -> int:
        self.functions.setdefault(kinds, {})
        return self._numbers.setdefault(kinds, len(self._numbers))

    def _place(self, template: Template, atom: core.Expr) -> Place:
        position = {name: at for at, (name, _) in enumerate(template.variables)}
        named = (node.name for node in expressions(atom) if isinstance(node, core.Local))
        places = tuple(dict.fromkeys(position[name] for name in named if name in position))
        kinds = tuple(template.variables[at][1] for at in places)
        given = {template.variables[at][0]: argument(kinds[number], number) for number, at in enumerate(places)}
        function = self._function(kinds)
        atoms = self.functions[kinds]
        symmetric = isinstance(atom, core.Op) and atom.op == "eq" and all(isinstance(x, core.Local) for x in atom.args)
        return Place(function, atoms.setdefault(substituted(atom, given), len(atoms)), places, symmetric)

    def _shares(self, placed: Sequence[Place]) -> tuple[_Share, ...]:
        found: dict[tuple[int, tuple[int, ...]], dict[int, int]] = {}
        for bit, place in enumerate(placed):
            found.setdefault((place.function, place.places), {})[place.number] = bit
        return tuple(
            _Share(function, places, tuple(bits.get(at, -1) for at in range(len(self._atoms[function]))))
            for (function, places), bits in found.items()
        )

    def extended(self, spec: core.Spec) -> core.Spec:
        """The specification with the plan's functions added."""
        made = []
        for number, (kinds, atoms) in enumerate(self.functions.items()):
            of = ty.Tuple((BOOL,) * (len(atoms) + 1))
            params = tuple((argument(kind, at).name, kind) for at, kind in enumerate(kinds))
            body = core.TupleExpr(of, (*atoms, core.Lit(BOOL, True)))
            made.append(core.Function(name(number), params, of, body))
        return replace(spec, functions=(*spec.functions, *made))


def argument(of: ty.Type, number: int) -> core.Local:
    """A variable of a shared atom."""
    return core.Local(of, f"argument {number}")


def name(number: int) -> str:
    """The name of a plan's function."""
    return f"atoms {number}"


#: For each tuple of arguments, the truth values of a function's atoms; None if they cannot be evaluated.
_Truths = tuple[tuple[Value, ...] | None, ...]


class Atoms:
    """Evaluates the atoms of a plan in states of one instance (of the plan's extended specification)."""

    def __init__(self, machine: Machine, plan: Plan) -> None:
        self.machine, self.plan = machine, plan
        functions = {function.name: function for function in machine.instance.spec.functions}
        params = [tuple(kind for _, kind in functions[name(number)].params) for number in range(len(plan.functions))]
        self.types = {kinds[0]: here[0] for kinds, here in zip(plan.functions, params, strict=True) if len(kinds) == 1}
        self.values = [_choices(kinds) for kinds in params]
        self.keys = [self._keys(template, shares) for template, shares in zip(plan.templates, plan.shares, strict=True)]
        self.orderly = [
            [key for key, orderly in zip(keys, self._order(template), strict=True) if orderly]
            for template, keys in zip(plan.templates, self.keys, strict=True)
        ]
        self.met: list[set[tuple[object, ...]]] = [set() for _ in plan.templates]

    def _keys(self, template: Template, shares: Sequence[_Share]) -> list[tuple[int, ...]]:
        """For each assignment of the variables, the index of each share's arguments in its function's value list."""
        places = [{args: at for at, args in enumerate(self.values[share.function])} for share in shares]
        return [
            tuple(known[tuple(args[at] for at in share.places)] for share, known in zip(shares, places, strict=True))
            for args in _choices([self.types[kind] for _, kind in template.variables])
        ]

    def _order(self, template: Template) -> Iterator[bool]:
        """For each assignment of the variables, whether the values of each type are in ascending order."""
        kinds = [kind for _, kind in template.variables]
        numbers = itertools.product(*(range(len(values_of(self.types[kind]))) for kind in kinds))
        alike = [at for at, (kind, after) in enumerate(itertools.pairwise(kinds)) if kind == after]
        return (all(row[at] <= row[at + 1] for at in alike) for row in numbers)

    def table(self, state: State, *, fresh: bool = False, orderly: bool = False) -> list[set[int]]:
        """The rows of each template in a state, one for each assignment whose atoms can be evaluated. `fresh` skips a
        template whose atoms are as in an earlier state. `orderly` keeps only assignments in which the values of each
        type ascend."""
        truths = [self._truths(number, state) for number in range(len(self.values))]
        keys = self.orderly if orderly else self.keys
        return [self._rows(number, keys[number], truths, fresh) for number in range(len(self.keys))]

    def _truths(self, number: int, state: State) -> _Truths:
        found: list[tuple[Value, ...] | None] = []
        for args in self.values[number]:
            try:
                truths = self.machine.call(name(number), state, args)
            except EvaluationError:
                found.append(None)
                continue
            assert isinstance(truths, tuple)
            found.append(truths)
        return tuple(found)

    def _rows(
        self,
        number: int,
        keys: Sequence[tuple[int, ...]],
        truths: Sequence[_Truths],
        fresh: bool,
    ) -> set[int]:
        shares = self.plan.shares[number]
        if fresh:
            key = tuple(truths[share.function] for share in shares)
            if key in self.met[number]:
                return set()
            self.met[number].add(key)
        parts = [[_row(share.bits, one) for one in truths[share.function]] for share in shares]
        rows = set()
        for places in keys:
            row = 0
            for part, place in zip(parts, places, strict=True):
                one = part[place]
                if one is None:
                    break
                row |= one
            else:
                rows.add(row)
        return rows


@lru_cache(maxsize=1 << 16)
def _row(bits: tuple[int, ...], truths: tuple[Value, ...] | None) -> int | None:
    if truths is None:
        return None
    return sum(1 << bit for bit, truth in zip(bits, truths, strict=False) if truth and bit >= 0)


def _choices(kinds: Sequence[ty.Type]) -> list[tuple[Value, ...]]:
    """Every choice of values of these types."""
    return list(itertools.product(*(list(values_of(kind)) for kind in kinds)))


def sample(spec: core.Spec, sizes: Sizes, seconds: float, most: int) -> list[Values]:
    """Sampled states in random order. Free constants are included as variables."""
    others = choose_constants(spec, sizes) if sizes.free else []
    found = reached(spec, sizes, {}, seconds, most // 2)
    for chosen in others:
        found += reached(spec, sizes, chosen, seconds / len(others), most // 2 // len(others))
    Random(0).shuffle(found)
    return found


def price(bits: int, cost: Sequence[int]) -> int:
    """The cost of a set of literals."""
    return sum(10 * cost[at] for at in list_bits(bits))
