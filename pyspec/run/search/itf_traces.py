"""Validates an ITF trace against a specification or a TLA+ module."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from pyspec.base.diagnostics import SpecError
from pyspec.base.origin import ForeignPath
from pyspec.check import driver
from pyspec.check.search import diagnostic_of
from pyspec.check.testgen.specification import SpecificationSystem
from pyspec.check.testgen.system import ModelFailed
from pyspec.conform.itf.following import ItfFollower
from pyspec.conform.itf.reading import ItfTrace
from pyspec.conform.itf.values import ItfValues
from pyspec.conform.verdict.result import TraceResult
from pyspec.lang.core import types as ty
from pyspec.model.instances.instance import Instance, instantiate
from pyspec.model.traces.result import CheckResult
from pyspec.run.search import tla
from pyspec.run.search.runner import load


def validate_itf(
    path: str,
    traces: list[ItfTrace],
    model: str | None,
    consts: tuple[tuple[str, str], ...],
    flaws: tuple[str, ...],
    most_states: int,
) -> tuple[str, list[TraceResult]]:
    """The name of the protocol, and the result of each trace. Raises SpecError."""
    if isinstance(path, ForeignPath):
        return _validate_against_module(path, traces, model, flaws, most_states)
    instance = instantiate(load(path), model, dict(consts), flaws)
    enums = (declared for declared in instance.spec.types.values() if isinstance(declared, ty.Enum))
    values = ItfValues({member for enum in enums for member in enum.members})
    results: list[TraceResult] = []

    def follow(sized: Instance, _: object) -> CheckResult:
        system = SpecificationSystem(sized)
        with suppress(ModelFailed):  # the result has the error, and the driver may repeat with more room
            for trace in traces[len(results) :]:
                results.append(ItfFollower(trace, system, values).validate(most_states))
        outcome = CheckResult(sized.spec.name, sized.model, "python", "unknown", 0, 0, 0, 0.0)
        if system.walks.error is None:
            return outcome
        return replace(outcome, error=diagnostic_of(system.walks.error), error_trace=system.walks.error_trace)

    outcome, _ = driver.repeat(instance.derive(_drop_properties), follow)
    if outcome.error is not None:
        raise SpecError([outcome.error])
    assert len(results) == len(traces)
    return instance.spec.name, results


def _drop_properties(instance: Instance) -> Instance:
    return replace(instance, spec=replace(instance.spec, properties=()))


def _validate_against_module(
    path: str, traces: list[ItfTrace], model: str | None, flaws: tuple[str, ...], most_states: int
) -> tuple[str, list[TraceResult]]:
    """The module is not translated, so that its values do not depend on inferred types."""
    from pyspec.run.search.tla_general import _require_plain
    from pyspec.tla.general.checking import _compiled
    from pyspec.tla.general.system import ModuleSystem
    from pyspec.tla.loading import read_config

    _require_plain(model, flaws, path)
    files = tla.model(path)
    with _compiled(files, read_config(files)) as module:
        system = ModuleSystem(module, ())
        try:
            results = [ItfFollower(trace, system, ItfValues(None)).validate(most_states) for trace in traces]
        except ModelFailed:
            assert system.judge.found.error is not None
            raise SpecError([system.judge.found.error]) from None
        return module.modules.root.name, results
