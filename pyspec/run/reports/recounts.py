"""Says why the counts that 0.5.0 pinned for some processes differ from today's.

A pinned count does not name its release, so the advice holds only if it is that old.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from pyspec.base.diagnostics import SpecError

if TYPE_CHECKING:
    from pyspec.lang.core import Spec
    from pyspec.run.reports.schema import EngineReport, ExpectationReport


def explain_recount(spec: Spec, variants: Sequence[tuple[str, tuple[str, ...]]]) -> str | None:
    """Which processes had other steps in 0.5.0, in some of these models with these flaws; None if none had."""
    names = dict.fromkeys(_list_recut(spec, variants)) if spec.processes else {}
    if not names:
        return None
    processes = f"process{'es' * (len(names) > 1)} {', '.join(names)}"
    return f"0.6.0 corrected the count of the {processes}, to which fairness or an edit had added steps"


def _list_recut(spec: Spec, variants: Sequence[tuple[str, tuple[str, ...]]]) -> Iterator[str]:
    from pyspec.check.earlier_runs import list_recut_processes, make_earlier_instance
    from pyspec.model.instances.instance import instantiate

    for model, flaws in variants:
        with suppress(SpecError):  # a model may lack sizes that an option or a flaw gave
            instance = instantiate(spec, model, flaws=flaws)
            if (earlier := make_earlier_instance(instance)) is not None:
                yield from list_recut_processes(earlier, instance)


def explain_unmet_counts(report: EngineReport, spec: Spec) -> EngineReport:
    """The report with a `hint` for each count that is not met, if 0.5.0 counted its processes otherwise."""

    def is_unmet_count(line: ExpectationReport) -> bool:
        return not line["met"] and isinstance(line["found"], int)

    if report["stopped_by"] or not any(map(is_unmet_count, report["expectations"])):
        return report
    reason = explain_recount(spec, [(report["model"], ())])
    if reason is None:
        return report
    lines = [line.copy() for line in report["expectations"]]
    for line in filter(is_unmet_count, lines):
        unit = line["what"].split()[0]  # "symmetric states" is written `symmetric`
        line["hint"] = f"{reason}; if this line is older, write `expect {line['found']} {unit}`"
    return {**report, "expectations": lines}
