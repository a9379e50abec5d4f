"""`pyspec flaws`: every flaw that a specification declares has to be caught by the properties it names."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

import click

from pyspec.base.diagnostics import SpecError
from pyspec.cli.output import outcomes, story, table
from pyspec.cli.output.console import count, duration, make_console
from pyspec.cli.output.outcomes import RunResult
from pyspec.cli.output.outcomes import flaw_note as note
from pyspec.cli.output.progress import progress_line
from pyspec.cli.output.report import Report, of_spec_error, place
from pyspec.cli.running import options, shards
from pyspec.cli.running.idle import same_behaviour
from pyspec.cli.running.reporting import ReportingCommand, Reports

if TYPE_CHECKING:
    from pyspec.cli.running.runner import Request
    from pyspec.cli.running.together import Together
    from pyspec.lang.core import Flaw, Spec


@click.command("flaws", cls=ReportingCommand)
@options.specs_argument()
@click.option(
    "-m", "--model", metavar="MODEL", help="Use this model for all flaws, instead of the one each flaw names."
)
@options.const_option()
@click.option("--flaw", "flaws", multiple=True, metavar="NAME", help="Only this flaw. Repeatable.")
@options.named_only_option()
@options.search_options()
@click.option("--trace", is_flag=True, help="Print the counterexample of each flaw.")
@shards.option()
@options.output_options()
def command(
    specs: tuple[str, ...],
    as_json: bool,
    ci: Reports,
    shard: shards.Shard | None,
    trace: bool,
    no_symmetry: bool,
    no_cache: bool,
    **asked: object,
) -> int:
    """Switch each declared flaw on and see it caught.

    A flaw is caught if, with it, every property that it names is violated, and without it, in the same model, none is.
    """
    from pyspec.cli.commands.check import spec_files
    from pyspec.cli.running.runner import Request

    base = Request("", symmetry=not no_symmetry, use_cache=not no_cache, **asked)  # type: ignore[arg-type]
    paths = spec_files(specs)
    groups = [run_flaws(path, base, as_json) for path in (shard.share(paths) if shard else paths)]
    result = RunResult(tuple(outcomes.of_check((), groups)))
    ci.write(result)
    if as_json and shard:
        print(shard.report("flaws", paths, base.decides(), results=groups, **result.to_json()))
    elif as_json:
        print(json.dumps({**(groups[0] if len(groups) == 1 else {"results": groups}), **result.to_json()}))
    else:
        show(groups, trace)
    return result.exit_code


def show(groups: Sequence[Report], trace: bool = False) -> None:
    """One table of the flaws of all specifications."""
    console = make_console()
    if trace:
        for found in (f for g in groups for f in g["flaws"] if f["trace"]):
            console.print(f"{found['name']}: counterexample to {', '.join(found['violates'])}", style="bold")
            console.print(found["trace"]["text"])
    result = RunResult(tuple(outcomes.of_check((), groups)))
    if not result.ok:
        story.list_failures(console, result)
        console.print()
    rows = [row for g in groups for row in summary_rows(g, alone=True)]
    if rows:
        table.show(console, rows, ("protocol", "model", "result", "states", "steps", "time", ""))
    else:
        console.print("no flaw is declared")


def run_flaws(path: str, base: Request, quiet: bool, models: Sequence[Request] = ()) -> Report:
    """All flaws of one specification: how each was caught. Kept in the cache as a whole, too, and so are the reports of
    `models`, which are searched along with them."""
    from pyspec.cli.running import cache, runner

    name = cache.key(path, {"campaign": "flaws", **base.decides()}) if base.use_cache else None
    if name and (known := cache.load(name)):
        return {**known, "cached": True}
    try:
        spec = runner.load(path)
        chosen = [f for f in spec.flaws if not base.flaws or f.name in base.flaws]
        found = Campaign(spec, replace(base, path=path), quiet, models).run(chosen)
    except SpecError as wrong:
        return {**of_spec_error(wrong, path), "protocol": path, "flaws": []}
    report: Report = {"file": path, "protocol": spec.name, "flaws": found, "cached": False}
    report |= RunResult(tuple(outcomes.of_flaws(report))).to_json()
    if name and all(f["verdict"] in ("caught", "missed", "not clean") for f in found):
        runner.remember(name, report, spec)
    return report


class Campaign:
    """The searches for the flaws of one specification; the searches without a flaw are shared between flaws."""

    def __init__(self, spec: Spec, base: Request, quiet: bool, models: Sequence[Request] = ()) -> None:
        self.spec, self.base, self.quiet = spec, replace(base, named_only=False), quiet
        self._named_only, self._models = base.named_only, models
        self._clean: dict[object, Report] = {}
        self._together: Together | None = None

    def run(self, flaws: Sequence[Flaw]) -> list[Report]:
        """The outcome of each flaw."""
        from pyspec.model.instances.instance import instantiate

        instantiate(self.spec, self.base.model, dict(self.base.consts), self.base.flaws)  # are the names right?
        if self.base.engine != "python":
            self._together = self._compiled_together(flaws)
        for request in self._models:
            self._clean[request.model, (), (), None] = self._search(request)
        return [self.outcome(flaw) for flaw in flaws]

    def _compiled_together(self, flaws: Sequence[Flaw]) -> Together:
        """Flaws change what some actions do: what differs in no more is compiled once."""
        from pyspec.cli.running.runner import prepared
        from pyspec.cli.running.together import Together

        together = Together()
        pairs = [self._requests(flaw) for flaw in flaws]
        controls = {_key(pair[1], flaw): pair[1] for flaw, pair in reversed(list(zip(flaws, pairs, strict=True)))}
        for request in dict.fromkeys([*self._models, *controls.values(), *(pair[0] for pair in pairs)]):
            instance, first, _ = together.prepared[request] = prepared(request, self.spec)
            together.add(instance, first)
        return together

    def _requests(self, flaw: Flaw) -> tuple[Request, Request]:
        """The search with a flaw, and the one without it, of all that is not expected to be violated. Bounds of its own
        are searched for liveness only if the flaw violates that: it rules out the reduction by symmetry, and a model
        without bounds of a flaw has it checked. Goals are left out where they do not count."""
        from pyspec.check.graph import LIVENESS

        model = self.base.model or flaw.model
        request = replace(self.base, model=model, bounds_of=flaw.name if flaw.overrides else None)
        kinds = {*(LIVENESS if flaw.overrides else ()), *(("reachable",) if self._bounded(flaw) else ())}
        left_out = self._expected(model) | {p.name for p in self.spec.properties if p.kind in kinds}
        without = tuple(sorted(left_out - set(flaw.violates)))
        flawed = replace(request, flaws=(flaw.name,), only=flaw.violates, keep_going=len(flaw.violates) > 1)
        control = replace(request, flaws=(), only=None)
        if control in self._models and not self._expected(model):
            return flawed, control
        if not self._named_only:
            return flawed, replace(control, without=without)
        alike = (f for f in self.spec.flaws if (self.base.model or f.model, f.overrides) == (model, flaw.overrides))
        return flawed, replace(control, only=tuple(sorted({name for f in alike for name in f.violates} - set(without))))

    def _bounded(self, flaw: Flaw) -> bool:
        """Whether goals may be out of reach: in a model that the flaw asks for, or within other bounds than those of
        the model."""
        return bool(flaw.model or flaw.overrides or self.base.consts)

    def outcome(self, flaw: Flaw) -> Report:
        """One flaw: its search, the search without it, and what they say together."""
        with_flaw, without = self._requests(flaw)
        flawed, clean = self._search(with_flaw), self._without(without, flaw)
        goals = {p.name for p in self.spec.properties if p.kind == "reachable" and self._bounded(flaw)}
        excused = goals - set(flaw.violates)
        already = [p["name"] for p in clean["properties"] if p["verdict"] == "violated" and p["name"] not in excused]
        violated = {p["name"]: p["trace"] for p in flawed["properties"] if p["verdict"] == "violated"}
        traces = [t for name in flaw.violates if (t := violated.get(name))]
        return {
            "name": flaw.name,
            "doc": flaw.doc,
            **place(flaw.span),
            "violates": list(flaw.violates),
            "verdict": verdict(flaw, flawed, set(violated), clean, already),
            "model": flawed["model"],
            "steps": max((t["length"] for t in traces), default=None),
            "distinct": flawed["distinct"],
            "seconds": flawed["seconds"],
            "stopped_by": flawed["stopped_by"],
            "errors": flawed["errors"] or clean["errors"],
            "clean": {
                "verdict": clean["verdict"],
                "distinct": clean["distinct"],
                "seconds": clean["seconds"],
                "violated": already,
            },
            "changes_nothing": same_behaviour(flawed, clean),
            "trace": traces[0] if traces else None,
        }

    def _search(self, request: Request) -> Report:
        from pyspec.cli.running.runner import found

        progress = progress_line(quiet=self.quiet)
        try:
            return found(request, progress, self.spec, self._together)
        finally:
            if progress:
                progress.close()

    def _without(self, request: Request, flaw: Flaw) -> Report:
        """The search without a flaw, shared by the flaws that have the same bounds."""
        asked = _key(request, flaw)
        if asked not in self._clean:
            self._clean[asked] = self._search(request)
        return self._clean[asked]

    def _expected(self, model: str | None) -> set[str]:
        """What the model itself expects to be violated."""
        from pyspec.model.instances.instance import choose_model

        return {one.name for one in choose_model(self.spec, model).expects if one.kind == "violated"}


def _key(control: Request, flaw: Flaw) -> object:
    return control.model, flaw.overrides, control.without, control.only


def verdict(flaw: Flaw, flawed: Report, violated: set[str], clean: Report, already: Sequence[str]) -> str:
    """`caught`, or why not: `missed`, `not clean` (something is violated without the flaw), `error`, `incomplete`."""
    if already or clean["errors"]:
        return "not clean"
    if flawed["errors"]:
        return "error"
    if not set(flaw.violates) <= violated:
        return "incomplete" if flawed["stopped_by"] or flawed["verdict"] == "unknown" else "missed"
    return "incomplete" if clean["stopped_by"] or clean["verdict"] == "unknown" else "caught"


def summary_rows(group: Report, *, alone: bool = False) -> list[table.Row]:
    """The flaws of one specification as rows of a table; `alone`: the specification has no row above them."""
    rows = []
    if group.get("verdict") == "error":
        return [table.Row((group["protocol"], "", "error", "", "", "", group["errors"][0]["message"]), "bold red")]
    for found in group["flaws"]:
        style = {"caught": "green", "incomplete": "yellow"}.get(found["verdict"], "bold red")
        steps = "" if found["steps"] is None else str(found["steps"])
        name = f"{group['protocol']}: {found['name']}" if alone else f"flaw {found['name']}"
        cells = (name, found["model"], found["verdict"], count(found["distinct"]), steps, duration(found["seconds"]))
        rows.append(table.Row((*cells, note(found)), style, indent=not alone))
    return rows
