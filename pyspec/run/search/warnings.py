"""The warnings of a file as plain data, for a command that has no result of a search to take them from."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from pyspec.base.diagnostics import SpecError
from pyspec.base.origin import ForeignPath
from pyspec.base.scope import SkippedClaim
from pyspec.run.reports.diagnostics import to_json
from pyspec.run.search.runner import load

if TYPE_CHECKING:
    from pyspec.lang import core
    from pyspec.run.reports.schema import DiagnosticReport


def report_warnings(
    path: str, models: Iterable[core.Model | str | None] = (), consts: tuple[tuple[str, str], ...] = ()
) -> list[DiagnosticReport]:
    """The warnings of a file and of some of its models, each once. Raises SpecError."""
    return seek_warnings(path, models, consts)[0]


def report_warnings_aside(path: str, model: str | None, consts: tuple[tuple[str, str], ...]) -> list[DiagnosticReport]:
    """Those of one model, for a command that states no verdict on the file, and may not even need that model."""
    try:
        return report_warnings(path, [model], consts)
    except SpecError:
        return []


def seek_warnings(
    path: str, models: Iterable[core.Model | str | None], consts: tuple[tuple[str, str], ...]
) -> tuple[list[DiagnosticReport], list[SkippedClaim]]:
    """Like `report_warnings`, with the checks that had to be given up."""
    from pyspec.check.warnings import list_warnings
    from pyspec.model.instances.instance import choose_model

    if isinstance(path, ForeignPath):
        from pyspec.tla.verbs.verdicts import report_misfits

        misfits, skipped = report_misfits(path, consts, only_claims=True)
        return [*map(to_json, path.source().origin.warnings), *misfits], skipped
    spec = load(path)
    lists = [list_warnings(spec, choose_model(spec, model), dict(consts)) for model in models] or [list_warnings(spec)]
    return list(map(to_json, dict.fromkeys(warning for warnings in lists for warning in warnings))), []
