"""Tells the evaluation errors that accuse a protocol from those that show its file to be too small for a model."""

from __future__ import annotations

from pyspec.check.larger.lowering import LargerFinding
from pyspec.lang import core
from pyspec.lang.core.walk import bodies, descendants
from pyspec.model.data.errors import EVALUATION_ERRORS

#: These kinds of errors end a run, which is listed as skipped. `range_blame.py` has the exception for capacities.
NO_ROOM = ("overflow", "capacity", "recursion")


def has_error(finding: LargerFinding, *kinds: str) -> bool:
    """Whether a finding is an evaluation error of one of these kinds."""
    error = None if finding.violated else finding.result.error
    return error is not None and error.code in (EVALUATION_ERRORS[kind][0] for kind in kinds)


def is_unwritten(finding: LargerFinding) -> bool:
    """Whether the file says nothing about these sizes: it has no initial state, or a constant table lacks an entry."""
    error = finding.result.error
    if finding.violated or error is None:
        return False
    trace = finding.result.error_trace
    if trace is None or not trace.steps:
        return True
    nodes = descendants(tuple(bodies(finding.instance.spec)))
    failed = (node for node in nodes if isinstance(node, core.Op) and node.span == error.span)
    return has_error(finding, "index", "key") and any(isinstance(node.args[0], core.Lit) for node in failed)
