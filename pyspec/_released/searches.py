"""Earlier ways to run the search for a request."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import TypeVar

from pyspec.base.diagnostics import SpecError
from pyspec.base.origin import ForeignPath
from pyspec.check.options import Progress
from pyspec.lang import core
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult
from pyspec.native.search.engine import Compiled
from pyspec.run.reports.progress import ProgressLine
from pyspec.run.reports.schema import FlawGroup, ModelReport
from pyspec.run.search.files import _check_with_flaws
from pyspec.run.search.request import Request
from pyspec.run.search.runner import choose_engines, execute
from pyspec.run.search.tla import imported
from pyspec.run.search.together import Together


def checkpoint_folder(request: Request) -> str | None:
    """`request.folder`."""
    return request.folder


def execute_on(
    request: Request,
    instance: Instance,
    progress: ProgressLine | None,
    together: Together | None = None,
    done: CheckResult | None = None,
    expects: Sequence[core.Expect] = (),
) -> CheckResult:
    """`execute`, and then the search beyond a violation."""
    from pyspec.check.plan.beyond import list_expected, search_beyond
    from pyspec.check.plan.ledger import SearchLedger

    ledger = SearchLedger(instance, request, choose_engines(request).search)
    ledger.make_main(ledger.charge(done or execute(request, instance, progress, together)))
    search_beyond(ledger, list_expected(expects))
    return ledger.result


def execute_native(
    request: Request, instance: Instance, progress: Progress | None, shared: tuple[Compiled, int] | None = None
) -> CheckResult:
    """One round of the native engine."""
    from pyspec.native.search.engine import check

    return check(instance, request, progress=progress, fallback=False, shared=shared)


def execute_python(request: Request, instance: Instance, progress: Progress | None) -> CheckResult:
    """`execute` with the Python engine."""
    return execute(replace(request, engine="python"), instance, progress)


def check_flaws_first(path: str, base: Request, budgets: dict[str, float]) -> list[FlawGroup | ModelReport]:
    """The report on the flaws of one file, then the reports of its models."""
    reports, group = _check_with_flaws(path, base, budgets)
    return [group, *reports]


T = TypeVar("T")


def until_it_fits(path: str, work: Callable[[], T]) -> T:
    """The form that `driver.explore` had in 0.3.0, for work that loads a TLA+ model and raises SpecError."""
    while True:
        try:
            return work()
        except SpecError as wrong:
            overflow = wrong.diagnostics[0].code.startswith("E06")
            if not (overflow and isinstance(path, ForeignPath) and imported(path).widen(wrong.diagnostics[0])):
                raise
