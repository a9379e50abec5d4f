"""Chooses lemmas about subjects that exclude a counterexample to induction.

Lemmas about the variables and messages that the counterexample needs come first, as in Schultz, Ashton, Howard and
Tripakis's inductive proof slicing. A template learns the rows of a sampled state only once that state has refuted one
of its candidates, so there can be many samples.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from random import Random

from pyspec.base.deadline import OutOfTime
from pyspec.base.lazy import cached_property
from pyspec.lang import core
from pyspec.lang.core.binders import renew_binders
from pyspec.lang.core.typeops import BOOL
from pyspec.lang.core.walk import locals_in, rewritten, tabulate_reads, variables_read_by_table
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.state import State
from pyspec.model.data.values import Value
from pyspec.model.interpreter.machine import Machine
from pyspec.prove.conditions import free
from pyspec.prove.conditions.limits import cpu_limit, cpu_time
from pyspec.prove.counterexamples.induction import Cti
from pyspec.prove.counterexamples.relevance import list_irrelevant
from pyspec.prove.counterexamples.sizes import Sizes, instance
from pyspec.prove.lemmas import samples
from pyspec.prove.lemmas.candidates import VISIT, Candidate, Knowledge
from pyspec.prove.lemmas.derived import formulas as f
from pyspec.prove.lemmas.derived.rounds import Printable
from pyspec.prove.lemmas.induct import Claim, before
from pyspec.prove.lemmas.naming import name_variables
from pyspec.prove.lemmas.rows import argument
from pyspec.prove.lemmas.separate import Known, list_bits
from pyspec.prove.lemmas.subjects.atoms import AtomLister, PricedAtom
from pyspec.prove.lemmas.subjects.evaluation import TYPES, AtomCompiler, World, list_domains
from pyspec.prove.lemmas.subjects.predicates import list_predicates
from pyspec.prove.lemmas.subjects.terms import Scope, Subjects
from pyspec.prove.lemmas.vocabulary import op

#: The states that are sampled in one instance, and the states and rows that a template starts with.
MOST_STATES, FIRST_STATES, FIRST_ROWS = 6000, 25, 40
#: The most rows of a counterexample for one template, and the lemmas that are offered against it.
MOST_ROWS, MOST_OFFERS = 12, 1
#: The effort for a lemma is its number of literals, plus its subjects beyond two, plus UNRELATED if it is about other
#: things than the counterexample needs.
MOST_EFFORT, UNRELATED = 5, 2
#: An atom of this cost adds 1 to the effort.
UNUSUAL = 18
SUBJECT_COST = 5
#: The most samples that one lemma is tested in. They differ in what it reads.
MOST_TESTED = 8000


@dataclass
class _Template:
    """The atoms of a scope, with the variables that each reads, and its known rows."""

    atoms: list[PricedAtom]
    reads: list[frozenset[str]]
    list_rows: Callable[[World, World], set[int]]
    known: Known
    #: By the variables to ignore: the bits of the usual atoms, and of all.
    masks: dict[frozenset[str], tuple[int, int]] = field(default_factory=dict)

    @cached_property
    def sides(self) -> dict[str, int]:
        """The bits of the atoms that may only be premises, or only conclusions."""
        numbered = list(enumerate(self.atoms))
        return {side: sum(1 << at for at, atom in numbered if atom.side == side) for side in ("premise", "conclusion")}


class SubjectKnowledge(Knowledge):
    """Templates whose variables are subjects. Each is built when it is first needed."""

    def __init__(self, spec: core.Spec, until: float, told: Callable[[str], None], printable: Printable) -> None:
        super().__init__(spec, until, told)
        self._printable = printable
        self._subjects = Subjects(spec)
        self._scopes = self._subjects.list_scopes()
        self._conditions = list_predicates(spec)
        self._predicates = [condition.function for condition in self._conditions]
        types = list(dict.fromkeys(s.of for scope in self._scopes for s in scope if s.source is None))
        typed = core.Function(TYPES, tuple((f"of type {at}", of) for at, of in enumerate(types)), BOOL, f.TRUE)
        self._extended = replace(spec, functions=(*spec.functions, *self._predicates, typed), refines=())
        self._reads = tabulate_reads(self._extended.functions)
        self._sources = [self._list_read(tuple(s.gen for s in scope)) for scope in self._scopes]
        self._compiler = AtomCompiler(types)
        self._machines: dict[Sizes, tuple[Machine, list[frozenset[Value]]]] = {}
        self._worlds: list[World] = []
        self._distinct: dict[frozenset[str], list[World]] = {}
        self._columns: dict[str, list[int]] = {}
        self._groups: dict[Scope, tuple[list[PricedAtom], list[frozenset[str]], str]] = {}
        self._built: dict[int, _Template] = {}
        self._claims: dict[str, core.Property] = {prop.name: prop for prop in spec.properties}
        self._can_print: dict[str, bool] = {}

    def _list_read(self, node: object) -> frozenset[str]:
        return variables_read_by_table(node, self._reads)

    def _make_world(self, sizes: Sizes, values: dict[str, Value]) -> World:
        if sizes not in self._machines:
            made = instance(self._extended, sizes, ())
            assert made is not None, "it has a state"
            machine = Machine(made)
            self._machines[sizes] = machine, list_domains(machine)
        return World(*self._machines[sizes], values)

    def sample(self, sizes: Sizes, seconds: float) -> None:
        """Samples reachable states of an instance. It may have too many initial states or successors for that."""
        with suppress(OutOfTime, EvaluationError), cpu_limit(cpu_time() + 3 * seconds + 3):
            states = samples.sample(self.spec, sizes, seconds, 2 * MOST_STATES)
            self._add_samples(sizes, states)
            self.report(f"{len(states)} states sampled at {sizes.text()}")

    def visit(self, sizes: Sizes, state: State) -> None:
        """Samples states that are reachable with the constants of a counterexample."""
        chosen = {name: state.values()[name] for name in free.names(self.spec)}
        if (key := (sizes, frozenset(chosen.items()))) not in self._visited:
            self._visited.add(key)
            self._add_samples(sizes, samples.reached(self.spec, sizes, chosen, *VISIT))

    def _add_samples(self, sizes: Sizes, states: Sequence[dict[str, Value]]) -> None:
        self._worlds += [self._make_world(sizes, values) for values in states]
        Random(0).shuffle(self._worlds)
        self._distinct.clear()
        self._columns.clear()

    def _build(self, number: int) -> _Template:
        if number not in self._built:
            scope = self._scopes[number]
            atoms: list[PricedAtom] = []
            reads: list[frozenset[str]] = []
            calls = {}
            for group in (some for size in range(len(scope) + 1) for some in itertools.combinations(scope, size)):
                if group not in self._groups:
                    terms = [term for term in self._subjects.list_terms(group) if term.subjects.issubset(group)]
                    own = list(AtomLister(self.spec, group, terms).list_atoms(self._conditions))
                    tests = [atom.expr for atom in own]
                    self._groups[group] = own, [*map(self._list_read, tests)], self._compiler.compile_bits(group, tests)
                own, read, call = self._groups[group]
                calls[call] = len(atoms)
                atoms += own
                reads += read
            template = _Template(atoms, reads, self._compiler.compile_rows(scope, calls), Known(len(atoms)))
            for world in self._worlds[:FIRST_STATES]:
                if len(template.known.order) < FIRST_ROWS:
                    template.known.add(sorted(template.list_rows(world, world)))
            self._built[number] = template
        return self._built[number]

    def excludes(self, candidate: Candidate, cti: Cti) -> bool:
        """Whether a lemma is false before the step of a counterexample."""
        return self._find_witness(candidate, [self._make_world(cti.sizes, before(cti).values())]) is not None

    def _find_witness(self, candidate: Candidate, worlds: Sequence[World]) -> World | None:
        return self._compiler.compile_witness(self._scopes[candidate.template], self.literals(candidate))(worlds)

    def holds(self, candidate: Candidate) -> bool:
        """Whether a lemma holds in all samples. Its template learns from one that refutes it."""
        template = self._built[candidate.template]
        if template.known.has(candidate.bits, candidate.values):
            return False
        read = self._sources[candidate.template] | self._list_read(tuple(atom for atom, _ in self.literals(candidate)))
        if read not in self._distinct:
            columns = map(self._number_values, (TYPES, *read, *free.names(self.spec)))
            self._distinct[read] = list(dict(zip(zip(*columns), self._worlds, strict=True)).values())
        witness = self._find_witness(candidate, self._distinct[read][:MOST_TESTED])
        if witness is not None:
            template.known.add(sorted(template.list_rows(witness, witness)))
        return witness is None

    def _number_values(self, name: str) -> list[int]:
        """A variable in each sample, with equal numbers for equal values in the same instance."""
        if name not in self._columns:
            numbers: dict[object, int] = {}
            keys = ((id(world.domains), world.values.get(name)) for world in self._worlds)
            self._columns[name] = [numbers.setdefault(key, len(numbers)) for key in keys]
        return self._columns[name]

    def exclude(self, cti: Cti, essence: dict[str, Value], wanted: Callable[[Candidate], bool]) -> list[Candidate]:
        """The simplest lemmas that exclude a counterexample. `essence` is its state without unneeded messages."""
        world = self._make_world(cti.sizes, before(cti).values())
        focus = self._make_world(cti.sizes, essence)
        unrelated = list_irrelevant(replace(self.spec, properties=tuple(self._claims.values())), cti.target)
        rows: dict[tuple[int, bool], list[int]] = {}

        def list_candidates(number: int, effort: int) -> Iterator[Candidate]:
            length = effort - max(0, len(self._scopes[number]) - 2)
            for most, ignored in ((length, unrelated), (length - UNRELATED, frozenset[str]())):
                if most > 0 and not self._sources[number] & ignored and cpu_time() < self.until:
                    key = (number, most == length)
                    if key not in rows:
                        rows[key] = sorted(self._build(number).list_rows(world, focus if most == length else world))
                        Random(0).shuffle(rows[key])
                    yield from self._separate(number, rows[key], most, ignored)

        for effort in range(1, MOST_EFFORT + 1):
            if chosen := self._pick(partial(list_candidates, effort=effort), wanted):
                return chosen
        return []

    def _pick(
        self, offer: Callable[[int], Iterator[Candidate]], wanted: Callable[[Candidate], bool]
    ) -> list[Candidate]:
        """The cheapest candidates that hold. A template that has learned something may have others to offer."""
        numbers: Sequence[int] = range(len(self._scopes))
        chosen: list[Candidate] = []
        tried: set[Candidate] = set()
        while numbers and not chosen:
            offered = dict.fromkeys(candidate for number in numbers for candidate in offer(number))
            refuted = set()
            for candidate in sorted((candidate for candidate in offered if candidate not in tried), key=self.cost):
                tried.add(candidate)
                if not self.holds(candidate):
                    refuted.add(candidate.template)
                elif self._is_usable(candidate) and wanted(candidate):
                    chosen.append(candidate)
                if len(chosen) == MOST_OFFERS or cpu_time() > self.until:
                    break
            numbers = sorted(refuted)
        return chosen

    def _separate(self, number: int, rows: list[int], most: int, ignored: frozenset[str]) -> Iterator[Candidate]:
        template = self._built[number]
        if rows and not template.known.order:
            yield Candidate(number, 0, 0)
        if ignored not in template.masks:
            related = [at for at, read in enumerate(template.reads) if read.isdisjoint(ignored)]
            usual = sum(1 << at for at in related if template.atoms[at].cost < UNUSUAL)
            template.masks[ignored] = (usual, sum(1 << at for at in related))
        for row in [row for row in rows if row not in template.known][:MOST_ROWS]:
            misplaced = (row & template.sides["conclusion"]) | (~row & template.sides["premise"])
            for length, related_bits in zip((most, most - 1), template.masks[ignored], strict=True):
                allowed = related_bits & ~misplaced
                yield from (
                    Candidate(number, bits, row & bits) for bits in template.known.separators(row, length, allowed)
                )

    def _is_usable(self, candidate: Candidate) -> bool:
        """Whether a lemma needs all its subjects, and its predicates can be written in the user's file."""
        scope = self._scopes[candidate.template]
        tests = [atom for atom, _ in self.literals(candidate)]
        used = {name for part in (*tests, *(s.gen.domain for s in scope)) for name in locals_in(part)}
        if any(s.source is None and s.local.name not in used for s in scope):
            return False
        if sum(self._built[candidate.template].atoms[at].is_of_quorum for at in list_bits(candidate.bits)) > 1:
            return False
        for atom in tests:
            if isinstance(call := f.list_operands("and", atom)[-1], core.Call):
                if call.name not in self._can_print:
                    lemma = core.Property("lemma", call.name, self._close(scope, atom))
                    self._can_print[call.name] = bool(self._printable([lemma]))
                if not self._can_print[call.name]:
                    return False
        return True

    def cost(self, candidate: Candidate) -> int:
        """A measure of how hard a candidate is to read and to prove."""
        atoms = self._built[candidate.template].atoms
        premises = candidate.values.bit_count()  # `x == a` says more than `x != b`
        return (
            premises
            + sum(atoms[at].cost for at in list_bits(candidate.bits))
            + SUBJECT_COST * len(self._scopes[candidate.template])
        )

    def literals(self, candidate: Candidate) -> list[tuple[core.Expr, bool]]:
        """The atoms of a candidate with their truth values."""
        atoms = self._built[candidate.template].atoms
        return [(atoms[at].expr, bool(candidate.values >> at & 1)) for at in list_bits(candidate.bits)]

    def same(self, candidate: Candidate) -> object:
        """A key for the lemma."""
        return candidate

    def _unfold(self, expr: core.Expr) -> core.Expr:
        def inline(part: core.Expr) -> core.Expr | None:
            if not isinstance(part, core.Call):
                return None
            function = renew_binders(next(known for known in self._predicates if known.name == part.name))
            return f.bind(function.body, dict(zip(dict(function.params), part.args, strict=True)))

        return rewritten(expr, inline)

    def _close(self, scope: Scope, body: core.Expr) -> core.Expr:
        return name_variables(self.spec, f.quantify((s.gen for s in scope), self._unfold(body)))

    def claim(self, candidate: Candidate, name: str) -> Claim:
        """The lemma of a candidate."""
        scope = self._scopes[candidate.template]
        literals = self.literals(candidate)
        premises = [part for atom, truth in literals if truth for part in f.list_operands("and", atom)]
        premises = list(dict.fromkeys(premises))
        cases = [atom for atom, truth in literals if not truth]
        cases = [f.connect("and", (x for x in f.list_operands("and", case) if x not in premises)) for case in cases]
        if premises and not cases:
            cases = [f.negate(premises.pop())]
        body = f.imply(f.connect("and", premises), f.connect("or", cases))
        self._claims[name] = core.Property("lemma", name, self._close(scope, body))
        inside = [(op("set.in", s.local, s.gen.domain), True) for s in scope if s.source]
        shared = []
        for atom, truth in (*literals, *inside):
            places = tuple(at for at, s in enumerate(scope) if s.local.name in locals_in(atom))
            given = {scope[at].local.name: argument(scope[at].local.type, n) for n, at in enumerate(places)}
            shared.append((name_variables(self.spec, self._unfold(f.bind(atom, given))), places, truth))
        return Claim(self._claims[name], tuple(s.of for s in scope), tuple(shared))
