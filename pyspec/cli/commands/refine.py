"""`pyspec refine`: check an implementation against its specification."""

from __future__ import annotations

import importlib
import json
import os
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, NoReturn, TypeVar

import click

from pyspec.base.cache import cache_dir
from pyspec.base.resources import processors
from pyspec.base.user_modules import LoadError, describe
from pyspec.cli.commands import refine_code, refine_maelstrom
from pyspec.cli.running import shards
from pyspec.refine import saving, unevaluated
from pyspec.refine.checker import walks
from pyspec.refine.loading import find, protocols, reference
from pyspec.refine.mapping import ProtocolMapping
from pyspec.refine.strategies import campaign as campaigns
from pyspec.refine.strategies import coverage, exhaustive, report, workers
from pyspec.refine.strategies.campaign import Campaign, Found
from pyspec.refine.strategies.steering import never_tried

F = TypeVar("F", bound=Callable[..., Any])
PROTOCOL = click.argument("protocol", metavar="PROTOCOL")
SEED = click.option("--seed", type=int, default=0, show_default=True, help="Seed for all random choices.")
JSON = click.option("--json", "as_json", is_flag=True, help="Print one JSON object instead of text.")
SAVE = click.option(
    "--save",
    type=click.Path(path_type=Path, dir_okay=False),
    help="Write a failure to this file as a regression test.",
)
#: The commands that run no code of the user in this process.
OTHER_PROCESSES = (refine_code.command.name, refine_maelstrom.command.name)


def lasting(default: float, what: str = "Time limit.") -> Callable[[F], F]:
    """The option for the time limit."""
    return click.option("--seconds", type=click.FloatRange(0.1), default=default, show_default=True, help=what)


class Group(click.Group):
    """Reports what is wrong with a user's mapping as an error of the request, not as a fault of pyspec."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        files = [one for one in args if one.partition("::")[0].endswith(".py")]
        if files and not set(args) & set(self.commands) and (args[0] in files or args[0].startswith("--")):
            args = [refine_code.command.name or "", *args]
        return super().parse_args(ctx, args or ["--help"])

    def invoke(self, ctx: click.Context) -> Any:
        try:
            return super().invoke(ctx)
        except (click.ClickException, click.exceptions.Exit):
            raise
        except Exception as problem:
            if ctx.invoked_subcommand in OTHER_PROCESSES:
                raise
            raise click.UsageError(explained(problem)) from problem


def explained(problem: Exception) -> str:
    """The message for an exception that a user's mapping or core caused. Any other is raised again."""
    message = str(problem) if isinstance(problem, LoadError) else describe(problem)
    if message is None:
        raise problem
    return message


def prepared(protocol: str, needs: str, each_step: bool = False) -> ProtocolMapping:
    """The mapping with its specification loaded. Its method `needs` must give bounds to explore.

    With `each_step` it must have `follow`, since inference checks only whole runs.
    """
    mapping = find(protocol)
    assert mapping.abstract.initial
    if not getattr(mapping, needs)():
        raise LoadError(f"the mapping of {mapping.protocol.name} has no bounds to explore: define `{needs}()`")
    if each_step and mapping.is_inferred:
        raise LoadError("this command needs the actions of each step: define `follow`, or run a campaign")
    return mapping


@click.group("refine", cls=Group, context_settings={"help_option_names": ["-h", "--help"]})
def main() -> None:
    """Check an implementation against its specification.

    `pyspec refine test_mine.py` checks your own program: see `pyspec refine test --help` and docs/your-code.md.
    `maelstrom` runs nodes in any language. The other commands check protocol cores that have a mapping: see
    docs/refinement.md.

    Exit codes: 0 no violation found, 1 a step or a property failed, 2 the command line is wrong, 3 the time was up
    before everything within the bounds was covered.
    """
    if "HYPOTHESIS_STORAGE_DIRECTORY" not in os.environ:  # else Hypothesis writes into the user's folder
        os.environ["HYPOTHESIS_STORAGE_DIRECTORY"] = str(_storage() / "hypothesis")


def _storage() -> Path:
    """The cache folder; a temporary one if that cannot be written."""
    with suppress(OSError), tempfile.TemporaryFile(dir=cache_dir()):
        return cache_dir()
    return Path(click.get_current_context().with_resource(tempfile.TemporaryDirectory(prefix="pyspec-")))


@dataclass(frozen=True)
class Told:
    """What a command prints, the test that it saves, and its exit code."""

    text: str
    test: str | None
    code: int


def told(
    mapping: ProtocolMapping,
    data: dict[str, Any],
    found: Found | None,
    as_json: bool,
    save: Path | None,
    named: str | None = None,
    left_out: list[unevaluated.Unevaluated] | None = None,
) -> Told:
    """A result in words, or as JSON. `named` is the command's argument, `left_out` what was not evaluated."""
    undecided = found is not None and found.rejection.kind == "unknown"
    if undecided:
        data = data | {"verdict": "incomplete"}
    if left_out is not None:
        data = data | {"not_evaluated": [asdict(row) for row in left_out]}
    mapping = mapping if found is None or found.mapping is None else found.mapping
    if as_json:
        text = report.dumped(data | {"failure": report.failure_data(mapping, found) if found else None})
    else:
        text = report.failure_text(mapping, found) if found else data["summary"]
        indent = "" if found else "    "
        text = "\n".join([text, *(indent + line for line in unevaluated.lines(left_out or []))])
    own = reference(named) if named else None
    test = saving.as_test(mapping, found, save, own) if found is not None and save is not None else None
    return Told(text, test, 1 if found is not None and not undecided else 3 if data["verdict"] == "incomplete" else 0)


def finish(result: Told, save: Path | None) -> NoReturn:
    """Print a result, save a failure, and exit."""
    click.echo(result.text)
    if result.test is not None and save is not None:
        save.parent.mkdir(parents=True, exist_ok=True)
        save.write_text(result.test, encoding="utf-8")
        click.echo(f"saved as {save}", err=True)
    sys.exit(result.code)


@main.command()
@PROTOCOL
@lasting(240.0)
@SEED
@click.option("--jobs", type=click.IntRange(1), help="How many processes (default: one for each processor).")
@click.option(
    "--shard", metavar="K/N", callback=shards.parse, help="One of N jobs with runs of their own; see `pyspec merge`."
)
@JSON
@SAVE
def campaign(
    protocol: str,
    seconds: float,
    seed: int,
    jobs: int | None,
    shard: shards.Shard | None,
    as_json: bool,
    save: Path | None,
) -> None:
    """Run random walks and simulations with fault injection, and shrink any failure."""
    mapping, count = prepared(protocol, "walks"), jobs or processors()
    left_out = unevaluated.in_campaigns(mapping)
    own = seed * shard.of + shard.number - 1 if shard else seed
    click.echo(f"{protocol}: seed {own}, {seconds:g} s", err=True)

    def said(data: dict[str, Any], found: Found | None) -> Told:
        result = told(mapping, data, found, as_json, save, protocol, left_out)
        if not (shard and as_json):
            return result
        whole = json.loads(result.text) | {"text": told(mapping, data, found, False, None, protocol, left_out).text}
        return replace(
            result, text=shard.report("campaign", (), (protocol, seed), results=[whole], exit_code=result.code)
        )

    def share(number: int) -> Campaign | Told | LoadError:
        try:
            done = campaigns.campaign(mapping, seconds, own, share=(number, count))
            return done if done.found is None else said(report.campaign_data(done), done.found)
        except Exception as problem:  # noqa: BLE001  # a worker process has to return it
            return LoadError(explained(problem))

    result = workers.together(share, count)
    if isinstance(result, LoadError):
        raise result
    if isinstance(result, Told):
        finish(result, save)
    assert isinstance(result, Campaign)
    unseen = set(mapping.abstract.runners) if mapping.is_inferred else set()  # these walks infer no actions
    data = report.campaign_data(result) | {"never_tried": never_tried(mapping, result.tried | unseen)}
    if data["never_tried"] and result.tried:
        data["summary"] += f"\n    coverage-guided walks never reached: {', '.join(data['never_tried'])}"
    finish(said(data, None), save)


@main.command(name="exhaustive")
@PROTOCOL
@lasting(240.0, "Time limit for all configurations together.")
@click.option(
    "--configuration", "--world", "only", help="Search only this configuration (default: all except large ones)."
)
@click.option("--any-order", is_flag=True, help="Reorder and duplicate messages.")
@click.option("--no-symmetry", is_flag=True, help="Do not merge states that differ only in node names.")
@JSON
@SAVE
def exhaustive_(
    protocol: str,
    seconds: float,
    only: str | None,
    any_order: bool,
    no_symmetry: bool,
    as_json: bool,
    save: Path | None,
) -> None:
    """Check every step of small bounded configurations. Exit code 3: the search did not finish."""
    mapping = prepared(protocol, "configurations", each_step=True)
    names = list(mapping.configurations())
    if only is not None and only not in names:
        raise click.UsageError(f"{protocol} has no configuration {only!r}; there are: {', '.join(names)}")
    chosen = [name for name in names if name not in mapping.large_configurations] if only is None else [only]
    rows, found, left = [], None, time.monotonic() + seconds
    for place, name in enumerate(chosen):
        share = max(0.1, (left - time.monotonic()) / (len(chosen) - place))
        result = exhaustive.explore(mapping, name, share, symmetry=not no_symmetry, ordered=not any_order)
        rows.append(result)
        click.echo(report.explored_line(result), err=True)
        if result.failure is not None and result.failure.rejection is not None and result.cluster is not None:
            again = walks.follow(result.cluster, result.failure.choices)
            found = Found("search", name, result.failure.rejection, again, result.cluster, before=len(again.choices))
            break
    data = report.explored_data(mapping.protocol.name, rows)
    finish(told(mapping, data, found, as_json, save, protocol, unevaluated.in_searches(mapping)), save)


@main.command()
@PROTOCOL
@lasting(60.0)
@SEED
@JSON
@SAVE
def guided(protocol: str, seconds: float, seed: int, as_json: bool, save: Path | None) -> None:
    """Aim walks at every behaviour of the specification, and list those that the code never shows."""
    mapping = prepared(protocol, "walks", each_step=True)
    wanted, covered, walked, judged = coverage.guide(mapping, seconds, seed)
    found = None
    if walked is not None and walked.rejection is not None:
        found = Found("guided walk", str(seed), walked.rejection, walked, judged, before=len(walked.choices))
    data = report.guided_data(mapping, wanted, covered, seed)
    finish(told(mapping, data, found, as_json, save, protocol, unevaluated.in_guided(mapping) if found else None), save)


@main.command()
@PROTOCOL
@lasting(30.0)
@SEED
@JSON
@click.option("--nodes", type=click.IntRange(3, 7), help="Cluster size.  [default: 3, or what the protocol needs]")
@click.option(
    "--check-seconds",
    "--judge-seconds",
    "judge_seconds",
    type=click.FloatRange(1),
    help="Time limit for checking the traces.  [default: --seconds, at least 20]",
)
def live(
    protocol: str, seconds: float, seed: int, as_json: bool, nodes: int | None, judge_seconds: float | None
) -> None:
    """Kill, pause and partition real local processes, then check the client history and the traces."""
    from pyspec.refine.strategies import live as live_runs

    mapping = find(protocol)
    with tempfile.TemporaryDirectory(prefix="refinement-") as folder:
        result = live_runs.live(
            mapping,
            Path(folder),
            seconds,
            seed,
            nodes or mapping.protocol.nodes,
            told=partial(click.echo, err=True),
            judging=judge_seconds or max(seconds, 20.0),
        )
    if as_json:
        click.echo(json.dumps(live_runs.to_data(result), indent=2))
    else:
        click.echo(live_runs.summary(result))
    sys.exit(1 if result.problems else 0)


@main.command()
@PROTOCOL
@lasting(6.0, "Time limit for each mutant and strategy.")
@JSON
@click.option("--only", multiple=True, help="Only the mutant of this name. Repeatable.")
def mutants(protocol: str, seconds: float, as_json: bool, only: tuple[str, ...]) -> None:
    """Plant each listed mutant and report which strategy finds it. Exit code 1 if one is not found."""
    from pyspec.refine.strategies import mutants as mutation

    if reference(protocol) is not None:
        raise click.UsageError("only the bundled protocols have a list of mutants: try `pyspec refine mutate`")
    mapping = find(protocol)
    try:
        known = importlib.import_module(f"tests.impl.mutants.{protocol}").MUTANTS
    except ModuleNotFoundError:
        raise click.UsageError("the listed mutants are in the repository of pyspec: run this in a checkout") from None
    chosen = [mutant for mutant in known if not only or mutant.name in only]
    rows = []
    for mutant in chosen:
        with mutant.planted():
            cells = mutation.table_row(mapping, seconds)
        rows.append({"name": mutant.name, "mistake": mutant.mistake, "cells": [vars_of(cell) for cell in cells]})
        click.echo(report.mutant_line(rows[-1]), err=as_json)
    missed = [row["name"] for row in rows if not any(cell["said"] for cell in row["cells"])]
    if as_json:
        click.echo(json.dumps({"protocol": protocol, "mutants": rows, "missed": missed}, indent=2))
    else:
        click.echo(
            f"{len(rows) - len(missed)} of {len(rows)} found" + (f"; not: {', '.join(missed)}" if missed else "")
        )
    sys.exit(1 if missed else 0)


def vars_of(cell: Any) -> dict[str, Any]:
    """A cell of the table as JSON."""
    return {"way": cell.way, "seconds": round(cell.seconds, 2), "said": cell.said, "crash": cell.crash}


@main.command()
@PROTOCOL
@lasting(10.0, "Time limit for each mutant and strategy.")
@SEED
@click.option("--count", type=click.IntRange(1), default=20, show_default=True, help="Number of mutants.")
@JSON
def mutate(protocol: str, seconds: float, seed: int, count: int, as_json: bool) -> None:
    """Generate mutants of the protocol's source, and report which of them fail a check."""
    from pyspec.refine.strategies import mutants as mutation

    chosen = mutation.sampled(protocol, count, seed)
    if not chosen:
        raise click.UsageError(f"the core of {protocol} has no function to mutate")
    control = mutation.run_mutant(mutation.unchanged(chosen[0]), lambda: find(protocol), seconds)
    if control.said or control.crash:
        raise click.UsageError(f"the unmodified code does not pass: {control.said or control.crash}")
    rows = []
    for change in chosen:
        result = mutation.run_mutant(change, lambda: find(protocol), seconds)
        said, took = result.said, result.seconds
        row = {"file": change.file, "line": change.line, "what": change.what, "said": said, "seconds": round(took, 1)}
        rows.append(row | {"crash": result.crash})
        text = said or (f"CRASHED, not counted: {result.crash}" if result.crash else "NOT FOUND")
        click.echo(f"{change.file}:{change.line} {change.what}\n    {took:.1f} s  {text}", err=as_json)
    left = sum(row["said"] is None for row in rows)
    if as_json:
        click.echo(json.dumps({"protocol": protocol, "mutants": rows, "left": left}, indent=2))
    else:
        crashed = sum(row["crash"] is not None for row in rows)
        click.echo(f"{len(rows) - left} of {len(rows)} found" + (f"; {crashed} others only crashed" if crashed else ""))


for subcommand in main.commands.values():
    subcommand.epilog = (
        "PROTOCOL is a file that defines MAPPING (my_mapping.py), package.module:MAPPING, "
        f"or one of {', '.join(protocols())}."
    )

main.add_command(refine_code.command)
main.add_command(refine_maelstrom.command)
command = main
