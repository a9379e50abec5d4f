"""The result of a search that its time limit interrupted in a phase that has no partial result."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Literal

from pyspec.base.deadline import OutOfTime, time_limit
from pyspec.check.options import SearchOptions
from pyspec.lang import core
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult, PropertyResult

#: Kinds of declarations that are no claims: they restrict runs, excuse deadlocks or help the prover.
NOT_CLAIMS = frozenset({"assume", "hint", "terminal"})


def claims_of(spec: core.Spec, only: tuple[str, ...] | None = None) -> list[core.Property]:
    """The properties that a search decides; with `only`, those among these names."""
    return [p for p in spec.properties if p.kind not in NOT_CLAIMS and (only is None or p.name in only)]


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
