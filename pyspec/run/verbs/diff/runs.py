"""Compares the runs of two versions, in the native engine where it can, and else in the interpreter."""

from __future__ import annotations

from collections.abc import Sequence

from pyspec.check.behaviour import Behaviour, compare
from pyspec.check.projection import Projection
from pyspec.model.instances.instance import Instance
from pyspec.run.reports.schema import Report
from pyspec.run.search.request import Request
from pyspec.run.verbs.diff.definitions import DefinitionComparison

#: The interpreter takes about this many steps in the time that compiling needs.
FEW_STEPS = 3_000


def compare_runs(
    old: Instance,
    new: Instance,
    projection: Projection,
    definitions: DefinitionComparison,
    request: Request,
    searches: Sequence[Report],
) -> Behaviour:
    """The comparison of the runs. `searches` are those for the verdicts, which show how large the versions are."""
    is_large = any(search["generated"] > FEW_STEPS or search["stopped_by"] for search in searches)
    is_native = request.engine == "native" or (request.engine == "auto" and is_large)
    if is_native and projection.has_state and not projection.omitted:
        from pyspec.native.search.comparison import compare_natively

        behaviour = compare_natively(old, new, request, definitions.lost_updates)
        # Only the interpreter can tell that a rewritten fair action has the steps that it had.
        if behaviour and not (definitions.differ_in_fairness and _are_equal(behaviour)):
            return behaviour
    return compare(
        old,
        new,
        projection,
        request.max_states,
        request.max_seconds,
        with_fairness=definitions.differ_in_fairness,
        lost_updates=definitions.lost_updates,
    )


def _are_equal(behaviour: Behaviour) -> bool:
    return behaviour.added.verdict == behaviour.removed.verdict == "none"
