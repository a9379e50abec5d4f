"""Functions that the modules of the commands offered. `pyspec.run` does their work."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path

from pyspec.base.files import write_whole
from pyspec.cli.output.junit import junit
from pyspec.cli.output.sarif import sarif
from pyspec.cli.running.calling import call, terminal
from pyspec.cli.running.reporting import Reports
from pyspec.run.reports import outcomes
from pyspec.run.reports.outcomes import Outcome, RunResult
from pyspec.run.reports.schema import FlawGroup, ModelReport
from pyspec.run.reports.summary import show_flaws
from pyspec.run.reports.text import Transcript
from pyspec.run.search.files import check_models
from pyspec.run.search.mutation import MutantResult
from pyspec.run.search.request import Request
from pyspec.run.verbs.check import to_json
from pyspec.run.verbs.mutate import score_mutants
from pyspec.run.verbs.prove import show_merged
from pyspec.run.verbs.prove.schema import FileReport


def check_one(path: str, base: Request, quiet: bool, budgets: dict[str, float]) -> ModelReport:
    """Returns the report for one model of one file."""
    return check_models(path, base, budgets, quiet)[0]


def print_json(
    reports: Sequence[ModelReport],
    flawed: Sequence[FlawGroup],
    code: int,
    strict: bool,
    *,
    single: bool,
    **more: object,
) -> None:
    """Prints the object of `--json` for a run with the exit code `code`."""
    result = RunResult(tuple(outcomes.of_check(reports, flawed, strict=strict))).at_least(code, "the run")
    print(json.dumps({**to_json(reports, flawed, result, strict, single=single), **more}))


def suffix_form(path: str) -> str | None:
    """Returns the format that a file's suffix selects."""
    from pyspec.draw.output import diagram

    return diagram.form_of(Path(path))


def print_flaws(groups: Sequence[FlawGroup], trace: bool = False) -> None:
    """Prints one table of the flaws of several specifications."""
    show_flaws(Transcript(terminal()), groups, trace)


def print_proofs(reports: Sequence[FileReport]) -> None:
    """Prints the reports of several shards."""
    show_merged(Transcript(terminal()), reports)


def conclude(spec: str, fates: list[MutantResult], threshold: float, as_json: bool, ci: Reports | None = None) -> int:
    """Prints the score of some mutants, and returns the exit code."""
    return call(score_mutants, spec, fates, threshold, as_json=as_json, ci=ci).exit_code


def write_files(found: Sequence[Outcome], junit_file: str | None, sarif_file: str | None) -> None:
    """Writes JUnit and SARIF files. Commands use `formats.render`."""
    if junit_file:
        write_whole(junit_file, junit(found))
    if sarif_file:
        write_whole(sarif_file, sarif(found))
