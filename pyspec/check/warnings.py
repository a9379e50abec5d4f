"""The warnings that need no search. Every command and the Python API get them here.

They depend only on the text and on the settings of a model. No other option adds or removes one, so whatever fails
`--strict` in one way of asking fails it in all. What a search finds (W08xx) and what an engine reports (W09xx) comes
with its result. A TLA+ module gets its warnings from its `Origin`, since nobody wrote the text of its translation.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache

from pyspec.base.diagnostics import Diagnostic, SpecError
from pyspec.check.sizing.traitors import count_traitors
from pyspec.lang import core
from pyspec.lang.queries.idle_constants import warn_of_idle_settings
from pyspec.lang.queries.lints import lint
from pyspec.model.instances.concrete import Concretizer
from pyspec.model.instances.given import Given, Override
from pyspec.model.instances.instance import Instance, choose_model
from pyspec.model.traces.result import CheckResult

#: These say that a search has no use for something. A log or its mapping may have one.
_OF_UNUSED = frozenset({"W0701", "W0702", "W0703", "W0704", "W0706", "W0707", "W0710", "W0712", "W0714"})


def list_warnings(
    spec: core.Spec, model: core.Model | None = None, overrides: Mapping[str, Override] | None = None
) -> list[Diagnostic]:
    """The warnings of a specification as it was loaded, and of a model of it.

    Without a model, as in a proof for any size, they are those of the default model, if the file has one.
    """
    if spec.origin is not None:
        return []
    overrides = overrides or {}
    warnings = [*_lint_once(_LintedSpec(id(spec), spec))]
    warnings += warn_of_idle_settings(spec, choose_model(spec, model), overrides)
    if model is not None or spec.models:
        with suppress(SpecError):  # whatever uses the model reports its errors
            warnings += warn_of_no_traitor(spec, choose_model(spec, model), overrides)
    return warnings


def list_warnings_of_all_models(spec: core.Spec) -> list[Diagnostic]:
    """Each warning that the check of some model would give, once."""
    models = spec.models or (choose_model(spec, None),)
    return list(dict.fromkeys(warning for model in models for warning in list_warnings(spec, model)))


def list_warnings_for_logs(spec: core.Spec) -> list[Diagnostic]:
    """Those warnings that are also true where a specification judges recorded runs."""
    return [warning for warning in list_warnings(spec) if warning.code not in _OF_UNUSED]


def add_warnings(result: CheckResult, instance: Instance, spec: core.Spec | None = None) -> CheckResult:
    """The result with the warnings of its instance in front. Give `spec` if the instance is of a narrowed copy."""
    recipe = instance.recipe
    if recipe is None:  # a caller has put the instance together, and there is no text
        return result
    warnings = list_warnings(spec or recipe.spec, recipe.model, recipe.overrides)
    return replace(result, warnings=tuple(dict.fromkeys((*warnings, *result.warnings))))


def add_search_warnings(result: CheckResult, instance: Instance, spec: core.Spec | None = None) -> CheckResult:
    """Like `add_warnings`. If the search did not finish, it also names the forged messages that enlarged it."""
    if result.stopped_by and instance.recipe and any(count_traitors(instance).values()):
        from pyspec.lang.queries.forging_notes import warn_of_forging

        result = replace(result, warnings=(*result.warnings, *warn_of_forging(instance.recipe.spec)))
    return add_warnings(result, instance, spec)


def warn_of_no_traitor(spec: core.Spec, model: core.Model, overrides: Mapping[str, Override]) -> Iterator[Diagnostic]:
    """A warning for each Byzantine role that has no budget, not even 0."""
    for var in spec.vars:
        if var.kind != "byzantine":
            continue
        values = Concretizer(spec, Given(spec, model, overrides), flaws=())
        names = (f"budget.{var.role}.byzantine", "budget.byzantine")
        budgets = [core.Const(const.type, const.name) for const in spec.consts if const.name in names]
        if all(values.constant(budget) == -1 for budget in budgets):  # the default, which means that none is set
            hint = "write `byzantine = 1` in the model, or `byzantine = 0` if that is meant"
            yield Diagnostic("W0710", f"no node of {var.role} is Byzantine", var.span, hint, severity="warning")


@dataclass(frozen=True)
class _LintedSpec:
    """Compares by identity: equal specifications may differ in their places."""

    identity: int
    spec: core.Spec = field(compare=False)


@lru_cache(maxsize=1)  # the searches of all models and flaws of a file follow each other
def _lint_once(linted: _LintedSpec) -> tuple[Diagnostic, ...]:
    return tuple(lint(linted.spec))
