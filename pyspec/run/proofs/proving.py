"""Runs the proof of one file, and turns its result into a report and into text."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from pyspec.base.diagnostics import SpecError
from pyspec.run.proofs import explaining, exporting, needed
from pyspec.run.proofs.falsifying import break_line, mark_false, search_model, violated
from pyspec.run.proofs.request import Asked as Asked
from pyspec.run.proofs.searching import search_for
from pyspec.run.reports import diagnostics, exits
from pyspec.run.reports.report import Report, of_trace, place
from pyspec.run.reports.text import Line, Printer, duration, plain, plural
from pyspec.run.search import cache
from pyspec.run.search.runner import Request, load

if TYPE_CHECKING:
    from pyspec.lang import core
    from pyspec.prove.counterexamples.induction import Cti
    from pyspec.prove.engine import Options, Progress
    from pyspec.prove.result import ObligationResult, ProofResult, PropertyProof

#: States and seconds of a search for the first state of a counterexample to induction.
REACH_STATES, REACH_SECONDS = 2_000_000, 10.0


def prove_file(path: str, asked: Asked, progress: Progress | None) -> Report:
    """Proves one file and returns its report, from the cache if possible."""
    name = None if asked.no_cache or asked.scripts else cache.key(path, asked.decides())
    if name and (known := cache.load(name)):
        return {**known, "cached": True}
    before = {path: cache.digest(path)}
    whole = load(path)
    spec = _asked_for(whole, asked)
    files = {**{file: cache.digest(file) for file in spec.files}, **before}
    report, results = _prove(spec, path, asked, progress)
    if asked.no_refinement and (skipped := [prop.name for prop in whole.properties if prop.kind == "refines"]):
        report["not_covered"].append(f"{', '.join(skipped)} (--no-refinement)")
    if spec.origin and (coverage := spec.origin.coverage):
        report["setting"] = coverage.setting
        report["axioms"] += coverage.assumed
        report["not_covered"] += coverage.not_covered
    elif spec.origin and not asked.consts:
        report["setting"] = "the configured constants"
    if asked.export is not None:
        exporting.export(report, results, exporting.folder_of(asked.export, path))
    if name and report["verdict"] != "undecided" and not needed.is_open(report):
        cache.store(name, report, files)
    return report


def has_laws(path: str) -> bool:
    """Whether a specification states laws. An unreadable one counts, so that its errors are reported."""
    try:
        return any(prop.kind == "law" for prop in load(path).properties)
    except (OSError, SpecError):
        return True


def _asked_for(spec: core.Spec, asked: Asked) -> core.Spec:
    """Removes the properties that the options exclude from the proof."""
    if asked.laws:
        laws = tuple(prop for prop in spec.properties if prop.kind in ("law", "assume"))
        return replace(spec, properties=laws, actions=(), refines=())
    if asked.no_refinement:
        return replace(spec, properties=tuple(prop for prop in spec.properties if prop.kind != "refines"))
    return spec


def _prove(
    spec: core.Spec, path: str, asked: Asked, progress: Progress | None
) -> tuple[Report, list[ObligationResult]]:
    from pyspec.prove.dependencies import CYCLE
    from pyspec.prove.recheck import recheck

    searched = None if asked.no_search else search_model(spec, asked)
    false = violated(searched)
    options = replace(_limits(asked), scripts=asked.scripts)
    result = _untried(spec, asked) if false else _proof(asked, spec, options, progress)
    report = _report(result, path)
    report["searched"] = searched and {
        "model": searched.model,
        "verdict": searched.verdict,
        "distinct": searched.distinct,
    }
    mark_false(report, false)
    _add_reached(result, report)
    if asked.needed and report["verdict"] in ("proved", "inductive"):
        small = None if asked.model or asked.consts or not spec.models else partial(_proof_in_model, asked)
        needed.add(report, spec, partial(_proof, asked), small, _limits(asked), progress)
    results = [one for prop in result.properties for one in prop.obligations]
    unknown = {
        one.name
        for prop in result.properties
        if prop.fate == "undecided"
        for one in prop.obligations
        if one.status == "unknown" and one.by != CYCLE
    }
    if unknown and result.setting == "any size" and result.build_seconds < asked.max_seconds / 4:
        report["why_open"] = explaining.explained(spec, asked.flaws, unknown)  # builds the obligations again
    if asked.recheck:
        exporting.add_recheck(report, results, recheck(results, options, progress))
    report["exit_code"] = exit_code(report)
    return report, results


def _proof(asked: Asked, spec: core.Spec, options: Options, progress: Progress | None = None) -> ProofResult:
    from pyspec.model.instances.instance import instantiate
    from pyspec.prove.engine import prove, prove_instance

    if asked.model is None and not asked.consts:
        return prove(spec, asked.flaws, options, progress)
    # The capacities of a translation are guesses for a search: a TLA+ module has none.
    instance = instantiate(spec, asked.model, dict(asked.consts), asked.flaws, capped=spec.origin is None)
    return prove_instance(instance, options, progress)


def _proof_in_model(asked: Asked, spec: core.Spec, options: Options) -> ProofResult:
    """A proof at the sizes of the default model, without crashes, which a proof for any size does not cover."""
    from pyspec.model.instances.instance import instantiate
    from pyspec.prove.conditions.faults import without_crashes
    from pyspec.prove.engine import prove_instance

    return prove_instance(instantiate(without_crashes(spec), None, {}, asked.flaws), options)


def _limits(asked: Asked) -> Options:
    from pyspec.prove.engine import Options

    return Options(asked.seconds, max_seconds=asked.max_seconds, threads=asked.threads, use_cache=not asked.no_cache)


def _untried(spec: core.Spec, asked: Asked) -> ProofResult:
    """The result when the search has found a property false, so that no proof is tried."""
    from pyspec.model.instances.instance import describe_constants, instantiate
    from pyspec.prove.engine import untried

    setting = "any size"
    if asked.model is not None or asked.consts:
        setting = describe_constants(instantiate(spec, asked.model, dict(asked.consts), asked.flaws))
    return untried(spec, setting, asked.flaws)


def _add_reached(result: ProofResult, report: Report) -> None:
    """Records whether the first state of each counterexample to induction is reachable: one search per instance."""
    shown = [
        (prop.cti, found)
        for prop, found in zip(result.properties, report["properties"], strict=True)
        if prop.cti is not None and found["verdict"] == "not inductive"
    ]
    instances: dict[object, list[tuple[Cti, Report]]] = {}
    for cti, found in shown:
        if cti.target.kind in ("initial", "law") or not cti.trace.steps:
            found["reachable"] = "yes"
        else:
            instances.setdefault(cti.sizes, []).append((cti, found))
    for several in instances.values():
        for (_, found), answer in zip(several, _reached([cti for cti, _ in several]), strict=True):
            found["reachable"] = answer


def _reached(ctis: list[Cti]) -> list[str]:
    """Returns, for each counterexample to induction, whether its first state is reachable in its instance: "yes", "no",
    or "unknown" if the search did not finish.
    """
    from pyspec.lang import core
    from pyspec.lang.core import types as ty
    from pyspec.prove.counterexamples.induction import is_state

    watched = []
    for number, cti in enumerate(ctis, 1):
        first = cti.trace.steps[0].state
        assert first is not None
        body = core.Op(ty.Bool(), "not", (is_state(cti.instance, first),))
        watched.append(core.Property("invariant", f"(state {number})", body))
    made = ctis[0].instance
    spec = replace(made.spec, properties=tuple(watched), refines=())
    instance = replace(made, spec=spec, symmetric=(), limits=(), view=None)
    limits = Request("", max_states=REACH_STATES, symmetry=False, keep_going=True)
    if not made.capped:  # it may have infinitely many states, so the search ends as soon as it can
        limits = replace(limits, engine="python", keep_going=len(ctis) > 1)
    result = search_for(REACH_SECONDS, limits, instance)
    complete = not result.stopped_by and not result.limited and result.verdict in ("holds", "violated")
    return ["yes" if p.verdict == "violated" else "no" if complete else "unknown" for p in result.properties]


# ---------------------------------------------------------------------------------------------------- report


def _report(result: ProofResult, path: str) -> Report:
    return {
        "file": path,
        "protocol": result.protocol,
        "setting": result.setting,
        "verdict": result.verdict,
        "solver": result.solver,
        "axioms": list(result.axioms),
        "satisfiable": result.satisfiable or None,
        "properties": [_property(prop) for prop in result.properties],
        "obligations": [_obligation(one) for prop in result.properties for one in prop.obligations],
        "lemmas_used": list(result.used),
        "lemmas_not_used": list(result.unused),
        "needs": None,
        "not_covered": list(result.not_covered),
        "out_of_time": result.out_of_time,
        "flaws": list(result.flaws),
        "seconds": round(result.seconds, 3),
        "build_seconds": round(result.build_seconds, 3),
        "cached": False,
        "errors": [],
    }


VERDICTS = {"refuted": "not inductive", "untried": "not tried"}


def _property(prop: PropertyProof) -> Report:
    from pyspec.check.search import diagnostic_of

    return {
        "name": prop.name,
        "kind": prop.kind,
        "verdict": VERDICTS.get(prop.fate, prop.fate),
        "proved": sum(one.status == "proved" for one in prop.obligations),
        "total": len(prop.obligations),
        "open": [one.name for one in prop.obligations if one.status != "proved"],
        "needs": list(prop.needs),
        "spurious": prop.spurious,
        "sizes": prop.cti.sizes.text() if prop.cti else "",
        "conjunct": prop.cti.target.label if prop.cti else "",
        "trace": of_trace(prop.cti.trace) if prop.cti else None,
        "breaks": None,
        "reachable": "",
        "problem": diagnostics.to_json(prop.problem) if prop.problem else None,
        "error": diagnostics.to_json(diagnostic_of(prop.cti.error)) if prop.cti and prop.cti.error else None,
        **place(prop.span),
    }


def _obligation(one: ObligationResult) -> Report:
    return {
        "name": one.name,
        "action": one.action,
        "property": one.prop or "evaluation",
        "status": one.status,
        "seconds": round(one.seconds, 3),
        "by": one.by,
        "uses": list(one.uses),
        "cached": one.cached,
    }


def exit_code(report: Report) -> int:
    """Returns 0 if everything is proved, 1 if something is false or not inductive, and 3 if it is undecided."""
    verdicts = {prop["verdict"] for prop in report["properties"]}
    if verdicts & {"false", "not inductive"}:
        return exits.FAILED
    return exits.OK if verdicts <= {"proved"} and report["verdict"] in ("proved", "inductive") else exits.BUDGET


# ------------------------------------------------------------------------------------------------------ text

STYLES = {
    "proved": "green",
    "undecided": "yellow",
    "depends": "yellow",
    "unconfirmed": "yellow",
    "unsupported": "yellow",
    "not tried": "yellow",
}


def write(out: Printer, report: Report) -> None:
    """Writes the text of a proof."""
    if report["verdict"] == "error":
        diagnostics.show(out, map(diagnostics.from_json, report["shown"]))
        return
    head = Line.assemble((plain(report["protocol"]), "bold"), f", {plain(report['setting'])}")
    if report["flaws"]:
        head = Line.assemble(head, (", with flaw " + ", ".join(report["flaws"]), "bold yellow"))
    out.print(head)
    out.print(_numbers(report))
    width = max((len(f"{p['kind']} {p['name']}") for p in report["properties"]), default=0)
    for prop in report["properties"]:
        out.print(_line(prop, min(60, width)))
    for prop in report["properties"]:
        _write_property(out, prop)
    _write_rest(out, report)
    out.print(_conclusion(report))


tell = write  # the name in earlier releases


def _numbers(report: Report) -> str:
    if any(prop["verdict"] == "not tried" for prop in report["properties"]):
        return f"no proof was tried: {_why_untried(report)}"
    total = plural(len(report["obligations"]), "obligation")
    kept = sum(one["cached"] for one in report["obligations"])
    known = f", {kept} of them cached" if kept else ""
    building = f"{duration(report['build_seconds'])} of it building terms"
    return f"{total}{known} in {duration(report['seconds'])} ({building}); {report['solver']}"


def _why_untried(report: Report) -> str:
    searched = report["searched"]
    if not any(prop["verdict"] == "false" for prop in report["properties"]):
        return f"with this flaw there is a counterexample to induction, found in {duration(report['seconds'])}"
    return f"a search of model {searched['model']} ({plural(searched['distinct'], 'state')}) found a violation"


def _line(prop: Report, width: int) -> Line:
    verdict = prop["verdict"]
    word = {"proved": "proved", "false": "FALSE", "not inductive": "NOT INDUCTIVE"}.get(verdict, verdict.upper())
    word = "FALSE" if prop["kind"] == "law" and verdict == "not inductive" else word
    label, detail = f"{plain(prop['kind'] + ' ' + prop['name']):<{width}}  ", ""
    if verdict == "depends":
        detail = f" (its proof depends on {', '.join(prop['needs'])})"
    elif verdict == "undecided":
        detail = f" ({prop['proved']} of {prop['total']} obligations proved)"
    return Line.assemble("  ", label, (word, f"bold {STYLES.get(verdict, 'red')}"), detail)


def _write_property(out: Printer, prop: Report) -> None:
    if prop["verdict"] == "false" and prop["trace"]:
        out.print()
        out.print(Line(f"{plain(prop['name'])} is false in a reachable state", "bold red"))
        out.print(Line(prop["trace"]["text"].rstrip("\n")))
        if prop["breaks"]:
            out.print(Line("  " + plain(break_line(prop["breaks"]))))
    elif prop["verdict"] == "not inductive":
        out.print()
        where = f" ({prop['sizes']})" if prop["sizes"] else ""
        what = "Counterexample to" if prop["kind"] == "law" else "Counterexample to induction for"
        heading = f"{what} {plain(prop['conjunct'] or prop['name'])}"
        if prop["kind"] == "defined" and not prop["trace"]["steps"]:
            heading = "The initial state cannot be evaluated"
        out.print(Line(heading + where, "bold"))
        if text := prop["trace"]["text"].strip("\n"):
            out.print(Line(text))
        if prop.get("error"):
            diagnostics.show(out, [diagnostics.from_json(prop["error"])])
        if prop["kind"] != "law" and prop["trace"]["steps"]:
            out.print(Line("  " + REACHED[prop["reachable"]]))
        elif prop["kind"] == "defined":
            out.print(Line("  Correct the initial value, or exclude these constants with an `assume`."))
    elif prop["verdict"] == "undecided":
        for name in prop["open"]:
            out.print(Line(f"  undecided: {plain(name)}", "yellow"))
        if prop["spurious"]:
            out.print("  the solver has a counterexample, but no small instance has one: it may be spurious")
    elif prop["problem"]:
        out.print()
        diagnostics.show(out, [diagnostics.from_json(prop["problem"])])


REACHED = {
    "yes": "The first state can be reached: this is a bug in the protocol (or in the property).",
    "no": "The first state cannot be reached in this instance: a lemma that excludes it would help.",
    "unknown": "Whether the first state can be reached is not known: the search did not finish.",
    "": "",
}


def _write_rest(out: Printer, report: Report) -> None:
    if report.get("why_open"):
        explaining.write_open(out, report["why_open"])
    needed.write(out, report)
    for axiom in report["axioms"]:
        out.print(Line(f"  assumed: {plain(axiom)}"))
    if report["exit_code"] == exits.OK:
        if report.get("satisfiable"):
            out.print(Line(f"  assumptions and initial state are satisfiable: {plain(report['satisfiable'])}"))
        for what in report["not_covered"]:
            out.print(Line(f"  not covered: {plain(what)}"))
    exporting.write(out, report)
    if report["out_of_time"]:
        out.print(Line("  the time limit (--max-seconds) was reached", "yellow"))


VACUOUS = (
    "every obligation is proved, but it is not known whether the assumptions and the initial condition can be "
    "satisfied; add a model that satisfies them"
)


def _conclusion(report: Report) -> Line:
    cached = " (cached)" if report["cached"] else ""
    names = {v: [p["name"] for p in report["properties"] if p["verdict"] == v] for v in ("false", "not inductive")}
    if names["false"]:
        return Line(f"refuted: {', '.join(map(plain, names['false']))}{cached}", "bold red")
    if names["not inductive"]:
        return Line(f"not inductive: {', '.join(map(plain, names['not inductive']))}{cached}", "bold red")
    if report["exit_code"] != exits.OK:
        open_ = [p["name"] for p in report["properties"] if p["verdict"] != "proved"]
        return Line(f"undecided: {', '.join(map(plain, open_)) or VACUOUS}{cached}", "bold yellow")
    if not report["properties"]:
        return Line("nothing to prove: there is no invariant, lemma or step property", "bold yellow")
    if all(prop["kind"] == "defined" for prop in report["properties"]):
        return Line("only well-definedness of expressions was proved: there is no invariant, lemma or step property")
    if report["verdict"] == "proved":
        laws = all(prop["kind"] == "law" for prop in report["properties"])
        what = "every law" if laws else "every invariant, lemma and step property"
        return Line(f"PROVED for {plain(report['setting'])}: {what}{cached}", "bold green")
    return Line(f"INDUCTIVE at {plain(report['setting'])}: every invariant and lemma{cached}", "bold green")
