"""Validates an ITF trace against a specification or a TLA+ module."""

from __future__ import annotations

from dataclasses import replace

from pyspec.base.diagnostics import SpecError
from pyspec.base.origin import ForeignPath
from pyspec.check.search import diagnostic_of
from pyspec.check.testgen.specification import SpecificationSystem
from pyspec.check.testgen.system import ModelFailed
from pyspec.check.widening import Widening
from pyspec.conform.itf.following import ItfFollower
from pyspec.conform.itf.reading import ItfTrace
from pyspec.conform.itf.values import ItfValues
from pyspec.conform.verdict.result import TraceResult
from pyspec.lang.core import types as ty
from pyspec.model.instances.instance import Instance, instantiate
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
    system = SpecificationSystem(_drop_properties(Widening.of(instance).make_roomy()))
    try:
        return instance.spec.name, [ItfFollower(trace, system, values).validate(most_states) for trace in traces]
    except ModelFailed:
        assert system.walks.error is not None
        raise SpecError([diagnostic_of(system.walks.error)]) from None


def _drop_properties(instance: Instance) -> Instance:
    return replace(instance, spec=replace(instance.spec, properties=()))


def _validate_against_module(
    path: str, traces: list[ItfTrace], model: str | None, flaws: tuple[str, ...], most_states: int
) -> tuple[str, list[TraceResult]]:
    """The module is not translated, so that its values do not depend on inferred types."""
    from pyspec.run.search.tla_general import require_plain
    from pyspec.tla.general.checking import compile_model
    from pyspec.tla.general.system import ModuleSystem
    from pyspec.tla.loading import read_config

    require_plain(model, flaws, path)
    files = tla.model(path)
    with compile_model(files, read_config(files)) as module:
        system = ModuleSystem(module, ())
        try:
            results = [ItfFollower(trace, system, ItfValues(None)).validate(most_states) for trace in traces]
        except ModelFailed:
            assert system.judge.found.error is not None
            raise SpecError([system.judge.found.error]) from None
        return module.modules.root.name, results
