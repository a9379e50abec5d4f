"""`pyspec merge`: the reports of all shards of one command as one verdict."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Sequence
from itertools import zip_longest

import click

from pyspec.base.text import read_text
from pyspec.cli.commands import flaws, mutate, prove
from pyspec.cli.commands.check import COLUMNS, summary_rows, tell
from pyspec.cli.output import ci, diagnostics, exits, table
from pyspec.cli.output.console import make_console
from pyspec.cli.output.report import Report
from pyspec.cli.running import options, shards


@click.command("merge")
@click.argument("files", nargs=-1, required=True, metavar="REPORT...")
@click.option("--junit", "junit_file", metavar="FILE", help="Write the outcome as JUnit XML.")
@click.option("--sarif", "sarif_file", metavar="FILE", help="Write what is wrong as SARIF, with places in the text.")
@options.output_options()
def command(files: tuple[str, ...], junit_file: str | None, sarif_file: str | None, as_json: bool) -> int:
    """Join the reports of `--shard K/N --json`, of check, flaws, prove, mutate or a campaign.

    The exit code is that of the worst shard. A shard that is missing, or is of another command, is an error.
    """
    parts = [_read(file) for file in files]
    _complete([part["shard"] for part in parts])
    if "command" in parts[0]["shard"]:
        if junit_file or sarif_file:
            raise click.UsageError("--junit and --sarif are for shards of `pyspec check`")
        return _of_another_command(sorted(parts, key=lambda part: part["shard"]["number"]), as_json)
    reports = sorted((one for part in parts for one in part["results"]), key=lambda one: one["file"])
    flawed = sorted((one for part in parts for one in part["flaws"]), key=lambda one: one["file"])
    code, strict = exits.worst(part["exit_code"] for part in parts), parts[0]["shard"]["strict"]
    ci.write_files(ci.outcomes(reports, flawed), junit_file, sarif_file)
    if as_json:
        print(json.dumps({"results": reports, "flaws": flawed, "exit_code": code}))
        return code
    console = make_console()
    for report in (one for one in reports if one["exit_code"]):
        tell(console, {**report, "diagnostics": [*map(diagnostics.from_json, report["errors"])]}, strict)
    table.show(console, summary_rows(reports, flawed, strict), COLUMNS)
    for line in (line for part in parts for line in part["shard"]["drift"]):
        click.echo(line)
    return code


def _of_another_command(parts: Sequence[Report], as_json: bool) -> int:
    first, name = parts[0], parts[0]["shard"]["command"]
    dealt = zip_longest(*(part["mutants" if name == "mutate" else "results"] for part in parts))
    results = [one for round_ in dealt for one in round_ if one is not None]
    if name == "mutate":
        return mutate.conclude(first["spec"], [mutate.Fate(**one) for one in results], first["threshold"], as_json)
    code = exits.worst(part["exit_code"] for part in parts)
    if as_json:
        print(json.dumps({"results": results, "exit_code": code}))
    elif name == "campaign":
        click.echo("\n".join(f"seed {one['seed']}: {one['text']}" for one in results))
    else:
        (prove.show if name == "prove" else flaws.show)(results)
    return code


def _read(file: str) -> Report:
    try:
        found: Report = json.loads(read_text(file))
        form = found["shard"]["form"]
    except (ValueError, LookupError, TypeError):
        raise click.ClickException(f"{file} is no report of `--shard K/N --json`: did its job end?") from None
    if form != shards.FORM:
        raise click.ClickException(f"a later version of pyspec wrote {file}")
    return found


def _complete(said: Sequence[Report]) -> None:
    if len({(one["of"], one["job"]) for one in said}) > 1:
        raise click.ClickException("these are shards of different commands, or of different texts")
    given, of = Counter(one["number"] for one in said), said[0]["of"]
    for number in range(1, of + 1):
        if given[number] != 1:
            raise click.ClickException(f"shard {number}/{of} is {'given twice' if given[number] else 'missing'}")
