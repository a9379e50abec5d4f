"""The way out for a TLA+ model whose typed translation cannot give its verdict: the general representation.

The translation is tried first, since its reports explain more. A violation that it finds stands. The general
representation takes over if the translation is refused, cannot hold a value, leaves a property out, or may have passed
over a place where TLC stops with an error.

`tlc` shows nothing of the translation, so it begins without types, and translates only a model whose search is long.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Protocol, TypeVar, cast

from pyspec.base.diagnostics import SpecError, error
from pyspec.base.origin import ForeignPath
from pyspec.run.reports.diagnostics import to_json
from pyspec.run.reports.outcomes import NOT_TRANSLATED
from pyspec.run.reports.report import of_result
from pyspec.run.search import tla
from pyspec.run.search.request import Request

if TYPE_CHECKING:
    from pyspec.check.options import Progress
    from pyspec.check.testgen.generating import GeneratedTests, GenerationOptions
    from pyspec.model.instances.instance import Instance
    from pyspec.model.traces.result import CheckResult
    from pyspec.run.reports.schema import ContextFields, DiagnosticReport, EngineReport, Report
    from pyspec.tla.general.checking import Checked
    from pyspec.tla.general.presenting import Outline

T = TypeVar("T")
MISMATCH = "W0720"
#: A search of so many states shows whether the general representation can check what the translation left out.
TRIAL_STATES = 200
#: The codes for what the general representation cannot evaluate or hold.
_LIMITS = ("E0028", "E0031")
WITHOUT_TYPES = "checked without types"
#: A step: the number of its source (None before an initial state), its label, the number of its target, and with the
#: first step to a target the text of its variables.
Edge = tuple[int | None, str, int, dict[str, str] | None]


class TypedSearch(Protocol):
    """Searches the translation of a model."""

    def __call__(self, *, progress: Progress = ...) -> Report: ...


@dataclass(frozen=True)
class TlcRequest(Request):
    """A search for `tlc`. Its report also has what the model prints."""

    def decides(self) -> dict[str, object]:
        return {**super().decides(), "command": "tlc"}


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


def _list_warnings(report: EngineReport, code: str) -> list[DiagnosticReport]:
    return [warning for warning in report["warnings"] if warning["code"] == code]


def require_plain(model: str | None, flaws: tuple[str, ...], path: str) -> None:
    """Raises SpecError if a model or a flaw is asked for that a TLA+ module cannot have."""
    if model not in (None, "ci"):
        raise error("E0709", f"{Path(path).stem} has no model {model}", hint="its only model is ci")
    if flaws:
        raise error("E0710", f"{Path(path).stem} has no flaw {flaws[0]}")


def _to_report(checked: Checked, path: str, each: bool) -> Report:
    from pyspec.model.instances.instance import describe_constants

    instance, result, scope = checked
    context: ContextFields = {"constants": describe_constants(instance), "notes": list(result.notes), "each": each}
    outline = cast("Outline", instance.spec.origin)
    context["printed"] = outline.printed
    context["inputs"] = outline.inputs
    context["error_in_step"] = outline.has_error_in_step
    return {**of_result(result, path), **context, **scope.to_json()}


def check_without_types(request: Request, note: str) -> Checked:
    """Searches a model in the general representation. `note` says why. Raises SpecError."""
    from pyspec.tla.general.checking import check
    from pyspec.tla.loading import read_config

    require_plain(request.model, request.flaws, request.path)
    files = tla.model(tla.with_constants(request.path, request.consts))
    notes = [note] if note else []
    is_tlc = isinstance(request, TlcRequest)
    engine = "python" if request.recheck else request.engine  # there is no audit of a sample without types
    return check(
        files, read_config(files), request, notes, request.without, engine=engine, prints=is_tlc, trusts_view=is_tlc
    )


def walk_without_types(runs: int, steps: int, request: Request, note: str, with_liveness: bool = False) -> Checked:
    """Like `check_without_types`, for random walks."""
    from pyspec.tla.general.checking import simulate
    from pyspec.tla.general.walks import WalkPlan
    from pyspec.tla.loading import read_config

    require_plain(request.model, request.flaws, request.path)
    files = tla.model(request.path)
    notes = [note] if note else []
    prints = isinstance(request, TlcRequest)
    plan = WalkPlan(runs, steps, request.seed, with_liveness=with_liveness)
    return simulate(files, read_config(files), notes, request.without, plan, engine=request.engine, prints=prints)


def report_search(request: Request, note: str) -> Report:
    """The report of `check_without_types`."""
    report = _to_report(check_without_types(request, note), request.path, each=request.keep_going or bool(request.only))
    if request.recheck:
        report["skipped"].append({"claim": "the recheck", "reason": "the interpreter searched", "excused": True})
    files = list(tla.model(request.path).files())
    return {**report, "known_mistakes": [], "asked": list(request.only or ()), "files": files}


def report_walks(runs: int, steps: int, request: Request, note: str, with_liveness: bool = False) -> Report:
    """The report of `walk_without_types`."""
    report = _to_report(walk_without_types(runs, steps, request, note, with_liveness), request.path, each=True)
    return {**report, "seed": request.seed, "runs": runs}


def choose_representation(
    request: Request,
    typed: Callable[[], T],
    general: Callable[[Request, str], T],
    read: Callable[[T], EngineReport],
    *,
    is_sampled: bool = False,
) -> tuple[T, str | None]:
    """The result of `typed` if that can stand, and else that of `general`. `read` gives the report of either.

    If `general` has confirmed the result of `typed`, a note that says so is returned with it.
    """
    if _resumes_without_types(request):
        return general(request, f"{WITHOUT_TYPES}, as the saved search was"), None
    needs_types = bool(request.resume or request.ranks or request.guided)
    try:
        result = typed()
    except SpecError as refusal:
        note = explain_refusal(refusal)
        if needs_types:
            raise SpecError([replace(refusal.diagnostics[0], hint=_write_hint(request))]) from None
        return general(request, note), None
    report = read(result)
    if report["verdict"] == "violated" or report["stopped_by"]:
        return result, None
    omitted = _list_warnings(report, NOT_TRANSLATED)
    if omitted and not needs_types and _checks_more(request, len(omitted)):
        return general(request, write_note(omitted[0])), None
    passing = ("holds", "unknown") if is_sampled else ("holds",)
    doubt = tla.imported(request.path).find_doubt() if report["verdict"] in passing else None
    if doubt is None:
        return result, None
    note = write_note(to_json(doubt))
    second = general(_follow(request, report), note)
    report = read(second)
    if report["verdict"] not in passing or report["stopped_by"]:
        return second, None
    return result, f"also {note}; {'no walk got there' if is_sampled else 'that never happens'}"


def _resumes_without_types(request: Request) -> bool:
    from pyspec.tla.files import UNTYPED_CHECKPOINT

    return bool(request.resume) and Path(str(request.folder), UNTYPED_CHECKPOINT).is_file()


def _follow(request: Request, typed: EngineReport) -> Request:
    """The request for a search without types after one of the translation, which has tested the SYMMETRY."""
    engine = "auto" if request.engine == "native" else request.engine
    return replace(request, checkpoint=None, resume=None, engine=engine, symmetry=bool(typed["symmetry"]))


def _write_hint(request: Request) -> str:
    """For a model without a translation, and options that need one."""
    if request.guided:
        return "--guided needs types; `pyspec simulate`, or `check` without it, may do without them"
    return "it may be checked without types, but not with --mpi, nor from a search that was saved with types"


def _checks_more(request: Request, omitted: int) -> bool:
    try:
        trial = report_search(replace(request, max_states=TRIAL_STATES, progress=None, checkpoint=None), "")
    except SpecError:
        return False
    return len(_list_warnings(trial, NOT_TRANSLATED)) < omitted


def search_either_way(request: Request, typed: TypedSearch, progress: Progress | None) -> Report:
    """The report of `typed`, which searches the translation, or else that of a search without types."""
    if not isinstance(request.path, ForeignPath):
        return typed()
    request = replace(request, progress=progress)
    if not isinstance(request, TlcRequest):
        return _begin_with_types(request, typed)
    from pyspec.run.search.tla_handover import HandOver

    try:
        return _begin_without_types(request) or _add_printed(request, _begin_with_types(request, typed))
    except HandOver as handover:
        report = handover.try_translation(lambda watch: typed(progress=watch), progress)
    return report_search(request, "") if report is None else _begin_with_types(request, lambda: report)


def _begin_with_types(request: Request, typed: Callable[[], Report]) -> Report:
    report, note = choose_representation(request, typed, report_search, lambda same: same)
    if note is None:
        return report
    warnings = [warning for warning in report["warnings"] if warning["code"] != MISMATCH]
    return {**report, "warnings": warnings, "notes": [*report["notes"], note]}


def _begin_without_types(request: Request) -> Report | None:
    """The report without types; None if the translation is needed, which alone tests a SYMMETRY. Raises HandOver."""
    if request.resume:
        return None
    if _has_view_and_liveness(request.path):  # the translation would search without the view
        return try_without_types(request.path, partial(report_search, request, ""))
    from pyspec.run.search.tla_handover import HandoverWatch, has_time_to_translate

    if not has_time_to_translate(request.max_seconds):
        report = try_without_types(request.path, partial(report_search, request, ""))
        return None if report and report["symmetry"] and report["verdict"] == "holds" else report
    if tla.model(request.path).read_config().symmetry:
        return None
    watched = replace(request, progress=HandoverWatch(request.path, request.progress))
    return try_without_types(request.path, partial(report_search, watched, ""))


def _has_view_and_liveness(path: str) -> bool:
    from pyspec.tla.general.checking import has_liveness

    files = tla.model(path)
    try:
        return files.read_config().view is not None and has_liveness(files, "bfs")
    except SpecError:  # the search reports it, unless the translation can do without
        return False


def try_without_types(path: str, make_report: Callable[[], Report]) -> Report | None:
    """A report of the general representation; None if that meets a limit that the translation may not have."""
    from pyspec.run.search.tla_handover import is_translated_whole

    try:
        report = make_report()
    except SpecError as refusal:
        if refusal.diagnostics[0].code in _LIMITS and is_translated_whole(path):
            return None
        raise
    has_gap = report["verdict"] != "violated" and not report["stopped_by"] and _list_warnings(report, NOT_TRANSLATED)
    return None if has_gap and is_translated_whole(path) else report


def _add_printed(request: Request, report: Report) -> Report:
    """The translation prints nothing, so a model that does is searched again."""
    from pyspec.tla.translate.result import PRINTING

    skipped = [omission for omission in report["skipped"] if omission["claim"] not in PRINTING]
    if skipped == report["skipped"] or report["stopped_by"]:
        return report
    try:
        again = report_search(_follow(request, report), "")
    except SpecError:
        return report
    return {**report, "printed": again["printed"], "skipped": report["skipped"] if again["stopped_by"] else skipped}


def walk_either_way(request: Request, typed: Callable[[], Report], runs: int, steps: int) -> Report:
    """Like `search_either_way`, for random walks. They cannot rule a mismatch out, so its warning stays."""
    if not isinstance(request.path, ForeignPath):
        return typed()
    general = partial(report_walks, runs, steps)
    report, note = choose_representation(request, typed, general, lambda same: same, is_sampled=True)
    return report if note is None else {**report, "notes": [*report.get("notes", ()), note]}


def is_without_types(report: Report) -> bool:
    """Whether the states of a report were counted in the general representation."""
    return "inputs" in report


def list_steps_generally(path: str, report: Report) -> Iterator[Edge]:
    """The steps among the states of a search without types. Raises SpecError."""
    from pyspec.tla.general.checking import list_steps
    from pyspec.tla.loading import read_config

    files = tla.model(path)
    return list_steps(files, read_config(files), report["distinct"], is_symmetric=bool(report["symmetry"]))


def walk_generally(request: Request, refusal: SpecError, *, runs: int, steps: int, seed: int) -> Report:
    """The form that `walk_either_way` had in 0.3.0, for a model whose translation raised an error."""

    def refuse() -> Report:
        raise refusal

    return walk_either_way(replace(request, seed=seed), refuse, runs, steps)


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

    require_plain(model, flaws, path)
    files = tla.model(tla.with_constants(path, consts))
    return generate(files, read_config(files), options)
