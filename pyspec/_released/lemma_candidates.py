"""Candidate lemmas: sets of literals that no known state satisfies for any values of their variables.

The known rows (see `lemma_rows`, `separate`) come from sampled states, and from states that no lemma in the vocabulary
can exclude. The latter are added by `teach`, and are forgotten when more templates are added.

`prove --suggest` does not use these templates: see `subjects`. They remain for programs that import `Knowledge`.
"""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from pyspec._released import lemma_rows as rows
from pyspec._released.lemma_rows import price, sample
from pyspec._released.lemma_templates import Depth, Template, kind_of, templates
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.model.data.state import State
from pyspec.model.data.values import Value
from pyspec.model.interpreter.machine import Machine
from pyspec.prove.conditions import free
from pyspec.prove.conditions.limits import cpu_time
from pyspec.prove.conditions.obligations import Obligations
from pyspec.prove.counterexamples.sizes import Sizes, instance
from pyspec.prove.lemmas.samples import reached
from pyspec.prove.lemmas.separate import MOST_LITERALS, Known
from pyspec.prove.lemmas.stable import steady
from pyspec.prove.lemmas.vocabulary import lemma_body, quantified

#: The maximum number of states sampled per instance, and the seconds for sampling and evaluating them.
MOST_STATES, SAMPLE_SECONDS = 2_500, 3.0
#: The seconds and the number of states to sample with the constants of one counterexample.
VISIT = (0.03, 60)
#: Separators with up to FEW_LITERALS literals are searched for all rows; longer ones for MOST_ROWS rows per template.
FEW_LITERALS, MOST_ROWS = 3, 10
#: How many of the cheapest candidates are considered for one counterexample.
MOST_OFFERS = 200
#: The fraction of the remaining time for listing templates. Preparing them takes several times as long.
TEMPLATE_SHARE = 0.1
Table = list[set[int]]


@dataclass(frozen=True)
class Claim:
    """A lemma, as literals that never all hold. `kinds` are the types of its variables. A literal is an atom over
    `argument 0`, `argument 1`, ..., the indices of those arguments among the variables, and a truth value."""

    prop: core.Property
    kinds: tuple[ty.Type, ...]
    literals: tuple[tuple[core.Expr, tuple[int, ...], bool], ...]


@dataclass(frozen=True)
class Candidate:
    """A set of literals of a template: a mask of atoms, and their truth values."""

    template: int
    bits: int
    values: int

    def excludes(self, row: int) -> bool:
        """Whether a row satisfies all literals."""
        return row & self.bits == self.values

    def excludes_any(self, table: Table) -> bool:
        """Whether some row of a state satisfies all literals."""
        return any(map(self.excludes, table[self.template]))


class Knowledge:
    """The templates in use and their known rows."""

    def __init__(self, spec: core.Spec, until: float, told: Callable[[str], None]) -> None:
        self.spec, self.until, self.report = spec, until, told
        self.templates: list[Template] = []
        self.known: list[Known] = []
        self.plan = rows.Plan(())
        self.seconds, self.longest = SAMPLE_SECONDS, MOST_LITERALS
        self._samples: dict[Sizes, list[dict[str, Value]]] = {}
        self._visited: set[object] = set()
        self._evaluators: dict[Sizes, rows.Atoms | None] = {}

    def sample(self, sizes: Sizes, seconds: float) -> None:
        """Samples reachable states of an instance for at most `seconds`."""
        self.seconds = min(seconds, SAMPLE_SECONDS)
        if states := sample(self.spec, sizes, self.seconds / 3, 4 * MOST_STATES):
            self._samples[sizes] = states[:MOST_STATES]
            self.report(f"{len(self._samples[sizes])} of {len(states)} states sampled at {sizes.text()}")

    def visit(self, sizes: Sizes, state: State) -> None:
        """Samples states that are reachable with the constants of a counterexample."""
        chosen = {name: state.values()[name] for name in free.names(self.spec)}
        if (key := (sizes, frozenset(chosen.items()))) not in self._visited:
            self._visited.add(key)
            found = reached(self.spec, sizes, chosen, *VISIT)
            for values in found[:: 1 + len(found) // VISIT[1]]:
                self._samples.setdefault(sizes, []).append(values)
                self._learn_sample(sizes, values)

    def steady(self) -> list[core.Property]:
        """Candidate step properties: predicates that are stable in the sampled steps."""
        return steady(self.spec, self._samples)

    def widen(self, variables: int, depth: Depth) -> None:
        """Adds the templates with up to `variables` variables, and evaluates the sampled states again."""
        every = (one for count in range(variables + 1) for one in templates(self.spec, count, depth))
        soon = cpu_time() + (self.until - cpu_time()) * TEMPLATE_SHARE
        more = list(itertools.takewhile(lambda _: cpu_time() < soon, every))
        known = {template.atoms for template in self.templates}
        self.templates += [one for one in encodable(self.spec, more) if one.atoms not in known]
        self.plan = rows.Plan(self.templates)
        self.known = [Known(len(template.atoms)) for template in self.templates]
        self._evaluators.clear()
        self._visited.clear()
        self.report(f"{len(self.templates)} templates with up to {variables} variables: {depth.value}")
        for sizes, states in self._samples.items():
            until = min(self.until, cpu_time() + self.seconds * min(1, 3 / len(self._samples)))
            for values in states:
                self._learn_sample(sizes, values)
                if cpu_time() > until:
                    break

    def _learn_sample(self, sizes: Sizes, values: dict[str, Value]) -> None:
        atoms = self._evaluator(sizes)
        if atoms is not None:
            for known, fresh in zip(self.known, atoms.table(atoms.machine.state(values), fresh=True), strict=True):
                known.add(fresh)

    def _evaluator(self, sizes: Sizes) -> rows.Atoms | None:
        if sizes not in self._evaluators:
            made = instance(self.plan.extended(self.spec), sizes, ())
            self._evaluators[sizes] = None if made is None else rows.Atoms(Machine(made), self.plan)
        return self._evaluators[sizes]

    def table(self, sizes: Sizes, state: State, *, orderly: bool = False) -> Table:
        """The rows of a state for each template. `orderly` skips rows that only permute variables."""
        atoms = self._evaluator(sizes)
        if atoms is None:
            return [set() for _ in self.templates]
        return atoms.table(atoms.machine.state(state.values()), orderly=orderly)

    def teach(self, table: Table) -> Table:
        """Adds the rows of a state to the known ones, and returns the new rows."""
        return [set(known.add(found)) for known, found in zip(self.known, table, strict=True)]

    # -------------------------------------------------------------------------------------------- candidates

    def offers(self, sizes: Sizes, state: State, wanted: Callable[[Candidate], bool]) -> dict[Candidate, int]:
        """The shortest candidates that exclude a state, with their costs."""
        rows_here = self.table(sizes, state, orderly=True)
        fresh = [sorted(found - self.known[at].rows.keys()) for at, found in enumerate(rows_here)]
        for several in fresh:
            random.Random(0).shuffle(several)
        for most in range(1, self.longest + 1):
            some = fresh if most <= FEW_LITERALS else [several[:MOST_ROWS] for several in fresh]
            if found := self._offers(some, most, wanted):
                return found
        return {}

    def _offers(
        self, fresh: Sequence[Sequence[int]], most: int, wanted: Callable[[Candidate], bool]
    ) -> dict[Candidate, int]:
        found: dict[Candidate, int] = {}
        for at, several in enumerate(fresh):
            if cpu_time() > self.until:
                return {}
            for candidate in self._separators(at, several, most):
                if candidate not in found and wanted(candidate):
                    found[candidate] = self.cost(candidate)
        least = sorted(found.items(), key=lambda item: (item[1], item[0].template, item[0].bits, item[0].values))
        return dict(least[:MOST_OFFERS])

    def _separators(self, at: int, several: Sequence[int], most: int) -> Iterator[Candidate]:
        return (Candidate(at, bits, row & bits) for row in several for bits in self.known[at].separators(row, most))

    def holds(self, candidate: Candidate) -> bool:
        """Whether a lemma holds in all known states."""
        return not self.known[candidate.template].has(candidate.bits, candidate.values)

    def cost(self, candidate: Candidate) -> int:
        """A measure of how hard a candidate is to read."""
        used = {at for place, _ in self._places(candidate) for at in place.places}
        return price(candidate.bits, self.templates[candidate.template].cost) + 4 * len(used)

    def literals(self, candidate: Candidate) -> list[tuple[core.Expr, bool]]:
        """The atoms of a candidate with their truth values."""
        atoms = enumerate(self.templates[candidate.template].atoms)
        return [(atom, bool(candidate.values >> at & 1)) for at, atom in atoms if candidate.bits >> at & 1]

    def claim(self, candidate: Candidate, name: str) -> Claim:
        """The lemma of a candidate."""
        variables = self.templates[candidate.template].variables
        prop = core.Property("lemma", name, lemma_body(variables, self.literals(candidate)))
        shared = tuple((self.plan.atom(place), place.places, truth) for place, truth in self._places(candidate))
        return Claim(prop, tuple(kind for _, kind in variables), shared)

    def _places(self, candidate: Candidate) -> list[tuple[rows.Place, bool]]:
        """The literals of a candidate as shared atoms with their truth values."""
        placed = enumerate(self.plan.placed[candidate.template])
        return [(place, bool(candidate.values >> at & 1)) for at, place in placed if candidate.bits >> at & 1]

    def same(self, candidate: Candidate) -> object:
        """A key that is equal for candidates that differ only in the names of their variables."""
        literals = self._places(candidate)
        kinds = [kind for _, kind in self.templates[candidate.template].variables]
        return min(tuple(sorted((place.named(names), truth) for place, truth in literals)) for names in _namings(kinds))


def _namings(kinds: Sequence[ty.Type]) -> Iterator[list[str]]:
    """Yields every naming of the variables by their type and an index within that type."""
    for order in itertools.permutations(range(len(kinds))):
        if all(kinds[at] == kinds[place] for at, place in enumerate(order)):
            yield [f"{kind_of(kinds[at])} {kinds[:place].count(kinds[at])}" for at, place in enumerate(order)]


def encodable(spec: core.Spec, found: Sequence[Template]) -> list[Template]:
    """The templates without the atoms that cannot be encoded for any size."""
    plan = rows.Plan(found)
    claims = tuple(
        core.Property(
            "lemma", f"{number} {at}", quantified([(rows.argument(of, n).name, of) for n, of in enumerate(kinds)], atom)
        )
        for number, (kinds, atoms) in enumerate(plan.functions.items())
        for atom, at in atoms.items()
    )
    without = Obligations(replace(spec, properties=claims)).leave_out_unsupported()
    kept = []
    for number, template in enumerate(found):
        good = [at for at, one in enumerate(plan.placed[number]) if f"{one.function} {one.number}" not in without]
        chosen = tuple(template.atoms[at] for at in good)
        if chosen:
            kept.append(replace(template, atoms=chosen, cost=tuple(template.cost[at] for at in good)))
    return kept


__all__ = ["Candidate", "Knowledge", "Table", "lemma_body"]
