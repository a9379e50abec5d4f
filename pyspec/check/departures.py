"""What a search says of a refinement that departs from a hypothesis (see `lang/desugar/departures.py`)."""

from __future__ import annotations

from collections.abc import Callable, Container
from dataclasses import replace

from pyspec.base.diagnostics import SpecError
from pyspec.base.scope import CheckedClaim, SkippedClaim, VerdictScope
from pyspec.check.search import check
from pyspec.lang import core
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult

#: `claims.scope_of_search`, which calls this module.
ScopeOfSearch = Callable[[Instance, CheckResult], VerdictScope]

#: Ends the search of an abstract protocol, which no `limit` bounds. The interpreter keeps these in memory.
MOST_STATES = 300_000


def decide_departures(
    instance: Instance, checked: list[CheckedClaim], failed: Container[str], scope_of: ScopeOfSearch
) -> VerdictScope:
    """The abstract claims of the refinements that were `checked`. Searches for those that no mapping shows."""
    passed = {claim.claim: claim for claim in checked if claim.claim not in failed}
    more: list[CheckedClaim] = []
    skipped: list[SkippedClaim] = []
    for departure in instance.departures:
        if departure.claim not in passed:
            continue
        more += [replace(passed[departure.claim], claim=name) for name in departure.mapped]
        if departure.problem:
            skipped.append(SkippedClaim(f"the claims of {departure.other} with these values", departure.problem))
        if departure.apart is not None:
            is_sample = passed[departure.claim].evidence == "sampled"
            scope = _search_apart(instance, departure.other, departure.apart, is_sample, scope_of)
            more += scope.checked
            skipped += scope.skipped
        skipped.append(departure.skip_other_files())
    return VerdictScope(tuple(more), (), tuple(skipped))


def _search_apart(
    instance: Instance, other: str, abstract: core.Spec, is_sample: bool, scope_of: ScopeOfSearch
) -> VerdictScope:
    """Searches the abstract protocol itself. A violation there may be on a run that the refinement lacks."""
    names = [prop.name for prop in abstract.properties]
    has_runs = any(prop.kind != "law" for prop in abstract.properties)

    def skip(open_names: list[str], reason: str, excused: bool = False) -> VerdictScope:
        if has_runs:
            reason += "; give the mapping all that it reads"
        return VerdictScope((), (), tuple(SkippedClaim(name, reason, excused=excused) for name in open_names))

    recipe = instance.recipe
    if not has_runs:
        abstract = replace(abstract, actions=())
    if recipe is None or any(action.timing == "tick" for action in abstract.actions):
        return skip(names, f"{other} cannot be searched with these values")
    try:
        searched = recipe.for_abstract(abstract).make()
        result = check(searched, max_states=MOST_STATES)
    except SpecError as wrong:
        return skip(names, wrong.diagnostics[0].message)
    if false := [prop.name for prop in result.properties if prop.verdict == "violated"]:
        return skip(false, f"it is false in {other} with these values")
    if result.error is not None or result.stopped_by:
        return skip(names, f"a search of {other} with these values did not finish", is_sample and result.error is None)
    scope = scope_of(searched, result)
    held = (replace(claim, extent=f"in {other}: {claim.extent}") for claim in scope.checked if claim.claim in names)
    return VerdictScope(tuple(held), (), tuple(scope.unexcused))
