"""Writes the reports for continuous integration that a command was asked for."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

from pyspec.base.files import write_whole
from pyspec.cli.output.github import CHART_LIMIT, MOST_CHARTS, SUMMARY_LIMIT, summary, workflow_commands
from pyspec.cli.output.junit import junit
from pyspec.cli.output.sarif import sarif
from pyspec.run.reports.outcomes import Outcome
from pyspec.run.reports.outcomes import of_check as outcomes
from pyspec.run.reports.outcomes import of_snapshot as of_drift
from pyspec.run.reports.paths import shown as here
from pyspec.run.reports.schema import ModelReport

__all__ = ["Outcome", "github", "here", "junit", "of_drift", "outcomes", "sarif", "summary", "workflow_commands"]
__all__ += ["CHART_LIMIT", "MOST_CHARTS", "SUMMARY_LIMIT"]


def write_files(found: Sequence[Outcome], junit_file: str | None, sarif_file: str | None) -> None:
    """Writes JUnit and SARIF files. Commands use `formats.render`; this function is kept for earlier releases."""
    if junit_file:
        write_whole(junit_file, junit(found))
    if sarif_file:
        write_whole(sarif_file, sarif(found))


def github(reports: Sequence[ModelReport], found: Sequence[Outcome]) -> list[str]:
    """Annotations to print; the job summary is appended to $GITHUB_STEP_SUMMARY if that is set."""
    target = os.environ.get("GITHUB_STEP_SUMMARY")
    if target:
        with Path(target).open("a", encoding="utf-8") as out:
            out.write(summary(reports, found))
    return workflow_commands(found)
