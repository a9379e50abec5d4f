"""The result of a search that its time limit interrupted in a phase that has no partial result."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Literal

from pyspec.base.deadline import OutOfTime, time_limit
from pyspec.check.claims import claims_of
from pyspec.check.options import SearchOptions
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult, PropertyResult


def search_in_time(
    instance: Instance, options: SearchOptions, engine: Literal["native", "python"], search: Callable[[], CheckResult]
) -> CheckResult:
    """Returns the result of `search`. If that overruns `options.max_seconds`, every property is incomplete."""
    began = time.monotonic()
    try:
        with time_limit(options.max_seconds):
            return search()
    except OutOfTime as late:
        claims = claims_of(instance.spec, options.only)
        return CheckResult(
            protocol=instance.spec.name,
            model=instance.model.name,
            engine=engine,
            verdict="incomplete",
            distinct=0,
            generated=0,
            depth=0,
            seconds=time.monotonic() - began,
            properties=tuple(PropertyResult(p.name, p.kind, "incomplete", "bounded", None, p.span) for p in claims),
            stopped_by="time",
            flaws=instance.flaws,
            notes=(late.describe(),),
        )
