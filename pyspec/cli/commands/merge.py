"""`pyspec merge`: combines the reports of all shards of a command into one verdict."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Sequence
from itertools import zip_longest

import click

from pyspec.base.scope import VerdictScope
from pyspec.base.text import read_text
from pyspec.cli.commands import flaws, mutate, prove
from pyspec.cli.running import options, shards
from pyspec.cli.running.calling import terminal
from pyspec.cli.running.reporting import ReportingCommand, Reports
from pyspec.run.reports import diagnostics, exits, outcomes, story, table
from pyspec.run.reports.outcomes import Outcome, RunResult
from pyspec.run.reports.schema import JsonObject as Report
from pyspec.run.reports.scope import join_reports, write_summary
from pyspec.run.reports.summary import COLUMNS, summary_rows
from pyspec.run.reports.summary import write as write_search
from pyspec.run.reports.text import Transcript, plain
from pyspec.run.verbs.check import to_json


@click.command("merge", cls=ReportingCommand)
@click.argument("files", nargs=-1, required=True, metavar="REPORT...")
@options.output_options()
def command(files: tuple[str, ...], ci: Reports, as_json: bool) -> int:
    """Merge the `--shard K/N --json` reports of check, flaws, prove, mutate or refine campaign.

    The exit code is that of the worst shard. A missing shard, or one from another command, is an error.
    """
    parts = [_read(file) for file in files]
    try:
        _complete([part["shard"] for part in parts])
        parts.sort(key=lambda part: part["shard"]["number"])
        return _JOINS[parts[0]["shard"].get("command", "check")](parts, ci, as_json)
    except (LookupError, TypeError, AttributeError) as wrong:
        raise click.ClickException(f"a report is damaged ({type(wrong).__name__}: {wrong})") from None


def _result(found: Sequence[Outcome], parts: Sequence[Report]) -> RunResult:
    """Combines the checks of all shards. The exit code is at least as bad as each shard's own."""
    return RunResult(tuple(found)).at_least(exits.worst(part["exit_code"] for part in parts), "a shard")


def _of_check(parts: Sequence[Report], ci: Reports, as_json: bool) -> int:
    reports = sorted((one for part in parts for one in part["results"]), key=lambda one: one["file"])
    flawed = sorted((one for part in parts for one in part["flaws"]), key=lambda one: one["file"])
    strict = parts[0]["shard"]["strict"]
    drift = [line for part in parts for line in part["shard"]["drift"]]
    result = _result([*outcomes.of_check(reports, flawed, strict=strict), *_of_snapshot(parts, drift)], parts)
    ci.write(result, reports)
    if as_json:
        print(json.dumps(to_json(reports, flawed, result, strict)))
        return result.exit_code
    console = Transcript(terminal())
    for report in (one for one in reports if one["exit_code"]):
        write_search(console, {**report, "diagnostics": [*map(diagnostics.from_json, report["errors"])]}, strict)
    story.list_failures(console, result)
    console.print()
    write_summary(console, join_reports(reports, flawed))
    table.show(console, summary_rows(reports, flawed, strict), COLUMNS)
    for line in drift:
        console.print(plain(line))
    return result.exit_code


def _of_snapshot(parts: Sequence[Report], drift: Sequence[str]) -> list[Outcome]:
    label = parts[0]["shard"]
    if "snapshot" in label:
        return outcomes.of_snapshot(label["snapshot"], drift, update=label["updated"])
    # Earlier versions name the file only in the diff; a shard that differs and did not fail has updated it.
    updated = any(part["shard"]["drift"] and part["exit_code"] in (exits.OK, exits.BUDGET) for part in parts)
    return outcomes.of_snapshot(drift[0].removeprefix("--- ") if drift else None, drift, update=updated)


def _dealt(parts: Sequence[Report], key: str = "results") -> list[Report]:
    """Interleaves the items of all shards back into their original order."""
    return [one for round_ in zip_longest(*(part[key] for part in parts)) for one in round_ if one is not None]


def _of_mutate(parts: Sequence[Report], ci: Reports, as_json: bool) -> int:
    fates = [mutate.MutantResult(**one) for one in _dealt(parts, "mutants")]
    return mutate.conclude(parts[0]["spec"], fates, parts[0]["threshold"], as_json, ci)


def _of_flaws(parts: Sequence[Report], ci: Reports, as_json: bool) -> int:
    return _conclude(parts, outcomes.of_check((), _dealt(parts)), flaws.show, ci, as_json)


def _of_prove(parts: Sequence[Report], ci: Reports, as_json: bool) -> int:
    found = [one for report in _dealt(parts) for one in outcomes.of_proof(report)]
    return _conclude(parts, found, prove.show, ci, as_json)


def _of_campaign(parts: Sequence[Report], ci: Reports, as_json: bool) -> int:
    def show(results: Sequence[Report]) -> None:
        click.echo("\n".join(f"seed {one['seed']}: {one['text']}" for one in results))

    found = [one for part in parts for run in part["results"] for one in outcomes.of_campaign(run, part["exit_code"])]
    return _conclude(parts, found, show, ci, as_json)


def _conclude(
    parts: Sequence[Report], found: Sequence[Outcome], show: Callable[[list[Report]], None], ci: Reports, as_json: bool
) -> int:
    result = _result(found, parts)
    ci.write(result)
    if as_json:
        part = {"flaws": "flaws", "prove": "proof"}.get(parts[0]["shard"]["command"])
        named = [(outcomes.suite_of(report, part), VerdictScope.from_json(report)) for report in _dealt(parts) if part]
        lists = VerdictScope.join(named).to_json() if part else {}
        print(json.dumps({"results": _dealt(parts), **lists, **result.to_json()}))
    else:
        show(_dealt(parts))
    return result.exit_code


_JOINS = {"check": _of_check, "flaws": _of_flaws, "prove": _of_prove, "mutate": _of_mutate, "campaign": _of_campaign}


def _read(file: str) -> Report:
    try:
        found: Report = json.loads(read_text(file))
        form = found["shard"]["form"]
    except (ValueError, LookupError, TypeError, RecursionError):
        raise click.ClickException(f"{file} is not a report of `--shard K/N --json`: did its job finish?") from None
    if form != shards.FORM:
        raise click.ClickException(f"a later version of pyspec wrote {file}")
    return found


def _complete(said: Sequence[Report]) -> None:
    if len({(one["of"], one["job"]) for one in said}) > 1:
        raise click.ClickException("these shards are from different commands, options, source files or versions")
    given, of = Counter(one["number"] for one in said), said[0]["of"]
    for number in range(1, of + 1):
        if given[number] != 1:
            raise click.ClickException(f"shard {number}/{of} is {'given twice' if given[number] else 'missing'}")
