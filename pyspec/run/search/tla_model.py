"""What `pyspec.load` returns for a TLA+ model."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from pyspec.base.diagnostics import SpecError
from pyspec.base.scope import VerdictScope
from pyspec.check.ask import Asker
from pyspec.check.claims import scope_of_search, scope_of_walks
from pyspec.check.options import SearchOptions
from pyspec.check.statemodel import Choice, Engine, StateModel
from pyspec.lang import core
from pyspec.model.data.state import State
from pyspec.model.data.values import Value
from pyspec.model.instances.instance import Instance, instantiate
from pyspec.model.traces.result import Assessment, CheckResult
from pyspec.run.reports.diagnostics import to_json
from pyspec.run.search import tla
from pyspec.run.search.tla_general import MISMATCH, explain_refusal, write_note
from pyspec.tla.loading import NO_CAPACITIES, ModelOrigin


class TlaStateModel(StateModel):
    """Steps are taken without bounds, and searches use guessed ones. What is not translated gives a warning."""

    def __init__(
        self,
        path: str,
        model: str | None,
        overrides: Mapping[str, Value],
        flaws: tuple[str, ...],
        native: Engine | None,
    ) -> None:
        path = tla.with_constants(path, overrides.items())
        self._imported = tla.imported(path)
        self._overrides = overrides
        instance = instantiate(self._imported.spec("open"), model, {**NO_CAPACITIES, **overrides}, flaws)
        super().__init__(instance, native, Asker(self._imported.source("roomy"), model, overrides))
        for found in tla.omissions(path):
            warnings.warn(f"{found.span}: {found.message}", stacklevel=3)

    def steps(self, state: State, action: str | Choice, /, **args: Value) -> list[State]:
        """Every outcome of an action. A TLA+ name covers each generated action that has these parameters."""
        if isinstance(action, Choice):
            return super().steps(state, action, **args)
        parts = _origin(self.instance.spec).generated([action], self.actions)
        fitting = [
            a.name for a in self.instance.spec.actions if a.name in parts and {p.name for p in a.params} == {*args}
        ]
        return [after for name in fitting or parts[:1] for after in StateModel.steps(self, state, name, **args)]

    def check(self, *, engine: str = "auto", **options: Any) -> CheckResult:
        """Searches all reachable states, with the options of `StateModel.check`."""
        try:
            result = self._check_translation(engine, dict(options))
        except SpecError as refusal:
            if engine == "native":
                raise
            return self._check_generally(options, explain_refusal(refusal))
        doubt = self._imported.find_doubt() if result.verdict == "holds" else None
        if doubt is None:
            return result
        second = self._check_generally(options, write_note(to_json(doubt)))
        if second.verdict != "holds":
            return second
        return replace(result, warnings=tuple(warning for warning in result.warnings if warning.code != MISMATCH))

    def _check_generally(self, options: Mapping[str, Any], note: str) -> CheckResult:
        from pyspec.tla.general.checking import check

        _, result, scope = check(self._imported.files, self._imported.config, SearchOptions(**options), [note])
        return _assessed(result, scope)

    def _check_translation(self, engine: str, options: dict[str, Any]) -> CheckResult:
        origin = _origin(self.instance.spec)
        if only := options.get("only"):
            options["only"] = origin.generated(only, [one.name for one in self.instance.spec.properties])
        result = self._searched(lambda instance: StateModel(instance, self._native).check(engine=engine, **options))
        result = origin.in_original_terms(result, with_omissions=not only)
        return _assessed(result, scope_of_search(self.instance, result))

    def simulate(self, runs: int = 100, depth: int = 100, seed: int = 0) -> CheckResult:
        """Random walks. The result is `ok` if none finds a violation, and everything was translated."""
        origin, result = _origin(self.instance.spec), super().simulate(runs, depth, seed)
        written = origin.in_original_terms(result)
        scope = scope_of_walks(self.instance, written, runs, seed)
        return replace(written, assess=partial(Assessment, result.ok and not origin.omissions, (), scope))

    def _searched(self, search: Callable[[Instance], CheckResult]) -> CheckResult:
        spec = self._imported.spec("tight")
        return _origin(spec).searched(instantiate(spec, None, self._overrides), self._overrides, search)


def _assessed(result: CheckResult, scope: VerdictScope) -> CheckResult:
    passed = result.verdict == "holds" and all(omission.excused for omission in scope.skipped)
    return replace(result, assess=partial(Assessment, passed, (), scope))


def _origin(spec: core.Spec) -> ModelOrigin:
    assert isinstance(spec.origin, ModelOrigin)
    return spec.origin
