"""`pyspec diff`: compares two versions of a specification."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, cast

import click

from pyspec import run
from pyspec.base.scope import VerdictScope
from pyspec.cli.output.github import CHART_LIMIT, MOST_CHARTS, SUMMARY_LIMIT, fenced, inline
from pyspec.cli.output.text_warnings import show_warnings
from pyspec.cli.running import options
from pyspec.cli.running.calling import call
from pyspec.cli.running.reporting import ReportingCommand
from pyspec.run.reports.outcomes import Outcome
from pyspec.run.reports.scope import write_scope
from pyspec.run.reports.text import Transcript
from pyspec.run.verbs.diff.report import conclude, introduction, machine_lines, sections
from pyspec.run.verbs.diff.schema import DiffReport


@click.command("diff", cls=ReportingCommand)
@click.argument("spec", metavar="OLD")
@click.argument("new", metavar="[NEW]", required=False)
@click.option("--base", metavar="REV", help="Compare one specification with its version in this git revision.")
@click.option("-m", "--model", metavar="MODEL", help="The model block to use (default: `ci`, else the first).")
@options.const_option()
@options.search_options()
@click.option("--markdown", "as_markdown", is_flag=True, help="Print Markdown with charts, for a job summary.")
@options.output_options()
def command(spec: str, new: str | None, as_markdown: bool, **given: Any) -> int:
    """Show how the behaviour of a specification changed: `diff OLD NEW`, or `diff SPEC --base REV`.

    It prints the shortest run that is newly possible, the shortest that is no longer possible, and the properties,
    assumptions, fairness conditions and flaws whose definition or verdict changed. Runs are compared over the
    variables that both versions share. It also lists the arrows of state machines that appeared or vanished.

    The exit code is 0 for the same behaviour, 1 for a difference, and 3 if the comparison did not finish.
    """
    if as_markdown and given["as_json"]:
        raise click.UsageError("--markdown and --json exclude each other")
    result = call(_silent_diff if as_markdown else run.diff, spec, new, **given)
    if as_markdown:
        print(markdown(cast("DiffReport", result.to_json())))
    if not given["as_json"]:
        show_warnings(result.to_json()["warnings"])
    return result.exit_code


def _silent_diff(*arguments: Any, **given: Any) -> run.DiffRun:
    return run.diff(*arguments, **given | {"on_line": None})


def markdown(report: DiffReport) -> str:
    """Returns a report of `diff` as Markdown, within the size limit of a job summary."""
    heading = f"## {inline(report['new']['file'])}: {conclude(report)}"
    if (unseen := report["not_exercised"]) and unseen["command"]:
        heading += f"\n\nTry larger models:\n\n{fenced('text', unseen['command'])}"
    write_scope(scope := Transcript(None), VerdictScope.from_json(report))
    lines = [*introduction(report), *map(str.strip, scope.text.splitlines())]
    text = "\n".join([heading, "", *(f"- {inline(line)}" for line in lines)]) + "\n"
    for part in (*_write_machines(report), *_write_sections(report)):
        if len((text + part).encode()) > SUMMARY_LIMIT:
            return text + "\n... and more: run `pyspec diff` without `--markdown`.\n"
        text += part
    return text


def _write_machines(report: DiffReport) -> Iterator[str]:
    for machine in report["machines"]:
        heading, *lines = map(inline, machine_lines(machine))
        yield f"\n**{heading}**\n\n" + "".join(f"- {line}\n" for line in lines)
        if (machine["appeared"] or machine["vanished"]) and len(machine["mermaid"]) <= CHART_LIMIT:
            yield f"\n{fenced('mermaid', machine['mermaid'].rstrip())}\n"


def _write_sections(report: DiffReport) -> Iterator[str]:
    charts = 0
    for line, trace in sections(report):
        part = f"\n**{inline(line)}**\n"
        if trace and trace["length"] > 0 and charts < MOST_CHARTS and len(trace["mermaid"]) <= CHART_LIMIT:
            part += f"\n{fenced('mermaid', trace['mermaid'].rstrip())}\n"
            charts += 1
        if trace:
            steps = fenced("text", Outcome("", "", "", story=trace["text"]).excerpt)
            part += f"\n<details><summary>step by step</summary>\n\n{steps}\n\n</details>\n"
        yield part
