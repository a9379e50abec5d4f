"""The way out for a TLA+ model whose typed translation cannot give its verdict: the general representation.

The translation is tried first, since its search is far faster. A violation that it finds stands. The general
representation takes over if the translation is refused, cannot hold a value, leaves a property out, or may have passed
over a place where TLC stops with an error.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from pyspec.base.diagnostics import SpecError, error
from pyspec.base.origin import ForeignPath
from pyspec.run.reports.diagnostics import to_json
from pyspec.run.reports.outcomes import NOT_TRANSLATED
from pyspec.run.reports.report import of_result
from pyspec.run.reports.schema import ContextFields, DiagnosticReport, Report
from pyspec.run.search import tla
from pyspec.run.search.request import Request

if TYPE_CHECKING:
    from pyspec.check.options import Progress
    from pyspec.check.testgen.generating import GeneratedTests, GenerationOptions
    from pyspec.model.instances.instance import Instance
    from pyspec.model.traces.result import CheckResult
    from pyspec.tla.general.checking import Checked

MISMATCH = "W0720"
#: A search of so many states shows whether the general representation can check what the translation left out.
TRIAL_STATES = 200
WITHOUT_TYPES = "checked without types"
#: A step: the number of its source (None before an initial state), its label, the number of its target, and with the
#: first step to a target the text of its variables.
Edge = tuple[int | None, str, int, dict[str, str] | None]


def write_note(problem: DiagnosticReport) -> str:
    """Says why a model is checked in the general representation."""
    place = (
        f" ({Path(problem['file']).name}:{problem['line']})" if problem["file"] and (problem["line"] or 0) > 1 else ""
    )
    return f"{WITHOUT_TYPES}, which is slower: {problem['message'].removeprefix('cannot translate this: ')}{place}"


def explain_refusal(refusal: SpecError) -> str:
    """The note for a model whose translation raised an error. Raises that, unless a limit of ours caused it."""
    from pyspec.tla.loading import is_limit

    problem = refusal.diagnostics[0]
    if not is_limit(problem):
        raise refusal
    return write_note(to_json(problem))


def _list_warnings(report: Report, code: str) -> list[DiagnosticReport]:
    return [warning for warning in report["warnings"] if warning["code"] == code]


def _require_plain(model: str | None, flaws: tuple[str, ...], path: str) -> None:
    if model not in (None, "ci"):
        raise error("E0709", f"{Path(path).stem} has no model {model}", hint="its only model is ci")
    if flaws:
        raise error("E0710", f"{Path(path).stem} has no flaw {flaws[0]}")


def _to_report(checked: Checked, path: str, each: bool) -> Report:
    from pyspec.model.instances.instance import describe_constants

    instance, result, scope = checked
    context: ContextFields = {"constants": describe_constants(instance), "notes": list(result.notes), "each": each}
    return {**of_result(result, path), **context, **scope.to_json()}


def _search(request: Request, note: str) -> Report:
    from pyspec.tla.general.checking import check
    from pyspec.tla.loading import read_config

    _require_plain(request.model, request.flaws, request.path)
    files = tla.model(tla.with_constants(request.path, request.consts))
    checked = check(files, read_config(files), request, [note], request.without)
    report = _to_report(checked, request.path, each=request.keep_going or bool(request.only))
    return {**report, "known_mistakes": [], "asked": list(request.only or ()), "files": list(files.files())}


def search_either_way(request: Request, typed: Callable[[], Report], progress: Progress | None) -> Report:
    """The report of `typed`, which searches the translation, or else that of a search without types."""
    if not isinstance(request.path, ForeignPath):
        return typed()
    request = replace(request, progress=progress)
    needs_native = bool(request.engine == "native" or request.checkpoint or request.resume or request.ranks)
    needs_native = needs_native or request.guided
    try:
        report = typed()
    except SpecError as refusal:
        note = explain_refusal(refusal)
        if needs_native:
            hint = "it may be checked without types, but not with --engine native, --checkpoint, --resume or --mpi"
            if request.guided:
                hint = "--guided needs types; `pyspec simulate`, or `check` without it, may do without them"
            raise SpecError([replace(refusal.diagnostics[0], hint=hint)]) from None
        return _search(request, note)
    if report["verdict"] == "violated" or report["stopped_by"]:
        return report
    omitted = _list_warnings(report, NOT_TRANSLATED)
    if omitted and not needs_native and _checks_more(request, len(omitted)):
        return _search(request, write_note(omitted[0]))
    doubt = tla.imported(request.path).find_doubt() if report["verdict"] == "holds" else None
    if doubt is None:
        return report
    note = write_note(to_json(doubt))
    second = _search(replace(request, checkpoint=None, resume=None), note)
    if second["verdict"] != "holds":
        return second
    warnings = [warning for warning in report["warnings"] if warning["code"] != MISMATCH]
    return {**report, "warnings": warnings, "notes": [*report["notes"], f"also {note}; that never happens"]}


def _checks_more(request: Request, omitted: int) -> bool:
    try:
        trial = _search(replace(request, max_states=TRIAL_STATES, progress=None), "")
    except SpecError:
        return False
    return len(_list_warnings(trial, NOT_TRANSLATED)) < omitted


def is_without_types(report: Report) -> bool:
    """Whether the states of a report were counted in the general representation."""
    return any(note.startswith(WITHOUT_TYPES) for note in report["notes"])


def list_steps_generally(path: str, report: Report) -> Iterator[Edge]:
    """The steps among the states of a search without types. Raises SpecError."""
    from pyspec.tla.general.checking import list_steps
    from pyspec.tla.loading import read_config

    files = tla.model(path)
    return list_steps(files, read_config(files), report["distinct"], is_symmetric=bool(report["symmetry"]))


def walk_generally(request: Request, refusal: SpecError, *, runs: int, steps: int, seed: int) -> Report:
    """The report on random walks of a model whose translation raised an error. Raises that if there is no way out."""
    path = request.path
    if not isinstance(path, ForeignPath):
        raise refusal
    from pyspec.tla.general.checking import simulate
    from pyspec.tla.loading import read_config

    files = tla.model(path)
    note = explain_refusal(refusal)
    if request.engine == "native":
        hint = "it may be simulated without types, but not with --engine native"
        raise SpecError([replace(refusal.diagnostics[0], hint=hint)])
    _require_plain(request.model, request.flaws, path)
    checked = simulate(files, read_config(files), [note], request.without, runs, steps, seed)
    return {**_to_report(checked, path, each=True), "seed": seed, "runs": runs}


def generate_generally(
    path: str,
    model: str | None,
    consts: tuple[tuple[str, str], ...],
    flaws: tuple[str, ...],
    options: GenerationOptions,
) -> tuple[Instance, CheckResult, GeneratedTests]:
    """Generates the tests of a module. It is never translated, so that the files do not depend on inferred types."""
    from pyspec.tla.general.checking import generate
    from pyspec.tla.loading import read_config

    _require_plain(model, flaws, path)
    files = tla.model(tla.with_constants(path, consts))
    return generate(files, read_config(files), options)
