"""`--junit`, `--sarif` and `--github`: the reports of a command are written however it ends."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

import click

from pyspec.base.diagnostics import SpecError, error
from pyspec.base.source import Span
from pyspec.run.reports import exits, outcomes
from pyspec.run.reports.outcomes import Outcome, RunResult
from pyspec.run.reports.report import Report, of_errors


@dataclass(frozen=True)
class Reports:
    """Where the result of a command goes, besides standard output."""

    junit_file: str | None = None
    sarif_file: str | None = None
    github: bool = False
    as_json: bool = False  # then standard output is taken, and annotations go to standard error

    def write(self, result: RunResult, searches: Sequence[Report] = ()) -> None:
        """Writes the result; `searches` are the rows of the job summary's table."""
        if not (self.junit_file or self.sarif_file or self.github):
            return
        from pyspec.cli.output import ci

        ci.write_files(result.outcomes, self.junit_file, self.sarif_file)
        for line in ci.github(searches, result.outcomes) if self.github else ():
            click.echo(line, err=self.as_json)

    @contextmanager
    def on_error(self) -> Iterator[None]:
        """Reports an exception as a failed run, in each place that can be written, and lets it pass."""
        try:
            yield
        except click.exceptions.Exit:
            raise
        except (Exception, KeyboardInterrupt) as wrong:
            parts = (
                Reports(self.junit_file),
                Reports(None, self.sarif_file),
                Reports(None, None, self.github, self.as_json),
            )
            for part in parts:
                with suppress(OSError):
                    part.write(_of_exception(wrong))
            raise


def _without_result(problem: str, severity: int) -> RunResult:
    return RunResult((Outcome("", "pyspec", "run", problem, code="run", severity=severity),))


def _of_exception(wrong: BaseException) -> RunResult:
    if isinstance(wrong, OSError) and wrong.filename is not None:
        wrong = error("E0000", wrong.strerror or str(wrong), Span(str(wrong.filename)))
    if isinstance(wrong, SpecError):
        return RunResult(tuple(outcomes.of_errors(of_errors(wrong.diagnostics, None), "pyspec")))
    if isinstance(wrong, click.ClickException):
        return _without_result(wrong.format_message(), exits.WRONG)
    if isinstance(wrong, KeyboardInterrupt | click.Abort):
        return _without_result("interrupted before there was an answer", exits.BUDGET)
    return _without_result(f"{type(wrong).__name__}: {wrong}", exits.FAULT)


def _report_file(context: click.Context, parameter: click.Parameter, value: str | None) -> str | None:
    """With its value forgotten, the option takes the first specification, which would be overwritten."""
    if value is not None and value.endswith(".pspec"):
        raise click.BadParameter(f"{value} is a specification; name a file for the report")
    return value


def _options() -> list[click.Parameter]:
    junit, sarif = "Write the outcome as JUnit XML.", "Write what is wrong as SARIF, with places in the text."
    return [
        click.Option(["--junit", "junit_file"], metavar="FILE", callback=_report_file, help=junit),
        click.Option(["--sarif", "sarif_file"], metavar="FILE", callback=_report_file, help=sarif),
        click.Option(["--github"], is_flag=True, help="Print annotations for GitHub, and append to its job summary."),
    ]


class ReportingCommand(click.Command):
    """A command with the three options. Its function gets them as one argument, `ci: Reports`, and calls `ci.write`."""

    def __init__(self, *arguments: Any, **settings: Any) -> None:
        super().__init__(*arguments, **settings)
        self.params += _options()

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        # The options are read on their own first, so that an error in the rest of the command line is reported too.
        alone = click.Command(None, params=[*_options(), click.Option(["--json", "as_json"], is_flag=True)])
        given = alone.make_context(None, list(args), resilient_parsing=True, ignore_unknown_options=True).params
        files = [name if isinstance(name, str) else None for name in (given["junit_file"], given["sarif_file"])]
        with Reports(files[0], files[1], given["github"] is True, given["as_json"] is True).on_error():
            return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        junit_file, sarif_file, github = (ctx.params.pop(name) for name in ("junit_file", "sarif_file", "github"))
        reports = ctx.params["ci"] = Reports(junit_file, sarif_file, github, ctx.params["as_json"])
        with reports.on_error():
            # A process that is killed must not leave the passing report of an earlier run.
            Reports(junit_file, sarif_file).write(_without_result("the run did not finish", exits.BUDGET))
            return super().invoke(ctx)
