"""The result of a search for lemmas."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Literal

from pyspec.base.deadline import OutOfTime
from pyspec.lang import core
from pyspec.prove.conditions.faults import without_crashes
from pyspec.prove.conditions.limits import cpu_limit, cpu_time
from pyspec.prove.counterexamples.induction import Cti
from pyspec.prove.counterexamples.sizes import instance, starting, varied
from pyspec.prove.lemmas.induct import Induction
from pyspec.prove.result import ProofResult

#: The fraction of the budget and the maximum seconds for examining a partial result.
LAST_SHARE, LAST_SECONDS = 0.1, 20.0
#: Seconds after its deadline at which a search is interrupted. Until then it may end by itself, and keep its lemmas.
GRACE = 1.0
SuggestionStatus = Literal["inductive", "partial", "nothing"]


@dataclass(frozen=True)
class Suggestions:
    """Lemmas to add. `status` is "inductive" (proved for any size), "partial" (counterexamples remain or time ran out)
    or "nothing" (no lemma was found). After a failure, `lemmas` has only the few that are nearest to the invariants,
    and `left` a counterexample to induction that remains with them."""

    status: SuggestionStatus
    lemmas: tuple[core.Property, ...]
    proof: ProofResult | None
    left: tuple[Cti, ...]
    rounds: int
    seconds: float
    reason: str = ""


def add_counterexample(spec: core.Spec, found: Suggestions, budget: float) -> Suggestions:
    """Gives a failed search a counterexample to induction with its lemmas, if a share of the budget finds one."""
    names = {prop.name for prop in (*spec.properties, *found.lemmas)}
    if found.status != "inductive" and not any(cti.target.prop in names for cti in found.left):
        found = replace(found, left=())
        until = cpu_time() + min(LAST_SECONDS, LAST_SHARE * budget)
        with suppress(OutOfTime), cpu_limit(until + GRACE):
            found = replace(found, left=_counterexample(without_crashes(spec), found.lemmas, until))
    return found


def _counterexample(spec: core.Spec, lemmas: Sequence[core.Property], until: float) -> tuple[Cti, ...]:
    """A counterexample to induction of a specification with these lemmas, if one is found in time."""
    whole = replace(spec, properties=(*spec.properties, *lemmas))
    for least in (2, 3):
        sizes = starting(whole, (), least)
        if sizes is None or cpu_time() > until:
            break
        made = instance(whole, sizes := varied(sizes, whole, least), ())
        if made is not None and (cti := next(Induction(whole, made, sizes).counterexamples((), until), None)):
            return (cti,)
    return ()
