"""Brief induction checks for any size, which choose among many lemmas. What is not proved at once counts as false."""

from __future__ import annotations

from collections.abc import Sequence, Set
from dataclasses import dataclass, replace

import z3

from pyspec.base.deadline import OutOfTime
from pyspec.lang import core
from pyspec.lang.core.walk import expressions
from pyspec.prove.conditions import limits
from pyspec.prove.conditions.obligations import Obligation, Obligations
from pyspec.prove.conditions.together import SwitchedSolver
from pyspec.prove.encoding.logic import Truth, neg

#: The seconds of work for one question, and in addition for each lemma in it.
BRIEF, PER_LEMMA = 0.03, 0.001


@dataclass
class _Duty:
    """An obligation, and the lemmas that its last proof used."""

    obligation: Obligation
    used: frozenset[str] | None = None


def _is_existential(expr: core.Expr) -> bool:
    return isinstance(expr, core.Quant) and expr.kind == "exists"


class LemmaPool:
    """Lemmas beside a specification, whose own properties are assumed before each step. Raises OutOfTime."""

    def __init__(self, spec: core.Spec, lemmas: Sequence[core.Property], until: float) -> None:
        own = (prop for prop in spec.properties if prop.kind not in ("refines", "law"))
        self._problem = Obligations(replace(spec, properties=(*own, *lemmas)))
        unsupported = self._problem.leave_out_unsupported()
        self._until = until
        self.lemmas = {lemma.name: lemma for lemma in lemmas if lemma.name not in unsupported}
        self._owners = {part.label: part.prop.name for part in self._problem.parts if part.prop.name in self.lemmas}
        self._trackers = {label: z3.Bool(label, self._problem.encoder.u.ctx) for label in self._owners}
        #: These are given to z3 last, since their witnesses may lead to further witnesses without end.
        self._existential = {lemma.name for lemma in lemmas if any(map(_is_existential, expressions(lemma.body)))}
        #: By lemma; those of the specification are under None.
        self._duties: dict[str | None, list[_Duty]] = {name: [] for name in (None, *self.lemmas)}
        self._solvers: dict[object, tuple[SwitchedSolver, dict[int, tuple[int, Truth]]]] = {}
        for obligation in self._problem.all():
            owner = self._owners.get(obligation.part.label) if obligation.part else None
            self._duties[owner].append(_Duty(obligation))

    def _keep_inductive(self) -> None:
        """Drops lemmas until the rest is inductive."""
        count = -1
        while count != len(self.lemmas):
            count = len(self.lemmas)
            for name in list(self.lemmas):
                if not self._discharge(name, self.lemmas.keys()):
                    del self.lemmas[name]

    def list_independent(self) -> list[core.Property]:
        """The inductive lemmas that have no `exists` and do not follow from the others. The last ones go first."""
        # All of these go into each proof of a search, which an unneeded `exists` can keep from ending.
        self.lemmas = {name: lemma for name, lemma in self.lemmas.items() if name not in self._existential}
        self._keep_inductive()
        kept = dict(self.lemmas)
        for name in reversed(self.lemmas):
            parts = (part for part in self._problem.parts if part.prop.name == name)
            goals = (goal for part in parts for goal in self._problem.implied(part, frozenset()))
            if all(self._ask(goal, kept.keys() - {name}) is not None for goal in goals):
                del kept[name]
        return list(kept.values())

    def find_needed(self) -> list[core.Property] | None:
        """Lemmas that prove the specification, and of which none can be left out; None if all together do not."""
        needed, failed = self._close(self.lemmas.keys())
        while failed:  # only the lemmas that are used must be inductive, which saves most checks
            if failed[0] is None:
                return None
            del self.lemmas[failed[0]]
            needed, failed = self._close(self.lemmas.keys())
        for name in reversed(self.lemmas):
            if name in needed:
                fewer, failed = self._close(needed - {name})
                if not failed:
                    needed = fewer
        return [lemma for name, lemma in self.lemmas.items() if name in needed]

    def _close(self, allowed: Set[str]) -> tuple[set[str], list[str | None]]:
        """The lemmas that a proof of the specification uses, directly or not, and the first owner that fails."""
        owners: list[str | None] = [None]
        for owner in owners:
            if not self._discharge(owner, allowed):
                return set(), [owner]
            owners += sorted({name for duty in self._duties[owner] for name in duty.used or ()}.difference(owners))
        return set(filter(None, owners)), []

    def _discharge(self, owner: str | None, allowed: Set[str]) -> bool:
        for duty in self._duties[owner]:
            if duty.used is None:  # most steps preserve a lemma without help, and other lemmas only distract z3
                duty.used = self._match(duty.obligation, allowed & {owner})
            if duty.used is None or not duty.used <= allowed:
                used = self._ask(duty.obligation, allowed - self._existential)
                if used is None and allowed & self._existential:
                    used = self._ask(duty.obligation, allowed)
                if used is None and duty.used is None:
                    used = self._ask(duty.obligation, allowed & {owner})
                if used is None:
                    return False
                duty.used = used
        return True

    def _match(self, obligation: Obligation, allowed: Set[str]) -> frozenset[str] | None:
        """Like `_ask`, but only by matching, in a solver that the obligations of an action share."""
        universe = self._problem.encoder.u
        key = (obligation.action, obligation.kind == "initial")
        if key not in self._solvers:
            self._solvers[key] = (SwitchedSolver(universe.ctx, self._until), {})
        solver, added = self._solvers[key]
        owners = {}
        for label, formula in obligation.hypotheses:
            owner = self._owners.get(label)
            if owner is None or owner in allowed:
                if id(formula) not in added:  # the entry keeps the formula, so that its id is not reused
                    added[id(formula)] = (solver.add(universe.term(formula)), formula)
                owners[added[id(formula)][0]] = owner
        with solver.assuming(universe.term(neg(obligation.goal))):
            used = solver.refute(list(owners))
        return None if used is None else frozenset(filter(None, map(owners.get, used)))

    def _ask(self, obligation: Obligation, allowed: Set[str]) -> frozenset[str] | None:
        """The lemmas with which z3 proves an obligation; None if it does not."""
        if limits.cpu_time() > self._until:
            raise OutOfTime
        if (used := self._match(obligation, allowed)) is not None:
            return used
        universe = self._problem.encoder.u
        solver = z3.SimpleSolver(ctx=universe.ctx)
        solver.add(z3.Not(universe.term(obligation.goal)))
        for label, formula in obligation.hypotheses:
            if label not in self._owners:
                solver.add(universe.term(formula))
            elif self._owners[label] in allowed:
                # The checks in z3's Python layer would take longer than most proofs.
                term = universe.term(formula)
                z3.Z3_solver_assert_and_track(universe.ctx.ref(), solver.solver, term.ast, self._trackers[label].ast)
        if limits.check(solver, seconds=BRIEF + PER_LEMMA * len(allowed), until=self._until) != z3.unsat:
            return None
        return frozenset(self._owners[tracker.decl().name()] for tracker in solver.unsat_core())
