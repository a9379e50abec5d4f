"""The result of a search for lemmas."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from pyspec.lang import core
from pyspec.prove.conditions.faults import without_crashes
from pyspec.prove.conditions.limits import cpu_time
from pyspec.prove.conditions.parts import parts_of
from pyspec.prove.counterexamples.finder import Finder
from pyspec.prove.counterexamples.induction import Cti
from pyspec.prove.result import ProofResult

#: The fraction of the budget and the maximum seconds for examining a partial result.
LAST_SHARE, LAST_SECONDS = 0.1, 20.0
#: Seconds after its deadline at which a search is interrupted. Until then it may end by itself, and keep its lemmas.
GRACE = 1.0
SuggestionStatus = Literal["inductive", "partial", "nothing"]
Lemmas = Sequence[core.Property]
#: Keeps the lemmas that can be written in the user's file.
Printable = Callable[[Lemmas], Lemmas]


@dataclass(frozen=True)
class Suggestions:
    """Lemmas to add. `status` is "inductive" (proved for any size), "partial" (counterexamples remain or time ran out)
    or "nothing" (no lemma was found). After a failure, `lemmas` has those that are inductive given the invariants,
    and `left` a counterexample to induction that remains with them."""

    status: SuggestionStatus
    lemmas: tuple[core.Property, ...]
    proof: ProofResult | None
    left: tuple[Cti, ...]
    rounds: int
    seconds: float
    reason: str = ""


def add_counterexample(spec: core.Spec, found: Suggestions, budget: float) -> Suggestions:
    """Gives a failed search a small counterexample to induction with its lemmas, if a share of the budget finds one."""
    if found.status == "inductive":
        return found
    asked = tuple(prop for prop in spec.properties if prop.kind not in ("refines", "law"))
    whole = without_crashes(replace(spec, properties=(*asked, *found.lemmas)))
    seconds = min(LAST_SECONDS, LAST_SHARE * budget)
    parts = (part for prop in asked if prop.kind in ("invariant", "lemma", "step") for part in parts_of(prop))
    cti = Finder(whole, (), None, seconds).first(parts, cpu_time() + seconds)
    return replace(found, left=(cti,) if cti else ())
