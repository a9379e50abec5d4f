"""The text of what a result checked, assumed and skipped."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from pyspec.base.scope import VerdictScope
from pyspec.run.reports.text import Line, Printer, count, plain

MAX_NAMED = 3  # claims with the same evidence are counted beyond this, so that a clean pass stays short


def write_scope(out: Printer, scope: VerdictScope) -> None:
    """Writes a line for each kind of evidence, each assumption, and each reason for which claims were skipped."""
    checked: dict[tuple[str, str], list[str]] = defaultdict(list)
    for claim in scope.checked:
        checked[claim.evidence, claim.extent].append(claim.claim)
    for (evidence, extent), claims in checked.items():
        out.print(Line(plain(f"  checked: {_name_or_count(claims)} ({evidence}: {extent})")))
    for assumption in scope.assumed:
        out.print(Line(plain(f"  assumed: {assumption}")))
    skipped: dict[tuple[str, bool], list[str]] = defaultdict(list)
    for omission in scope.skipped:
        skipped[omission.reason, omission.excused].append(omission.claim)
    for (reason, excused), claims in skipped.items():
        if excused:
            out.print(Line(plain(f"  skipped: {', '.join(claims)} ({reason})"), "yellow"))
        else:
            out.print(Line(plain(f"  SKIPPED: {', '.join(claims)} ({reason})"), "bold yellow"))


def _name_or_count(claims: Sequence[str]) -> str:
    return ", ".join(claims) if len(claims) <= MAX_NAMED else f"{count(len(claims))} claims"
