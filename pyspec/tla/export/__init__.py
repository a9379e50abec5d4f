"""Exports a specification as a TLA+ module, with a configuration for TLC. docs/tla-export.md describes the result."""

from __future__ import annotations

from collections.abc import Mapping

from pyspec.base.diagnostics import error
from pyspec.lang import core
from pyspec.model.instances.concrete import Concretizer
from pyspec.model.instances.given import Given, Override
from pyspec.model.instances.instance import instantiate
from pyspec.tla.export.expressions import translate
from pyspec.tla.export.files import Export, Omission, Writer
from pyspec.tla.export.module import Module, Unsupported
from pyspec.tla.export.simplify import simplified

__all__ = ["Export", "Omission", "to_tla"]


def to_tla(
    spec: core.Spec,
    model: core.Model | str | None = None,
    overrides: Mapping[str, Override] | None = None,
    flaws: tuple[str, ...] = (),
    symmetry: bool = True,
) -> Export:
    """The files for one model. Raises SpecError if the initial states or the steps cannot be expressed for TLC."""
    instance = instantiate(spec, model, overrides, flaws)
    concrete = Concretizer(spec, Given(spec, instance.model, overrides or {}), flaws)
    try:
        if not instance.spec.vars:
            raise Unsupported("TLC needs at least one variable")
        module = Module(simplified(spec, instance), instance, concrete, translate)
        return Writer(module, instance.model.settings, symmetry).export()
    except Unsupported as problem:
        raise error("E0040", f"{spec.name} cannot be exported: {problem.reason}", problem.span) from None
    except RecursionError:
        raise error("E0712", f"{spec.name} nests expressions or statements too deeply") from None
