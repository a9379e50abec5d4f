"""Adds the claims of an abstract protocol to the property of a refinement that does not have to show them.

A refinement that departs from no hypothesis (`departures.py`) claims only that its steps are abstract steps. Yet it may
give the abstract protocol a constant or a size with which that one is wrong. So a search *watches* the abstract claims,
and warns of a false one (`check/plan/watching.py`).
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace

from pyspec.base.diagnostics import SpecError
from pyspec.lang import core as c
from pyspec.lang.desugar.abstract_claims import AbstractSpec
from pyspec.lang.desugar.completes import TRUE
from pyspec.lang.desugar.departures import (
    HypothesisTest,
    demand_claims,
    drop_hypotheses,
    list_claimed,
    restate_abstract,
    split_claims,
    state_mapped_claim,
)


@dataclass(frozen=True)
class WatchedClaims:
    """What became of the claims of `other`, and of the protocols above it in a chain."""

    other: str
    #: The property of the refinement.
    claim: str
    #: The names of the claims that are now a part of that property.
    mapped: tuple[str, ...] = ()
    #: The abstract protocols with the claims that no mapping shows.
    apart: tuple[AbstractSpec, ...] = ()
    #: The claims that their file skips, or expects to fail, with these constants.
    denied: tuple[str, ...] = ()
    #: Why some claims cannot be stated with these values.
    problem: str = ""


def watch_claims(spec: c.Spec, holds: HypothesisTest, demanded: Collection[str]) -> tuple[c.Spec, list[WatchedClaims]]:
    """The specification with the abstract claims in each refinement. Those of the `demanded` protocols are there."""
    watched = []
    for refines in list_claimed(spec):
        spec, claims, outcome = _map_chain(spec, refines, holds, demanded)
        if claims:
            spec = demand_claims(spec, refines.other, claims, refines.unmet)
        watched.append(outcome)
    return spec, watched


def _map_chain(
    spec: c.Spec, refines: c.Refines, holds: HypothesisTest, demanded: Collection[str]
) -> tuple[c.Spec, list[c.Property], WatchedClaims]:
    """Like `map_claims`, but each claim further up a chain keeps its name."""
    outcome = WatchedClaims(refines.other, refines.name)
    try:
        abstract = restate_abstract(spec, refines, holds)
    except SpecError as wrong:
        return spec, [], replace(outcome, problem=wrong.diagnostics[0].message)
    denied = {name for name, region in abstract.denials if region == TRUE or holds(abstract, region)}
    # An abstract step that would raise an error matches no step of the refinement, so it cannot harm that.
    unwanted = denied | {prop.name for prop in abstract.evaluations}
    kept = tuple(prop for prop in abstract.properties if prop.name not in unwanted)
    scenarios = tuple(scenario for scenario in abstract.scenarios if scenario.name not in denied)
    whole: c.Spec = replace(abstract, properties=kept, scenarios=scenarios)
    outcome = replace(outcome, denied=tuple(sorted(denied)))

    from_above: list[c.Property] = []
    for above in list_claimed(whole):
        whole, claims, higher = _map_chain(drop_hypotheses(whole, above), above, holds, demanded)
        from_above += (state_mapped_claim(above, claim) for claim in claims)
        outcome = replace(outcome, apart=outcome.apart + higher.apart, denied=outcome.denied + higher.denied)
        outcome = replace(outcome, problem=outcome.problem or higher.problem)
    assert isinstance(whole, AbstractSpec)
    if refines.other in demanded:
        assumptions = tuple(prop for prop in whole.properties if prop.kind == "assume")
        whole = replace(whole, properties=assumptions, scenarios=())
        outcome = replace(outcome, denied=tuple(name for name in outcome.denied if name not in denied))
    whole = replace(whole, properties=(*whole.properties, *from_above))

    spec, claims, unmapped = split_claims(spec, refines, whole)
    if unmapped or whole.scenarios:
        outcome = replace(outcome, apart=(replace(whole, properties=tuple(unmapped)), *outcome.apart))
    return spec, claims, replace(outcome, mapped=tuple(dict.fromkeys(claim.name for claim in claims)))
