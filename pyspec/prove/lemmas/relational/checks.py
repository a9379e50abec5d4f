"""Induction checks in the circuit of one instance, for a changing set of lemmas."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from pyspec.prove.lemmas.relational.circuit import FALSE, Solver
from pyspec.prove.lemmas.relational.cubes import Cube
from pyspec.prove.lemmas.relational.system import Atom, System


@dataclass(frozen=True)
class Failure:
    """A state, given by its true literals, that is initial and violates a lemma, or has a successor that violates a
    lemma or (None) an invariant of the specification."""

    goal: Cube | None
    state: list[int]
    initial: bool


class Checks:
    """One solver. Every hypothesis and every goal has a switch, so that a check is a set of assumptions."""

    def __init__(self, system: System, until: float, smaller: Checks | None = None) -> None:
        self.system, self.solver, self.smaller = system, Solver(system.circuit, until), smaller
        self.solver.add([(system.axioms,)])
        self.start = self.solver.switch([(system.initial,)])
        self.cores: dict[Cube | None, set[Cube]] = {}  # the lemmas that the last proof of a goal used
        self._hypotheses: dict[Cube, int] = {}
        self._goals: dict[Cube | None, int] = {}

    @cached_property
    def _step(self) -> int:
        return self.solver.switch([(self.system.safe,), (self.system.step.guard,)])

    @cached_property
    def _resting(self) -> list[int]:
        """For each cell that actions write, its value in one initial state."""
        self.solver.solve([self.start])
        return self.solver.chosen(self.system.written)

    def _instances(self, cube: Cube, literal: Callable[[Atom], int], *, symmetric: bool) -> list[list[int]]:
        return [
            [literal((number, tuple([row[at] for at in args]))) ^ (not truth) for number, truth, args in cube.literals]
            for row in cube.assignments(self.system.count, symmetric=symmetric)
        ]

    def _hypothesis(self, cube: Cube) -> int:
        if cube not in self._hypotheses:
            instances = self._instances(cube, self.system.atoms.__getitem__, symmetric=False)
            clauses = {tuple(sorted({literal ^ 1 for literal in one})) for one in instances if FALSE not in one}
            self._hypotheses[cube] = self.solver.switch(sorted(clauses) or [(FALSE ^ 1,)])
        return self._hypotheses[cube]

    def _violated(self, cube: Cube, literal: Callable[[Atom], int]) -> int:
        return self.solver.switch([[*map(self.system.circuit.all, self._instances(cube, literal, symmetric=True))]])

    def _goal(self, goal: Cube | None) -> int:
        if goal not in self._goals:
            system = self.system
            if goal is None:
                broken = [system.t.holds(prop.body, system.step.after) ^ 1 for prop in system.claims]
                self._goals[goal] = self.solver.switch([broken])
            else:
                self._goals[goal] = self._violated(goal, system.after)
        return self._goals[goal]

    def goals(self, lemmas: Sequence[Cube]) -> Iterator[Cube | None]:
        """Yields the invariants, then the lemmas that the proofs of earlier goals used."""
        todo: list[Cube | None] = [None]
        for goal in todo:
            yield goal
            todo += [lemma for lemma in lemmas if lemma in self.cores.get(goal, ()) and lemma not in todo]

    def failure(self, lemmas: Sequence[Cube], *, minimal: bool = True) -> Failure | None:
        """A counterexample to the first goal that is not inductive."""
        active = set(lemmas)
        for goal in self.goals(lemmas):
            if goal in self.cores and self.cores[goal] <= active:
                continue
            if goal is not None and goal not in self._goals and self._fails_initially(goal):
                return Failure(goal, self.solver.chosen(self.system.cells), initial=True)
            fixed = [self._step, self._goal(goal)]
            if self._follows_as_before(goal, fixed, lemmas):
                continue
            switches = {self._hypothesis(lemma): lemma for lemma in lemmas}
            if self.solver.solve([*fixed, *switches]):
                return Failure(goal, self._smallest([*fixed, *switches]) if minimal else [], initial=False)
            self.cores[goal] = {switches[one] for one in self._core(fixed, list(switches), goal)}
        return None

    def _fails_initially(self, lemma: Cube) -> bool:
        return self.solver.solve([self.start, self._violated(lemma, self.system.atoms.__getitem__)])

    def _follows_as_before(self, goal: Cube | None, fixed: list[int], lemmas: Sequence[Cube]) -> bool:
        """Tries the lemmas that proved a goal in the smaller instance, which saves minimizing a core."""
        likely = None if self.smaller is None else self.smaller.cores.get(goal)
        if likely is None or not likely <= set(lemmas):
            return False
        if self.solver.solve([*fixed, *(self._hypothesis(lemma) for lemma in lemmas if lemma in likely)]):
            return False
        self.cores[goal] = likely
        return True

    def _core(self, fixed: list[int], switches: list[int], goal: Cube | None) -> list[int]:
        """A minimal set of hypotheses for the check that just succeeded. It prefers lemmas that come first."""
        core = self.solver.core()
        kept = [one for one in switches if one in core]
        own = None if goal is None else self._hypotheses[goal]
        for one in kept[::-1]:
            if one in kept and one != own and not self.solver.solve([*fixed, *(x for x in kept if x != one)]):
                core = self.solver.core()
                kept = [other for other in kept if other in core]
        return kept

    def _smallest(self, assumed: list[int]) -> list[int]:
        """A state for the check that just failed, with few cells that differ from an initial state. What remains is
        needed for the failure, so the lemmas that exclude it are about the right things."""
        state = self.solver.chosen(self.system.cells)
        for literal in self._resting:
            if literal not in state:
                true = set(state)
                if self.solver.solve([*assumed, *(one for one in self._resting if one in true), literal]):
                    state = self.solver.chosen(self.system.cells)
        return state
