"""The warnings of a file as plain data, for a command that has no result of a search to take them from."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from pyspec.base.origin import ForeignPath
from pyspec.run.reports.diagnostics import to_json
from pyspec.run.search.runner import load

if TYPE_CHECKING:
    from pyspec.lang import core
    from pyspec.run.reports.schema import DiagnosticReport


def report_warnings(
    path: str, models: Iterable[core.Model | str | None] = (), consts: tuple[tuple[str, str], ...] = ()
) -> list[DiagnosticReport]:
    """The warnings of a file and of some of its models, each once. Raises SpecError."""
    from pyspec.check.warnings import list_warnings
    from pyspec.model.instances.instance import choose_model

    if isinstance(path, ForeignPath):
        from pyspec.run.search.tla_verdicts import report_misfits

        return [*map(to_json, path.source().origin.warnings), *report_misfits(path, consts, only_claims=True)]
    spec = load(path)
    lists = [list_warnings(spec, choose_model(spec, model), dict(consts)) for model in models] or [list_warnings(spec)]
    return list(map(to_json, dict.fromkeys(warning for warnings in lists for warning in warnings)))
