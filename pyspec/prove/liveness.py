"""Concludes a liveness property from the obligations of its rank, which `pyspec.lang.desugar.ranks` has stated."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from pyspec.base.diagnostics import Diagnostic
from pyspec.lang import core
from pyspec.lang.core.safety import is_fairness
from pyspec.prove import capacities
from pyspec.prove.conditions.coverage import BEYOND_CAPACITY, not_covered
from pyspec.prove.encoding.greatest import has_infinite_sets
from pyspec.prove.result import ProofResult, PropertyProof

KIND = "liveness"
#: What a proof lacks if the temporal assumptions may contradict each other.
FAIR_BEHAVIOUR = "a model in which `check` confirms it"


def name_obligations(spec: core.Spec, names: Iterable[str]) -> tuple[str, ...]:
    """The names, with the obligations of its rank in place of each liveness property."""
    ranks = {prop.name: prop.rank.claims for prop in spec.properties if prop.rank}
    return tuple(claim for name in names for claim in ranks.get(name, (name,)))


def conclude_liveness(spec: core.Spec, result: ProofResult, holds_in_model: Callable[[str], bool]) -> ProofResult:
    """A finished proof for any size, with a verdict for each liveness property whose obligations it has tried."""
    tried = {prop.name for prop in result.properties}
    ranked = {prop.name: prop for prop in spec.properties if prop.rank and tried.issuperset(prop.rank.claims)}
    if not ranked:
        return result
    verdicts = [_conclude(spec, prop, result, holds_in_model) for prop in ranked.values()]
    assumed = [f"{line}, in {name}" for name, prop in ranked.items() if prop.rank for line in prop.rank.assumed]
    is_open = result.verdict == "proved" and any(prop.fate != "proved" for prop in verdicts)
    # The first line of `not_covered` names the properties that are left to the model checker.
    searched = tuple(prop for prop in spec.properties if prop.name not in ranked)
    outdated = not_covered(replace(spec, actions=()))
    return replace(
        result,
        verdict="undecided" if is_open else result.verdict,
        properties=tuple(sorted((*result.properties, *verdicts), key=lambda prop: prop.kind == capacities.KIND)),
        axioms=(*result.axioms, *assumed),
        skipped=tuple(omission for omission in result.skipped if not (omission.excused and omission.claim in ranked)),
        not_covered=(
            *not_covered(replace(spec, properties=searched, actions=())),
            *(line for line in result.not_covered if line not in outdated),
        ),
    )


def _conclude(
    spec: core.Spec, prop: core.Property, result: ProofResult, holds_in_model: Callable[[str], bool]
) -> PropertyProof:
    assert prop.rank is not None
    if prop.rank.needs_finite_sets and has_infinite_sets(spec):
        hint = "this specification uses an infinite set, or may demand one: give the elements a finite type"
        problem = Diagnostic("E0881", "a set in this rank might shrink for ever", prop.span, hint)
        return PropertyProof(prop.name, KIND, "unsupported", problem=problem, span=prop.span)
    # A step that counts as enabled must really have a successor, so evaluation and capacities are needed too.
    unrelated = {other.name for other in spec.properties} - set(prop.rank.claims)
    needed = (claim for claim in result.properties if claim.kind == "defined" or claim.name not in unrelated)
    needs = [claim.name for claim in needed if claim.fate != "proved"]
    if not needs and any(omission.claim == BEYOND_CAPACITY for omission in result.skipped):
        needs.append(capacities.NAME)
    # Some behaviour satisfies any fairness. Other assumptions may leave none, and then anything would follow.
    may_be_vacuous = prop.kind == "temporal" and prop.second is not None and not is_fairness(prop.second)
    if not needs and may_be_vacuous and not holds_in_model(prop.name):
        needs.append(FAIR_BEHAVIOUR)
    return PropertyProof(prop.name, KIND, "depends" if needs else "proved", needs=tuple(needs), span=prop.span)
