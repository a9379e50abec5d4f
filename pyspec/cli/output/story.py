"""A report as a story: what was searched, what holds on what evidence, what went wrong step by step, what looks odd."""

from __future__ import annotations

from rich.console import Console
from rich.text import Text

from pyspec.cli.output import diagnostics, exits
from pyspec.cli.output.console import count, duration, plain, plural, size
from pyspec.cli.output.outcomes import RunResult, unexpected_violations
from pyspec.cli.output.paths import shown
from pyspec.cli.output.report import Report, exit_code, never_fired, violated_runs

STYLES = {"holds": "green", "violated": "red", "incomplete": "yellow", "unknown": "yellow", "error": "red"}
KIND_WORDS = {
    "deadlock_free": "deadlock",
    "always_eventually": "always eventually",
    "eventually_always": "eventually always",
    "eventually_always_steps": "eventually always",
    "leads_to": "leads to",
}
STOPS = {
    "time": "the time budget (--max-seconds) ran out",
    "states": "the state budget (--max-states) ran out",
    "memory": "the memory budget (--memory) ran out",
    "interrupt": "it was interrupted",
    "disk": "the disk is full",
}


def heading(report: Report) -> Text:
    """Protocol, model, flaws."""
    text = Text.assemble((plain(report["protocol"]), "bold"), f", model {plain(report['model'])}")
    if report.get("constants"):
        text.append(f" ({plain(report['constants'])})")
    if report["flaws"]:
        text.append(", with flaw " + ", ".join(report["flaws"]), "bold yellow")
    return text


def numbers(report: Report) -> str:
    """Counts, time, engine, reductions, in one or two sentences."""
    seconds, compiling = report["seconds"], report["compile_seconds"]
    text = f"{plural(report['distinct'], 'state')}, {count(report['generated'])} generated, depth {report['depth']}"
    text += f" in {duration(seconds)}"
    if compiling >= 0.005:
        text += f" ({duration(compiling)} of it compiling)"
    engine = {"native": "native engine", "python": "Python search"}[report["engine"]]
    text += f"; {engine}"
    if report["threads"] > 1:
        text += f", {report['threads']} threads"
    if seconds - compiling >= 1:
        text += f", {count(report['generated'] / (seconds - compiling))} generated/s"
    if report["peak_bytes"] >= 50_000_000:
        text += f", {size(report['peak_bytes'])}"
    return text


def reductions(report: Report) -> list[str]:
    """What makes the counts smaller than those of the plain search, and how sure the answer is."""
    out = []
    if report["symmetry"]:
        out.append(
            f"states that differ by a permutation of {', '.join(report['symmetry'])} count once (--no-symmetry: each)"
        )
    if report["limited"]:
        out.append("states beyond the model's limit were checked but not expanded")
    if report.get("viewed"):
        from pyspec.check.graph import LIVENESS

        out.append("states with the same view count as one: behaviours may be missed")
        if any(p["kind"] in LIVENESS for p in report["properties"]):
            out.append("liveness was decided on all states, without the view")
    if report.get("beyond"):
        out.append(f"the search went on, up to {plural(report['beyond'], 'state')}, for what matters more")
    if report["collision_probability"] > 1e-9:
        out.append(f"chance that two states were taken for one: {report['collision_probability']:.1e}")
    return out


def property_line(found: Report, width: int, spec: str | None = None) -> Text:
    """One property: its name, verdict and evidence; if it is violated and not declared in `spec`, its place."""
    verdict, evidence = found["verdict"], found["evidence"]
    kind = KIND_WORDS.get(found["kind"], found["kind"])
    name = found["name"] if found["kind"] != "deadlock_free" else "deadlock free"
    label = name if kind == "deadlock" else f"{kind} {name}"
    if found["kind"] == "reachable":
        word = {"holds": "reached", "violated": "NEVER REACHED"}.get(verdict, str(verdict))
        steps = found["trace"]["length"] if found["trace"] and "length" in found["trace"] else None
        detail = f"in {plural(steps, 'step')}" if steps is not None and verdict == "holds" else evidence
    else:
        word = str(verdict).upper() if verdict == "violated" else str(verdict)
        detail = evidence if verdict != "violated" else ""
    text = Text.assemble("  ", f"{plain(label):<{width}}  ", (word, f"bold {STYLES.get(verdict, 'yellow')}"))
    if detail and detail != verdict:
        text.append(f" ({detail})")
    if verdict == "violated" and spec:
        text.append(_if_imported(found, spec))
    return text


def _if_imported(found: Report, spec: str) -> str:
    """The place of a property or an action, if that is not in the file that was checked."""
    file = shown(found.get("file") or spec)
    return f" at {plain(file)}:{found['line']}" if file != shown(spec) else ""


def label_width(report: Report) -> int:
    """The width of the longest property label, within reason."""
    labels = [f"{KIND_WORDS.get(p['kind'], p['kind'])} {p['name']}" for p in report["properties"]]
    return min(60, max(map(len, labels), default=0))


def traces(console: Console, report: Report) -> None:
    """Counterexamples of violated properties, and the run to an evaluation error. Unless every property was asked for,
    the first tells the story; of the others it is enough to know how to see them."""
    runs = violated_runs(report)
    whole = runs if report.get("each") else runs[:1]
    for found in whole:
        console.print()
        console.print(Text(f"Counterexample to {plain(found['name'])}", "bold"))
        console.print(Text(found["trace"]["text"].rstrip("\n")))
    if len(whole) < len(runs):
        console.print()
    for found in runs[len(whole) :]:
        steps = f"after {plural(found['trace']['length'], 'step')}" if found["trace"]["length"] >= 0 else "in one case"
        console.print(f"{plain(found['name'])} is violated, too, {steps}: --property {plain(found['name'])} shows it")
    if report["errors"]:
        console.print()
        diagnostics.show(console, [diagnostics.from_json(e) for e in report["errors"]])
        if report["error_trace"]:
            console.print(Text("The run that leads to it", "bold"))
            console.print(Text(report["error_trace"]["text"].rstrip("\n")))


def oddities(console: Console, report: Report) -> None:
    """What is not wrong but looks odd: actions that never fire, warnings."""
    names = never_fired(report)
    if names:
        placed = [plain(a["name"]) + _if_imported(a, report["file"]) for a in report["actions"] if a["name"] in names]
        console.print(Text.assemble(("  never fired: ", "yellow"), ", ".join(placed)))
    if report["warnings"]:
        console.print()
        diagnostics.show(console, [diagnostics.from_json(w) for w in report["warnings"]])


def expectation_lines(report: Report) -> list[Text]:
    """What the model's `expect` lines say, met or not."""
    out = []
    for found in report["expectations"]:
        numeric = isinstance(found["expected"], int)
        expected = f"{count(found['expected'])} {found['what']}" if numeric else found["what"]
        if found["met"]:
            out.append(Text.assemble("  ", f"expect {expected}", ("  as expected", "green")))
        else:
            actual = count(found["found"]) if isinstance(found["found"], int) else str(found["found"])
            out.append(Text.assemble("  ", f"expect {expected}", (f"  NOT MET: found {actual}", "bold red")))
    return out


def conclusion(report: Report, *, strict: bool) -> Text:
    """The last line: the verdict in a sentence."""
    code = exit_code(report, strict=strict)
    cached = " (cached)" if report["cached"] else ""
    violated = [p["name"] for p in report["properties"] if p["verdict"] == "violated"]
    if report["errors"] and report["verdict"] == "unknown":
        return Text(f"failed: a flaw changes nothing{cached}", "bold red")
    if report["errors"]:
        return Text(f"error: the specification fails while it runs{cached}", "bold red")
    if code == exits.BUDGET and "runs" in report and not report["stopped_by"]:
        return Text(f"no violation in {plural(report['runs'], 'random run')} (seed {report['seed']}); no proof", "bold")
    if code == exits.BUDGET and report["verdict"] == "unknown" and not report["stopped_by"]:
        return Text(f"sampled: no violation in {plural(report['distinct'], 'state')}; no proof", "bold")
    if code == exits.BUDGET:
        why = STOPS.get(str(report["stopped_by"]), "the search did not finish")
        return Text(f"incomplete: {why}; what is said above is about the states seen so far{cached}", "bold yellow")
    if code == exits.FAILED and (unexpected := unexpected_violations(report)):
        return Text(f"violated: {', '.join(map(plain, unexpected))}{cached}", "bold red")
    if code == exits.FAILED:
        why = "an expectation is not met" if exit_code(report) else f"strict: {_strict_reason(report)}"
        return Text(f"failed: {why}{cached}", "bold red")
    if violated:
        open_ones = ", ".join(plain(p["name"]) for p in report["properties"] if p["verdict"] == "incomplete")
        rest = f"; not decided: {open_ones}" if open_ones else ""
        return Text(f"as expected, violated: {', '.join(map(plain, violated))}{rest}{cached}", "bold green")
    bounds = [name for name, given in (("limit", report["limited"]), ("view", report.get("viewed"))) if given]
    scope = f" within the {' and the '.join(bounds)}" if bounds else ""
    what = f"all {plural(report['distinct'], 'state')}" if report["distinct"] != 1 else "the only state"
    if report.get("partial"):
        found = ", ".join(map(plain, report.get("asked", ()))) or "every property"
        seen = plural(report["distinct"], "state")
        return Text(f"holds: {found}, decided in the first {seen}; the search ended there{cached}", "bold green")
    if any(note.startswith("partial-order reduction") for note in report.get("notes", ())):
        scope += " after its reduction"
    if not report["properties"]:
        return Text(f"holds: there is no property to violate, in {what} of the model{scope}{cached}", "bold green")
    which = ", ".join(map(plain, report.get("asked", ()))) or "every property"
    return Text(f"holds: {which}, in {what} of the model{scope}{_samples(report)}{cached}", "bold green")


def _samples(report: Report) -> str:
    """The laws that have too many cases to try all."""
    names = [plain(p["name"]) for p in report["properties"] if p["evidence"].startswith("sampled")]
    return f"; tried on samples: {', '.join(names)}" if names else ""


def _strict_reason(report: Report) -> str:
    return "an action never fires" if never_fired(report) else "there are warnings"


def list_failures(console: Console, result: RunResult) -> None:
    """Prints each failure of a run with its place, then their number."""
    if result.ok:
        return
    console.print()
    for one in result.failures[: diagnostics.MOST_SHOWN]:
        place = f"{shown(one.file)}:{one.line}: " if one.file else ""
        console.print(Text(plain(f"{place}{one.suite}: {one.problem}")))
    if len(result.failures) > diagnostics.MOST_SHOWN:
        console.print(f"... and {len(result.failures) - diagnostics.MOST_SHOWN:,} more")
    console.print(Text(result.headline, "bold yellow" if result.exit_code == exits.BUDGET else "bold red"))


def tell(console: Console, report: Report, *, strict: bool = False) -> None:
    """Prints the whole report."""
    console.print(heading(report))
    console.print(f"  {numbers(report)}")
    for note in [*reductions(report), *report.get("notes", [])]:
        console.print(Text(f"  {note}", "dim"))
    width = label_width(report)
    for found in report["properties"]:
        console.print(property_line(found, width, report["file"]))
    for line in expectation_lines(report):
        console.print(line)
    oddities(console, report)
    traces(console, report)
    for known in report.get("known_mistakes", ()):
        console.print(Text(f"{plain(known['property'])} allows this run with a known mistake (a hint, not a proof):"))
        console.print(Text(f"  {plain(known['flaw'])}: {plain(known['sentence'])}"))
    console.print(conclusion(report, strict=strict))
