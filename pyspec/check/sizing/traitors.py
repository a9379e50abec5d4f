"""Keeps the advice on a model with Byzantine nodes from suggesting a smaller one that shows nothing."""

from __future__ import annotations

from collections.abc import Mapping

from pyspec.lang import core
from pyspec.lang.queries.forged import narrow_forging
from pyspec.model.instances.given import Override
from pyspec.model.instances.instance import Instance, instantiate

#: The budget of the search for the goals of a smaller model. The user is waiting for a report.
GOAL_STATES = 3_000
GOAL_SECONDS = 5.0


def count_traitors(instance: Instance) -> dict[str, int]:
    """The number of Byzantine nodes in each Byzantine role."""
    counts = {}
    for var in instance.spec.vars:
        if var.kind == "byzantine" and var.role is not None:
            budgets = (instance.constants.get(name) for name in (f"budget.{var.role}.byzantine", "budget.byzantine"))
            counts[var.role] = next((budget for budget in budgets if isinstance(budget, int) and budget >= 0), 0)
    return counts


def count_least_nodes(instance: Instance, sort: str) -> int:
    """The least size of a sort at which less than a third of it is Byzantine."""
    traitors = count_traitors(instance)
    return 3 * sum(traitors.get(role.name, 0) for role in instance.spec.roles if role.sort == sort) + 1


def keeps_attack(
    spec: core.Spec, instance: Instance, smaller: Instance, settings: Mapping[str, Override], lowered: str
) -> bool:
    """Whether a smaller model still has Byzantine nodes, few enough of them, and its goals.

    Fewer nodes still form quorums, so a `lowered` sort passes unless a goal is shown to be lost. Fewer rounds are
    often too few, so for a constant each goal must be reached.
    """
    from pyspec.check import search

    attacked = [role for role, count in count_traitors(instance).items() if count]
    if not attacked:
        return True
    if not all(count_traitors(smaller).get(role) for role in attacked):
        return False
    for sort in spec.sorts:  # a constant may give the size
        size = len(smaller.sort(sort).elements or ())
        if size < min(len(instance.sort(sort).elements or ()), count_least_nodes(smaller, sort)):
            return False
    goals = tuple(prop.name for prop in spec.properties if prop.kind == "reachable")
    if not goals:
        return True
    for_goals = instantiate(narrow_forging(spec, instance.model, goals), instance.model.name, settings, instance.flaws)
    result = search.check(for_goals, only=goals, max_states=GOAL_STATES, max_seconds=GOAL_SECONDS)
    verdicts = {prop.verdict for prop in result.properties}
    if lowered in spec.sorts:
        return "violated" not in verdicts
    return verdicts == {"holds"}
