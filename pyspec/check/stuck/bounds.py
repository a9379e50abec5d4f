"""Tells a design that is stuck from a model that has used up a `bound`, beyond which real runs go on.

The run into a trap is taken again with larger bounds. If its goal can then be reached, the trap is the model's.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace

from pyspec.base.diagnostics import SpecError
from pyspec.base.lazy import cached_property
from pyspec.check.claims import list_bounds
from pyspec.check.stuck.goals import ProgressGoal, list_declared_terminals, with_goals
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.state import State
from pyspec.model.data.values import show
from pyspec.model.instances.instance import Instance
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.trace import Trace

#: A way out may need several more ballots or grants, one for each process that is ahead.
RAISE = 3
#: The states that all trials together may visit: a few seconds of the interpreter.
MOST_STATES = 20_000


def _list_excusing_bounds(instance: Instance) -> dict[str, int]:
    """One more fault is no way out, since it need not come."""
    budgets = {const.name for const in instance.spec.consts if const.counts_faults}
    return {name: value for name, value in list_bounds(instance).items() if name not in budgets}


class RaisedBounds:
    """The trials for the traps of one instance."""

    def __init__(self, instance: Instance) -> None:
        self._instance = instance
        self._left = MOST_STATES

    @property
    def is_spent(self) -> bool:
        """Whether further trials would decide nothing."""
        return self._left <= 0

    @cached_property
    def _machines(self) -> dict[tuple[str, ...], Machine]:
        """Each bound is also raised alone, since raising another may change the run."""
        recipe, bounds = self._instance.recipe, _list_excusing_bounds(self._instance)
        if recipe is None or not bounds:
            return {}
        machines = {}
        for names in dict.fromkeys([*((name,) for name in bounds), tuple(bounds)]):
            overrides = {**recipe.overrides, **{name: bounds[name] + RAISE for name in names}}
            with suppress(SpecError):  # an `assume` forbids these values
                machines[names] = Machine(with_goals(replace(recipe, overrides=overrides, capped=False).make()))
        return machines

    def blame(self, run: Trace, goal: ProgressGoal) -> tuple[str, ...]:
        """The bounds that may be all that keeps a goal out of reach after a run."""
        for names, machine in self._machines.items():
            try:
                state = self._follow(machine, run)
                if state is not None and self._may_reach(machine, state, goal):
                    return names
            except EvaluationError:  # some type has not grown with the bound
                return names
        return ()

    def _follow(self, machine: Machine, run: Trace) -> State | None:
        """The state after the same steps, with the most similar choices. None if they lead a process elsewhere."""
        state = None
        for step, original in zip(run.steps, run.states(), strict=True):
            self._left -= 1
            candidates: Iterable[State] = machine.initial()
            if state is not None:
                candidates = (after for runner, _, after in machine.successors(state) if runner.name == step.action)
            state = self._choose_similar(candidates, original)
            if state is None:
                break
        return state

    def _choose_similar(self, candidates: Iterable[State], original: State) -> State | None:
        places = {process.var for process in self._instance.spec.processes}
        # As text, since a map over a larger range has the same entries but is another value.
        values = {name: show(value, original.TYPES[name]) for name, value in original.values().items()}
        differences = {
            state: {
                name for name, value in state.values().items() if show(value, state.TYPES[name]) != values.get(name)
            }
            for state in candidates
        }
        alike = (state for state, names in differences.items() if places.isdisjoint(names))
        return min(alike, key=lambda state: len(differences[state]), default=None)

    def _may_reach(self, machine: Machine, start: State, goal: ProgressGoal) -> bool:
        # Any bounded counter changes again, so that counts only if there is no terminal state to ask for.
        unchanged = None if list_declared_terminals(self._instance.spec) and not goal.resource else goal.unchanged
        seen, queue = {start}, [start]
        for state in queue:
            self._left -= 1
            if self.is_spent or machine.holds(goal.state, state) or not machine.within_limits(state):
                return True
            for _, _, after in machine.successors(state):
                if unchanged and not machine.holds(unchanged, state, after):
                    return True
                if after not in seen:
                    seen.add(after)
                    queue.append(after)
        return False
