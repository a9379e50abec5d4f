"""Incremental induction checks in a finite instance, for a changing set of lemmas.

Each run of an action has one solver, which holds the step, the invariants and every lemma. Each lemma is enabled by an
assumption literal, and so is each goal that a conjunct fails after the step. An unsatisfiable core names the lemmas
that were needed. Only those must be inductive in turn, and the check is not repeated while they remain.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

import z3

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.model.data.domains import cardinality, values_of
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.state import State
from pyspec.model.data.values import Bag, Value, ordered
from pyspec.model.instances.evaluate import Scope, evaluate
from pyspec.model.instances.instance import Instance
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.replay import EngineDisagreement
from pyspec.prove.conditions import free, limits
from pyspec.prove.conditions.obligations import Obligation, Obligations, Part
from pyspec.prove.counterexamples.confirm import Confirmation, Target, Unconfirmed
from pyspec.prove.counterexamples.induction import Cti
from pyspec.prove.counterexamples.sizes import Sizes, instance
from pyspec.prove.encoding.decode import Decoder, TooLarge
from pyspec.prove.encoding.defined import defined
from pyspec.prove.encoding.encode import Env
from pyspec.prove.encoding.execute import Run
from pyspec.prove.encoding.logic import Truth, conj, disj, implies, neg
from pyspec.prove.encoding.structure import lift
from pyspec.prove.encoding.values import Val

#: The limit of one solver call, in seconds of work.
PATIENCE = 10.0
#: A lemma with more instances keeps its quantifiers.
MOST_EXPANDED = 20_000
START = "the start"
Literal = tuple[core.Expr, tuple[int, ...], bool]


@dataclass(frozen=True)
class Claim:
    """A lemma, as literals that never all hold. `kinds` are the types of its variables. A literal is an atom over
    `argument 0`, `argument 1`, ..., the indices of those arguments among the variables, and a truth value."""

    prop: core.Property
    kinds: tuple[ty.Type, ...]
    literals: tuple[Literal, ...]


@dataclass
class _Goal:
    """A conjunct after a run, with the assumption literal that asserts its failure."""

    part: Part
    obligation: Obligation
    fails: Any
    core: frozenset[str] | None = None  # the lemmas that proved it in the last check


@dataclass
class _Step:
    """One run of an action, its solver, and its goals by the name of their property."""

    action: core.Action
    number: int
    run: Run
    given: list[tuple[str, Truth]]
    solver: Any
    goals: dict[str, list[_Goal]] = field(default_factory=dict)
    asserted: set[tuple[str, int]] = field(default_factory=set)

    def changed(self, before: Mapping[str, Val]) -> frozenset[str]:
        """The variables that the run writes."""
        return frozenset(var for var, value in self.run.state.items() if value is not before[var])


class Induction:
    """Repeatedly checks whether a set of lemmas makes the invariants of an instance inductive."""

    def __init__(self, spec: core.Spec, made: Instance, sizes: Sizes) -> None:
        self.spec, self.instance, self.sizes = spec, made, sizes
        self.problem = Obligations(made.spec, finite=True, flaws=made.flaws)
        self.problem.leave_out_unsupported()
        self.promises = [part for part in self.problem.step_parts if part.prop.kind == "step"]
        self.problem.step_parts = []
        self.machine = Machine(free.settled(made, free.names(spec)))
        self.base = list(self.problem.parts)
        self.literals: dict[str, Any] = {}
        self.atoms: dict[object, dict[tuple[Value, ...], tuple[Truth, Truth]]] = {}
        self.functions: dict[tuple[core.Expr, tuple[ty.Type, ...]], core.Function] = {}
        self.steps = [
            _Step(action, number, run, given, z3.Solver(ctx=self.problem.encoder.u.ctx))
            for action in self.problem.spec.actions
            for number, (run, given) in enumerate(self.problem.runs(action))
        ]
        for step in self.steps:
            step.solver.set("smt.core.minimize", True)
            self._begin(step)

    # ---------------------------------------------------------------------------------------------- encoding

    def _term(self, formula: Truth) -> Any:
        return self.problem.encoder.u.term(formula)

    def _begin(self, step: _Step) -> None:
        self._assert(step, step.given)
        self._assert(step, [(f"{part.label} is defined", self._defined(part)) for part in self.base])
        step.solver.add(self._term(conj(implies(check.guard, check.cond) for check in step.run.checks)))
        for part in (*self.base, *self.promises) if step.action.name != START else ():
            self._goals(step, part)

    def _assert(self, step: _Step, formulas: Iterable[tuple[str, Truth]]) -> None:
        for label, formula in formulas:
            key = (label, formula if isinstance(formula, bool) else formula.get_id())
            if key not in step.asserted:
                step.asserted.add(key)
                step.solver.add(self._term(formula))

    def _defined(self, part: Part) -> Truth:
        e = self.problem.encoder
        with e.u.collecting() as facts:
            made = defined(e, part.body, Env(self.problem.before))
        return conj((*facts, made))

    def _goals(self, step: _Step, part: Part) -> None:
        goals = step.goals.setdefault(part.prop.name, [])
        name = step.action.name if step.number == 0 else f"{step.action.name} #{step.number + 1}"
        for one in self.problem.kept(name, step.run, step.given, part):
            self._assert(step, one.hypotheses)
            fails = z3.Bool(f"{part.label} fails", ctx=self.problem.encoder.u.ctx)
            step.solver.add(z3.Implies(fails, self._term(neg(one.goal))))
            goals.append(_Goal(part, one, fails))

    def add(self, claim: Claim) -> None:
        """Encodes a lemma. It is assumed only in the checks that list it."""
        name, u = claim.prop.name, self.problem.encoder.u
        part = Part(self._concrete(properties=(claim.prop,)).properties[0], 0, claim.prop.body)
        part = replace(part, body=part.prop.body)
        literal = self.literals[name] = z3.Bool(f"use {name}", ctx=u.ctx)
        holds = z3.Not(self._violated(claim, self.problem.before))
        for step in self.steps:
            if step.action.name != START:
                step.solver.add(z3.Implies(literal, holds))
        reads = self.problem.reads(part.body)
        for step in self.steps:
            if step.action.name == START or reads & step.changed(self.problem.before):
                fails = z3.Bool(f"{name} fails", ctx=u.ctx)
                step.solver.add(z3.Implies(fails, self._violated(claim, step.run.state)))
                obligation = Obligation("step", step.action.name, part, (), False)
                step.goals.setdefault(name, []).append(_Goal(part, obligation, fails))

    def _violated(self, claim: Claim, state: Mapping[str, Val]) -> Any:
        """The condition that all literals of a lemma hold for some values of its variables."""
        used = sorted({at for _, places, _ in claim.literals for at in places})
        if math.prod(cardinality(self._type(claim.kinds[at])) for at in used) > MOST_EXPANDED:
            return self._term(neg(self._atom(self._function(claim.prop.body, ()), (), state)))
        domains = {at: values_of(self._type(claim.kinds[at])) for at in used}
        tests = [self._prepare(claim, literal, state) for literal in claim.literals]
        rows = (dict(zip(used, row, strict=True)) for row in itertools.product(*domains.values()))
        return self._term(disj([conj(test(values) for test in tests) for values in rows]))

    def _prepare(
        self, claim: Claim, literal: Literal, state: Mapping[str, Val]
    ) -> Callable[[Mapping[int, Value]], Truth]:
        """Encodes a literal for given values. States that agree on what it reads share the terms."""
        atom, places, truth = literal
        function = self._function(atom, tuple(claim.kinds[at] for at in places))
        read = tuple(id(state[name]) for name in sorted(self.problem.reads(function.body)))
        terms = self.atoms.setdefault((id(function), read), {})

        def encode(values: Mapping[int, Value]) -> Truth:
            args = tuple(values[at] for at in places)
            if args not in terms:
                term = self._atom(function, args, state)
                terms[args] = (neg(term), term)
            return terms[args][truth]

        return encode

    def _atom(self, function: core.Function, values: tuple[Value, ...], state: Mapping[str, Val]) -> Truth:
        """Encodes a shared atom in a state. An undefined atom counts as false."""
        e = self.problem.encoder
        if not self.problem.reads(function.body):
            named = dict(zip(dict(function.params), values, strict=True))
            with suppress(EvaluationError):
                return bool(evaluate(function.body, Scope({}, None, self.problem.functions, named)))
        given = {name: lift(e.u, of, value) for (name, of), value in zip(function.params, values, strict=True)}
        env = Env(state, None, given)
        with e.u.collecting() as facts:
            formula = conj((defined(e, function.body, env), e.truth(function.body, env)))
        for step in self.steps if facts else ():
            step.solver.add(self._term(conj(facts)))
        return formula

    def _type(self, kind: ty.Type) -> ty.Type:
        return self._function(core.Lit(ty.Bool(), True), (kind,)).params[0][1]

    def _function(self, atom: core.Expr, kinds: tuple[ty.Type, ...]) -> core.Function:
        """A shared atom as a function of the instance."""
        if (atom, kinds) not in self.functions:
            params = tuple((f"argument {at}", kind) for at, kind in enumerate(kinds))
            made = core.Function("the atom", params, ty.Bool(), atom)
            self.functions[atom, kinds] = self._concrete(functions=(*self.spec.functions, made)).functions[-1]
        return self.functions[atom, kinds]

    def _concrete(self, **parts: Any) -> core.Spec:
        """Instantiates parts of a specification at this instance's sizes."""
        bare = replace(self.spec, **{"properties": (), "actions": (), "refines": (), **parts})
        made = instance(bare, self.sizes, ())
        assert made is not None, "the instance without them could be made"
        return made.spec

    # -------------------------------------------------------------------------------------------- questions

    def counterexamples(self, lemmas: Sequence[core.Property], until: float) -> Iterator[Cti]:
        """Yields counterexamples to the invariants and to the lemmas that their proofs use, at most one for each run
        and conjunct."""
        active = {lemma.name for lemma in lemmas}
        for step, goal in self._goals_of(active):
            if goal.core is None or not goal.core <= active:
                goal.core = None
                answer = self._check(step, active, goal, until)
                if answer == z3.unsat:
                    goal.core = (
                        frozenset(one.decl().name().removeprefix("use ") for one in step.solver.unsat_core()) & active
                    )
                elif answer == z3.sat and (cti := self._decoded(step, goal)) is not None:
                    yield cti

    def _goals_of(self, active: Set[str]) -> Iterator[tuple[_Step, _Goal]]:
        """Yields the goals of invariants and step properties, then those of the lemmas that earlier goals used."""
        todo = list(dict.fromkeys(part.prop.name for part in (*self.base, *self.promises)))
        for name in todo:
            for step in self.steps:
                for goal in step.goals.get(name, ()):
                    yield step, goal
                    todo += sorted(one for one in goal.core or () if one in active and one not in todo)

    def _check(self, step: _Step, active: Set[str], goal: _Goal, until: float) -> Any:
        lemmas = (self.literals[name] for name in sorted(active))
        return limits.check(step.solver, goal.fails, *lemmas, seconds=PATIENCE, until=until)

    def _decoded(self, step: _Step, goal: _Goal) -> Cti | None:
        """Decodes the solver's model as a counterexample; None if it cannot be decoded or confirmed."""
        target = Target(step.action.name, goal.part.label, goal.part.prop.name, "step")
        found = Confirmation(self.problem, self.machine, step.run, goal.obligation, target)
        try:
            trace = found.confirmed(Decoder(self.problem.encoder.u, step.solver.model()))
        except (TooLarge, Unconfirmed):
            return None
        except EngineDisagreement:
            if self.problem.encoder.u.list_ident_types():  # the model may tell equal collections apart
                return None
            raise
        return Cti(target, self.sizes, trace, self.instance)

    def find_essence(self, cti: Cti) -> dict[str, Value]:
        """The first state of a counterexample, without the messages that its step can do without."""
        goals = (goal for step in self.steps for goal in step.goals.get(cti.target.prop, ()))
        part = next(goal.part for goal in goals if goal.part.label == cti.target.label)
        runner = next(runner for runner in self.machine.runners if runner.name == cti.target.action)
        args = tuple(value for _, value in cti.trace.steps[-1].args)
        values = before(cti).values()

        def holds(state: State) -> bool:
            return bool(evaluate(part.body, Scope(state.values(), None, self.problem.functions)))

        def still_fails(name: str, kept: frozenset[Value]) -> bool:
            pool = values[name]
            fewer = Bag({item: pool.count(item) for item in kept}) if isinstance(pool, Bag) else kept
            state = self.machine.state({**values, name: fewer})
            with suppress(EvaluationError):
                is_enabled = args in self.machine.arguments(runner, state)
                if is_enabled and holds(state) and not all(map(holds, self.machine.runs(runner, state, args))):
                    values[name] = fewer
                    return True
            return False

        for name in [var.name for var in self.spec.vars if var.kind == "pool" and part.prop.kind != "step"]:
            pool = values[name]
            assert isinstance(pool, Bag | frozenset)
            kept = frozenset(pool.support() if isinstance(pool, Bag) else pool)
            chunks = [ordered(kept)]
            for chunk in chunks:
                if still_fails(name, kept.difference(chunk)):
                    kept = kept.difference(chunk)
                elif half := len(chunk) // 2:
                    chunks += [chunk[:half], chunk[half:]]
        return values

    def inductive(self, lemmas: Sequence[core.Property], until: float) -> bool:
        """Whether no counterexample is found in time to the invariants and the lemmas that they need."""
        return next(self.counterexamples(lemmas, until), None) is None and limits.cpu_time() < until

    def needed(self, lemmas: Sequence[core.Property]) -> list[core.Property]:
        """The lemmas that the proofs of the invariants used, directly first, then indirectly."""
        by_name = {lemma.name: lemma for lemma in lemmas}
        used = dict.fromkeys(goal.part.prop.name for _, goal in self._goals_of(by_name.keys()))
        return [by_name[name] for name in used if name in by_name]


def with_start(spec: core.Spec) -> core.Spec:
    """Adds an action that leads to the initial states and assumes no lemma, since they depend on the free constants."""
    body: list[core.Stmt] = []
    for number, var in enumerate(spec.vars):
        chosen = core.Local(var.type, f"chosen_at_the_start_{number}")
        body += [core.Any(chosen.name, var.choices, None)] if var.choices else []
        body.append(core.Assign(var.name, (), var.init or chosen))
    return replace(spec, actions=(core.Action(START, (), (*body, *map(core.When, spec.init_where))), *spec.actions))


def before(cti: Cti) -> State:
    """The state before the step of a counterexample."""
    state = cti.trace.steps[0].state
    assert state is not None
    return state


def after(cti: Cti) -> State | None:
    """The state after the step of a counterexample; None if the step ends in an evaluation error."""
    return cti.trace.steps[-1].state
