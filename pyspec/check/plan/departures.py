"""Searches an abstract protocol for the claims that no mapping shows (see `lang/desugar/departures.py`).

A violation there may be on a run that the refinement lacks, so it leaves the refinement unknown.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

from pyspec.base.diagnostics import SpecError
from pyspec.base.scope import CheckedClaim
from pyspec.check.claims import scope_of_search
from pyspec.check.plan.ledger import Ledger
from pyspec.lang import core
from pyspec.lang.core.substitute import expand_statements
from pyspec.lang.core.typeops import INT
from pyspec.lang.core.types import Range
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult

#: These end the search, which no `limit` bounds. Beside random walks it is a sample too, and must not outlast them.
MOST_STATES = 2_000_000
SAMPLED_STATES = 20_000
AbstractSearch = Callable[[Instance], CheckResult]


def search_abstracts(ledger: Ledger, instance: Instance, search: AbstractSearch, *, is_sample: bool = False) -> None:
    """Records the claims that hold, and takes back the pass of a refinement with one that may not."""
    for departure in instance.departures:
        verdicts = [prop.verdict for prop in ledger.result.properties if prop.name == departure.claim]
        if departure.apart is None or not verdicts or "violated" in verdicts:
            continue
        if not is_sample and verdicts != ["holds"]:
            continue
        outcome = _search_apart(instance, departure.apart, search, is_sample)
        if isinstance(outcome, str):
            ledger.doubt(departure.claim, outcome)
        else:
            ledger.state(checked_apart=outcome)


def _lift_budgets(abstract: core.Spec) -> core.Spec:
    """Lets each fault occur without limit, since any number of the refinement's ordinary steps may match it."""
    budgets = {var.name for var in abstract.vars if var.kind == "budget"}
    never_spent = core.Lit(INT, 1)

    def drop_spending(statement: core.Stmt) -> Iterator[core.Stmt]:
        if not (isinstance(statement, core.Assign) and statement.var in budgets):
            yield statement

    variables = (replace(v, type=Range(0, 1), init=never_spent) if v.name in budgets else v for v in abstract.vars)
    actions = (replace(action, body=expand_statements(action.body, drop_spending)) for action in abstract.actions)
    return replace(abstract, vars=tuple(variables), actions=tuple(actions))


def _search_apart(
    instance: Instance, abstract: core.Spec, search: AbstractSearch, is_sample: bool
) -> tuple[CheckedClaim, ...] | str:
    """All claims of the abstract protocol, or the reason why one is open."""
    place = f"{abstract.name} with these values"
    advice = "; map its ghosts too"
    if all(prop.kind == "law" for prop in abstract.properties):
        abstract = replace(abstract, actions=())
        advice = ""
    if instance.recipe is None or any(action.timing == "tick" for action in abstract.actions):
        return f"{place} cannot be searched{advice}"
    try:
        searched = instance.recipe.for_abstract(_lift_budgets(abstract)).make()
        result = search(searched)
    except SpecError as wrong:
        return f"in {place}, {wrong.diagnostics[0].message}"
    for prop in result.properties:
        if prop.verdict == "violated":
            return f"{prop.name} is false in {place}{advice}"
    if result.error is not None or (result.stopped_by and not is_sample):
        return f"a search of {place} did not finish{advice}"
    scope = scope_of_search(searched, result)
    if scope.unexcused and not result.stopped_by:
        return f"a search of {place} skipped {scope.unexcused[0].claim}"
    evidence = {claim.claim: claim.evidence for claim in scope.checked}
    extent = f"{result.distinct:,} states of {place}"
    return tuple(CheckedClaim(prop.name, evidence.get(prop.name, "bounded"), extent) for prop in abstract.properties)
