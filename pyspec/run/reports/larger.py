"""Joins the outcome of `check --larger` to the report on a model, and words it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from pyspec.base.scope import SkippedClaim, VerdictScope
from pyspec.base.words import duration, plural

if TYPE_CHECKING:
    from pyspec.run.reports.schema import DiagnosticReport, LargerFindingReport, LargerReport, Report

LARGER_MODELS = "larger models"


def of_no_hunt(seed: int, reason: str, *, excused: bool = True) -> LargerReport:
    """The report on a hunt that did not take place."""
    return {
        "seed": seed,
        "seconds": 0.0,
        "cached": False,
        "sampled": [],
        "found": None,
        "notes": [],
        "warnings": [],
        "interrupted": False,
        **VerdictScope(skipped=(SkippedClaim(LARGER_MODELS, reason, excused),)).to_json(),
    }


def join_larger(report: Report, larger: LargerReport) -> Report:
    """The report with a hunt. Its counts stay those of the model, and a violation takes the place of its verdict."""
    notes = [*report.get("notes", ()), *larger["notes"]]
    if larger["sampled"]:
        models = plural(len(larger["sampled"]), "larger model")
        notes.append(f"hunted in {models} for {duration(larger['seconds'])}, with seed {larger['seed']}")
    warned = set(map(_place, report["warnings"]))
    joined: Report = {
        **report,
        "larger": larger,
        "notes": notes,
        "warnings": [*report["warnings"], *(one for one in larger["warnings"] if _place(one) not in warned)],
        "cached": report["cached"] and (larger["cached"] or not larger["seconds"]),
        "checked": [*report["checked"], *larger["checked"]],
        "skipped": [*report["skipped"], *larger["skipped"]],
    }
    if larger["found"]:
        return _with_finding(joined, larger["found"])
    return {**joined, "stopped_by": "interrupt", "verdict": "incomplete"} if larger["interrupted"] else joined


def _place(warning: DiagnosticReport) -> object:
    return warning["code"], warning["file"], warning["line"]


def _with_finding(report: Report, found: LargerFindingReport) -> Report:
    violated = found["property"]
    if violated is None:
        errors = [found["error"]] if found["error"] else []
        return {**report, "verdict": "violated", "errors": errors, "error_trace": found["error_trace"]}
    name = violated["name"]
    properties = {(prop["kind"], prop["name"]): prop for prop in report["properties"]}
    properties[violated["kind"], name] = violated
    return {
        **report,
        "verdict": "violated",
        "errors": [],  # that a flaw changes nothing is true only of the small model
        "properties": list(properties.values()),
        "told": [name, *(other for other in report["told"] if other != name)],
        # What this model expects, or leaves out, does not excuse a violation in another.
        "expectations": [line for line in report["expectations"] if line["what"] != f"violated {name}"],
        "skipped": [omission for omission in report["skipped"] if omission["claim"] != name],
    }


def get_finding(report: Report) -> LargerFindingReport | None:
    """The violation that a hunt in larger models has found, if any."""
    return report["larger"]["found"] if "larger" in report else None


def explain_finding(found: LargerFindingReport) -> list[str]:
    """The lines that say in which model a violation was found, and what to do about that."""
    from pyspec.model.instances.instance import NO_MODEL

    needs = found["needs"]
    settings = ", ".join(needs.values())
    has_model = found["model"] != NO_MODEL
    place = f"a larger model than {found['model']}" if has_model else "a larger model"
    if not needs:
        lines = [f"Found by a hunt in model {found['model']}."]
    elif found["lowered"]:
        lines = [f"Found in {place}, and only with: {settings}"]
    else:
        lines = [f"Found in {place}, perhaps larger than needed: {settings}"]
    options = " --flaw ".join([f"-m {found['name']}", *found["flaws"]])
    lines += [f"  to repeat it, add this line and check with {options}:", f"    {found['line']}"]
    if needs:
        choices = " or ".join(f"`keep {name}`" for name in needs)
        model = f"model {found['model']}" if has_model else "a model"
        lines.append(f"  if the protocol is not meant for that, add {choices} to {model}")
    return lines
