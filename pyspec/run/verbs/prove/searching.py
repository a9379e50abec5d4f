"""Runs the model checker for the prover, whose time limits count CPU time."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import TYPE_CHECKING

from pyspec.run.search.runner import Request, execute

if TYPE_CHECKING:
    from pyspec.model.instances.instance import Instance
    from pyspec.model.traces.result import CheckResult


def search_for(seconds: float, request: Request, instance: Instance) -> CheckResult:
    """Searches an instance for at most `seconds` of CPU time. `Request.max_seconds` would use the wall clock."""
    from pyspec.prove.conditions.limits import cpu_time

    until = cpu_time() + seconds

    def stop_when_late(*_: int) -> None:
        nonlocal until
        if cpu_time() > until:
            until = math.inf  # a second interrupt would abandon the search and its findings
            raise KeyboardInterrupt  # both engines then stop, and return what they have found

    result = execute(request, instance, stop_when_late)
    if result.stopped_by == "interrupt" and until != math.inf:
        raise KeyboardInterrupt  # the user's, which must end the proof too
    return replace(result, stopped_by="time") if until == math.inf and result.stopped_by else result
