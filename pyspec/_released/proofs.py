"""Helpers that the prover no longer calls."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from pyspec.lang import core
from pyspec.lang.core.walk import variables_read
from pyspec.model.data.state import State
from pyspec.prove.conditions.obligations import Obligation
from pyspec.prove.counterexamples.confirm import Target
from pyspec.prove.counterexamples.induction import Cti
from pyspec.prove.counterexamples.sizes import _FAULTS, Sizes, fitted, instance


def roomy(sizes: Sizes, spec: core.Spec) -> list[Sizes]:
    """These sizes with three elements per sort and each constant 1 raised to 2, as far as the assumptions allow; none
    if that changes nothing. Thresholds and the number of nodes can often only grow together."""
    grown = sizes
    for name, value in sizes.values:
        is_one = name not in (*spec.sorts, *_FAULTS) and type(value) is int and value == 1
        if is_one and instance(spec, grown.but(name, 2), ()) is not None:
            grown = grown.but(name, 2)
    wanted = replace(grown, values=tuple((n, max(3, v) if n in spec.sorts else v) for n, v in grown.values))
    grown = fitted(spec, wanted, grown, ())
    return [grown] if grown != sizes else []


def merge_targets(obligations: Sequence[Obligation]) -> list[Target]:
    """The distinct targets of several obligations."""
    return list(dict.fromkeys(map(Target.of, obligations)))


def is_part(label: str) -> bool:
    """The guess of 0.3.0 at whether a hypothesis is an invariant or lemma. `ObligationResult.rests_on` knows."""
    return " " not in label


def reads(expr: core.Expr, functions: Mapping[str, core.Function]) -> frozenset[str]:
    """`variables_read`."""
    return variables_read(expr, functions)


def before(cti: Cti) -> State | None:
    """The state before the step of a counterexample."""
    return cti.trace.steps[0].state


def after(cti: Cti) -> State | None:
    """The state after it, or None if the step ends in an evaluation error."""
    return cti.trace.steps[-1].state
