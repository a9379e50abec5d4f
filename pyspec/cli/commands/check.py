"""`pyspec check`: exhaustive search of one model of each specification given."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import click
from rich.console import Console
from rich.text import Text

from pyspec.base.diagnostics import Diagnostic, SpecError
from pyspec.base.resources import processors
from pyspec.base.source import Span
from pyspec.cli.output import diagnostics, exits, outcomes, story, table
from pyspec.cli.output.console import count, duration, make_console, plain, plural
from pyspec.cli.output.outcomes import RunResult
from pyspec.cli.output.progress import progress_line
from pyspec.cli.output.report import Report, exit_code, never_fired, of_errors, of_spec_error
from pyspec.cli.running import discovery, options, shards, side_by_side
from pyspec.cli.running.reporting import ReportingCommand, Reports
from pyspec.cli.running.runner import Request, models, run


@click.command("check", cls=ReportingCommand)
@options.specs_argument(required=False)
@click.option("--changed", is_flag=True, help="SPEC... are changed files: check the protocols that depend on them.")
@options.model_options()
@options.property_option()
@options.search_options()
@click.option("--keep-going", is_flag=True, help="Go on after the first violation, until every property is decided.")
@click.option("--partial-order", is_flag=True, help="Leave out interleavings that no property can tell apart.")
@click.option("--bitstate", is_flag=True, help="Three bits a state, in --memory: finds violations, proves nothing.")
@click.option("--mpi", is_flag=True, help="Share one search among the processes of mpiexec.")
@click.option("--strict", is_flag=True, help="Actions that never fire and warnings are failures.")
@click.option("--checkpoint", metavar="DIR", help="Save the search in DIR from time to time, and when it is stopped.")
@click.option("--resume", metavar="DIR", help="Go on with the search saved in DIR, and save it there again.")
@click.option("--flaws", "with_flaws", is_flag=True, help="Then run every declared flaw, as `pyspec flaws` does.")
@options.named_only_option()
@click.option(
    "--budget",
    "budgets",
    multiple=True,
    type=options.Budget(),
    help="Seconds for one property, which then is searched apart from the others: --budget no_loss=30. Repeatable.",
)
@click.option("--snapshot", metavar="FILE", help="Compare counts and verdicts with those in FILE; other ones fail.")
@click.option("--update-snapshot", is_flag=True, help="Write what differs to the snapshot instead of failing.")
@shards.option()
@options.output_options()
def command(mpi: bool, **given: Any) -> int:
    """Search every reachable state of a model for a violated property.

    Each SPEC is a file, or a folder: then every protocol in it and in its subfolders. `-m 'ci*'` searches every model
    whose name fits. The exit code is 0 if every expectation is met.

    With --changed, the protocols among the files are checked, and those below the working directory that import or
    refine one of them. There may be none.
    """
    if not given["specs"] and not given["changed"]:
        # Git sets this for its hooks, where the list of changed specifications may be empty.
        if "GIT_INDEX_FILE" not in os.environ:
            raise click.UsageError("Missing argument 'SPEC...'.")
        given["changed"] = True
    if given["engine"] == "python" and (mpi or given["partial_order"] or given["bitstate"]):
        raise click.UsageError("--partial-order, --bitstate and --mpi need the native engine")
    if not mpi:
        return checked(**given)[0]
    from pyspec.cli.running.mpi import on_all_ranks

    if len(spec_files(given["specs"])) > 1 or any(
        given[name] for name in ("with_flaws", "budgets", "shard", "threads", "changed")
    ):
        raise click.UsageError("--mpi is for one specification, without --flaws, --budget, --shard and --threads")
    one_search(1, given)
    silent = {"ci": Reports(), "snapshot": None, "update_snapshot": False}
    return on_all_ranks(
        lambda ranks: checked(**given | (silent if ranks.rank else {}) | {"no_cache": True}, ranks=ranks)
    )


def checked(
    specs: tuple[str, ...],
    as_json: bool,
    strict: bool,
    with_flaws: bool,
    changed: bool,
    ci: Reports,
    budgets: tuple[tuple[str, float], ...],
    snapshot: str | None,
    update_snapshot: bool,
    shard: shards.Shard | None,
    no_symmetry: bool,
    no_cache: bool,
    only: tuple[str, ...],
    **asked: object,
) -> tuple[int, bool]:
    """The exit code, and whether every search has come to a result."""
    paths = discovery.affected(specs) if changed else spec_files(specs)
    one_search(len(paths), asked)
    base = Request("", symmetry=not no_symmetry, use_cache=not no_cache, only=only or None, **asked)  # type: ignore[arg-type]
    if update_snapshot and not snapshot:
        raise click.UsageError("--update-snapshot needs --snapshot FILE")
    if base.named_only and not with_flaws:
        raise click.UsageError("--named-only needs --flaws")
    console = make_console()
    mine = shard.share(paths) if shard else paths
    found = searched(mine, base, as_json, dict(budgets), with_flaws)
    reports, flawed = gathered(found, paths, None if as_json else console, strict)
    known_properties(() if shard or changed else budgets, reports)
    drift = snapshot_drift(snapshot, reports, flawed, update=update_snapshot)
    compared = outcomes.of_snapshot(snapshot, drift, update=update_snapshot)
    result = RunResult((*outcomes.of_check(reports, flawed, strict=strict), *compared))
    ci.write(result, reports)
    if as_json and shard:
        label = shard.label(paths, (base.decides(), with_flaws, strict, bool(snapshot), update_snapshot))
        label |= {"strict": strict, "drift": drift, "snapshot": snapshot, "updated": update_snapshot}
        print(json.dumps({**shards.portable(to_json(reports, flawed, result, strict), mine), "shard": label}))
    elif as_json:
        single = len(paths) == 1 and not changed and not Path(specs[0]).is_dir()
        print(json.dumps(to_json(reports, flawed, result, strict, single=single)))
    else:
        show_table(console, reports, flawed, result, strict)
        if snapshot:
            tell_drift(console, snapshot, drift, reports, update=update_snapshot)
    return result.exit_code, not misread(reports)


def show_table(
    console: Console, reports: Sequence[Report], flawed: Sequence[Report], result: RunResult, strict: bool
) -> None:
    """Prints the failures and the closing table, unless there is one search alone."""
    if not reports:
        console.print("no specification to check")
    elif len(reports) > 1 or flawed:
        story.list_failures(console, result)
        console.print()
        table.show(console, summary_rows(reports, flawed, strict), COLUMNS)


def gathered(
    coming: Iterator[tuple[list[Report], Report | None]], paths: Sequence[str], console: Console | None, strict: bool
) -> tuple[list[Report], list[Report]]:
    """The reports on models and those on flaws, in the order of the paths; each is printed as it comes."""
    reports: list[Report] = []
    flawed: list[Report] = []
    for found, group in coming:
        reports += found
        flawed += [group] if group else []
        if console and len(paths) > 1 and (short := in_short(found, group, strict)):
            console.print(short)
        elif console:
            for report in found:
                tell(console, report, strict)
    for several in (reports, flawed):
        several.sort(key=lambda one: paths.index(one["file"]))
    return reports, flawed


def searched(
    paths: Sequence[str], base: Request, quiet: bool, budgets: dict[str, float], with_flaws: bool
) -> Iterator[tuple[list[Report], Report | None]]:
    """The reports for each file, one for each model that is searched, and the one for its flaws if they were asked for.
    Several files are searched side by side, unless it is said how many threads a search is to have; they come as they
    end."""
    if len(paths) > 1 and base.threads is None and processors() > 1:
        work = partial(
            check_flaws_first if with_flaws else check_models, base=replace(base, threads=1), budgets=budgets
        )
        for _, reports in side_by_side.each(paths, work):
            group = reports.pop(0) if with_flaws else None
            yield reports, None if misread(reports) else group
        return
    for path in paths:
        reports = check_models(path, base, budgets, quiet=quiet)
        yield reports, check_flaws(path, base, quiet)[0] if with_flaws and not misread(reports) else None


def misread(reports: Sequence[Report]) -> bool:
    """Whether the specification itself is wrong."""
    return any(report["verdict"] == "error" for report in reports)


def in_short(reports: Sequence[Report], group: Report | None, strict: bool) -> Text | None:
    """One line for a specification with which all is well."""
    codes = [*(exit_code(report, strict=strict) for report in reports), group["exit_code"] if group else exits.OK]
    if any(codes) or any(report["warnings"] or never_fired(report) for report in reports):
        return None
    models = f" in {len(reports)} models" if len(reports) > 1 else ""
    flaws = f", {plural(len(group['flaws']), 'flaw')} caught" if group and group["flaws"] else ""
    states = plural(sum(report["distinct"] for report in reports), "state")
    return Text(f"{plain(reports[0]['protocol'])}: {states}{models}{flaws}")


def snapshot_drift(path: str | None, reports: Sequence[Report], flawed: Sequence[Report], *, update: bool) -> list[str]:
    """How what was found differs from the snapshot, if there is one."""
    if path is None:
        return []
    from pyspec.cli.output import snapshot

    return snapshot.compare(path, reports, flawed, update=update)


def tell_drift(console: Console, path: str, drift: Sequence[str], reports: Sequence[Report], *, update: bool) -> None:
    """Prints how what was found differs from the snapshot, and what could not be compared."""
    from pyspec.cli.output.snapshot import left_out

    early = left_out(reports)
    if early:
        names = ", ".join(map(plain, early))
        console.print(Text(f"snapshot {plain(path)}: the search ended too early to compare {names}", "yellow"))
    if not drift:
        if len(early) < len(reports):
            console.print(Text(f"snapshot {plain(path)}: no difference", "green"))
        return
    styles = {"+": "green", "-": "red"}
    for line in drift:
        console.print(Text(plain(line), styles.get(line[:1], "")))
    said = "written" if update else "differs (--update-snapshot writes it, if this is meant)"
    console.print(Text(f"snapshot {plain(path)}: {said}", "bold" if update else "bold red"))


def known_properties(budgets: Sequence[tuple[str, float]], reports: Sequence[Report]) -> None:
    """Each budget must be that of some property, unless a specification could not be read."""
    names = {p["name"] for r in reports for p in r.get("properties", ())}
    wrong = [name for name, _ in budgets if name not in names]
    if wrong and all(r["verdict"] != "error" for r in reports):
        raise click.UsageError(f"--budget {wrong[0]}: no specification has such a property")


COLUMNS = ("protocol", "model", "result", "states", "depth", "time", "")


def spec_files(names: Sequence[str]) -> list[str]:
    """The files named, and the protocols in the folders named; each folder must have a .pspec file."""
    for name in names:
        if os.path.isdir(name) and not discovery.files_in(name):
            raise click.UsageError(f"there is no .pspec file in the folder {name}")
    return discovery.specifications(names)


def one_search(files: int, asked: dict[str, object]) -> None:
    """A folder holds one search, of the native engine, and a search that goes on is saved where it was."""
    given = [name for name in ("checkpoint", "resume") if asked.get(name)]
    if not given:
        return
    named = " and ".join(f"--{name}" for name in given)
    if "*" in str(asked.get("model")):
        raise click.UsageError(f"{named}: a folder holds one search; name one model instead of {asked['model']}")
    if files > 1:
        raise click.UsageError(f"{named}: a folder holds one search, but {files} specifications were given")
    if asked.get("engine") == "python":
        raise click.UsageError(f"{named}: only the native engine can save a search")
    if len(given) == 2 and Path(str(asked["checkpoint"])).resolve() != Path(str(asked["resume"])).resolve():
        raise click.UsageError("--resume saves the search in its own folder again; leave out --checkpoint")


def check_flaws_first(path: str, base: Request, budgets: dict[str, float]) -> list[Report]:
    """The report on the flaws of one file, then those for its models. In this order one compiled text serves them all,
    and the search that flaws are compared with is that of the model: its verdict is known by then."""
    along: list[Request] = []
    plain = replace(base, path=path, named_only=False)
    if plain == Request(path, model=base.model, threads=base.threads) and not budgets:  # complete, and then cached
        with suppress(SpecError, OSError):  # which the search of the models tells
            along = [replace(plain, model=model) for model in models(path, base)]
    flaws, *_ = check_flaws(path, base, True, along)
    reports = check_models(path, base, budgets)
    return [flaws, *(r if flaws.get("cached") or r["verdict"] == "error" else {**r, "cached": False} for r in reports)]


def check_models(path: str, base: Request, budgets: dict[str, float], quiet: bool = True) -> list[Report]:
    """The reports for the models of one file; mistakes in it are a report, too, so that other files get their turn."""
    progress = progress_line(quiet=quiet)
    try:
        requests = [replace(base, path=path, model=model, named_only=False) for model in models(path, base)]
        if budgets:
            from pyspec.cli.running.budgets import run_within

            return [run_within(request, budgets, progress) for request in requests]
        return [run(request, progress) for request in requests]
    except SpecError as wrong:
        return [{**of_spec_error(wrong, path), "protocol": Path(path).stem, "diagnostics": wrong.diagnostics}]
    except OSError as wrong:
        if wrong.filename is None or Path(str(wrong.filename)) != Path(path):
            raise
        problem = Diagnostic("E0001", f"cannot read the file: {wrong.strerror}", Span(path))
        return [{**of_errors([problem], path), "protocol": Path(path).stem, "diagnostics": (problem,)}]
    finally:
        if progress:
            progress.close()


def check_flaws(path: str, base: Request, quiet: bool, along: Sequence[Request] = ()) -> list[Report]:
    """The report on the flaws of one file; each flaw has its own model unless one model is named for all."""
    from pyspec.cli.commands.flaws import run_flaws

    return [run_flaws(path, replace(base, model=None) if "*" in (base.model or "") else base, quiet, along)]


def tell(console: Console, report: Report, strict: bool) -> None:
    """Prints one report: mistakes on standard error, a result as a story."""
    if report["verdict"] == "error":
        diagnostics.show(make_console(stderr=True), report["diagnostics"])
    else:
        story.tell(console, report, strict=strict)


def summary_rows(reports: Sequence[Report], flawed: Sequence[Report], strict: bool) -> list[table.Row]:
    """The closing table: a line for each specification, and below it one for each of its flaws."""
    rows: list[table.Row] = []
    for number, report in enumerate(reports):
        rows.append(summary_row(report, strict))
        last_model = [other["file"] for other in reports[number : number + 2]] != [report["file"]] * 2
        for group in flawed:
            if last_model and group["file"] == report["file"]:
                from pyspec.cli.commands.flaws import summary_rows as flaw_rows

                below = flaw_rows(group)
                caught = sum(row.cells[2] == "caught" for row in below)
                if len(reports) > 1 and caught:  # only what asks for attention
                    below = [row for row in below if row.cells[2] != "caught"]
                    *cells, last = rows[-1].cells
                    text = "  ".join(filter(None, (f"{plural(caught, 'flaw')} caught", last)))
                    rows[-1] = replace(rows[-1], cells=(*cells, text))
                rows += below
    return rows


def summary_row(report: Report, strict: bool) -> table.Row:
    """One specification in the closing table."""
    if report["verdict"] == "error":
        number = len(report["errors"])
        what = "1 error" if number == 1 else f"{number} errors"
        return table.Row((report["protocol"], "", "error", "", "", "", what), "bold red")
    code = exit_code(report, strict=strict)
    violated = [p["name"] for p in report["properties"] if p["verdict"] == "violated"]
    note = "--strict" if code != exit_code(report) else ", ".join(violated)
    unmet = [e for e in report["expectations"] if not e["met"]]
    if unmet and not report["stopped_by"]:
        note = "; ".join(f"expected {e['what']} {e['expected']}, found {e['found']}" for e in unmet)
    if report["errors"]:
        note = f"{report['errors'][0]['code']} {report['errors'][0]['message']}"
    result = outcomes.label(report, code)
    style = {exits.OK: "green", exits.BUDGET: "yellow"}.get(code, "bold red")
    cells = (report["protocol"], report["model"], result, count(report["distinct"]), str(report["depth"]))
    notes = [
        note,
        f"stopped by {report['stopped_by']}" if report["stopped_by"] else "",
        "(cached)" if report["cached"] else "",
    ]
    return table.Row((*cells, duration(report["seconds"]), "  ".join(n for n in notes if n)), style)


def to_json(
    reports: Sequence[Report], flawed: Sequence[Report], result: RunResult, strict: bool, *, single: bool = False
) -> Report:
    """The object of `--json`: the report itself for a single search, else a list of them under "results"."""
    plain = [
        {k: v for k, v in r.items() if k != "diagnostics"}
        | RunResult(tuple(outcomes.of_search(r, strict=strict))).to_json()
        for r in reports
    ]
    if single and len(plain) == 1 and not flawed:
        return {**plain[0], **result.to_json()}
    return {"results": plain, "flaws": list(flawed), **result.to_json()}
