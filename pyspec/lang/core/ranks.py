"""What is left of a rank in the core. Its obligations are ordinary properties, so only the prover's report reads it."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class RankArgument:
    """A liveness property holds if these `claims` do, under the conditions that `assumed` describes."""

    claims: tuple[str, ...]
    assumed: tuple[str, ...]
    #: Whether the rank ends only because every set has finitely many elements.
    needs_finite_sets: bool
