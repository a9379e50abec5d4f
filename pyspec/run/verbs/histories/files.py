"""What `linearizable` and `transactions` share: each file gets its own verdict, and the worst decides the run."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from pyspec.base.diagnostics import SpecError
from pyspec.run.reports import diagnostics, outcomes
from pyspec.run.reports.outcomes import Outcome, RunResult
from pyspec.run.reports.report import of_errors
from pyspec.run.reports.text import OnLine, Transcript, plain
from pyspec.run.verbs.arguments import Paths, UsageError, as_paths
from pyspec.run.verbs.results import Result


@dataclass(frozen=True, repr=False, kw_only=True)
class HistoriesRun(Result):
    """The result of `linearizable` or `transactions`."""

    verdicts: tuple[str, ...] = ()  # one for each history, as in its JSON; "error" if it cannot be read


@dataclass(frozen=True)
class CheckedHistory:
    """The verdict on one file, as JSON and as text."""

    report: dict[str, Any]
    lines: list[str]
    exit_code: int
    line: int = 1  # of the first operation that cannot be explained


def history_files(histories: Paths) -> tuple[str, ...]:
    """The paths as strings. Raises UsageError if there is none, which would pass unchecked."""
    files = as_paths(histories)
    if not files:
        raise UsageError("no history was given")
    return files


def check_files(
    files: tuple[str, ...],
    claim: str,
    check: Callable[[str], CheckedHistory],
    to_json: Callable[[list[dict[str, Any]]], dict[str, Any]],
    on_line: OnLine | None,
) -> HistoriesRun:
    """Checks each file for a `claim`, such as "serializable". One that cannot be read does not stop the others."""
    out = Transcript(on_line)
    reports: list[dict[str, Any]] = []
    checks: list[Outcome] = []
    for file in files:
        try:
            history = check(file)
        except SpecError as wrong:
            if len(files) == 1:
                raise
            for line in diagnostics.rendered(wrong.diagnostics):
                out.error(line)
            reports.append({"history": file, **of_errors(wrong.diagnostics, file)})
            checks += outcomes.of_errors(reports[-1], claim)
            continue
        for text in history.lines:
            out.print(plain(text))
        reports.append(history.report)
        checks.append(_outcome(file, claim, history))
    result = RunResult(tuple(checks))
    return HistoriesRun(
        exit_code=result.exit_code,
        text=out.text,
        outcomes=result.outcomes,
        _json=to_json(reports) | result.to_json(),
        verdicts=tuple(report["verdict"] for report in reports),
    )


def _outcome(file: str, claim: str, history: CheckedHistory) -> Outcome:
    if not history.exit_code:
        return Outcome(file, claim, file, code="history")
    headline, *details = map(plain, history.lines)
    return Outcome(file, claim, file, headline, "\n".join(details), "history", history.line, severity=history.exit_code)
