"""Lists what each of two servers has that the other lacks."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from pyspec.observe.binlog import advice, findings, ranges
from pyspec.observe.binlog.causes import Absence, Cause
from pyspec.observe.binlog.content import Difference
from pyspec.observe.binlog.log import Log
from pyspec.observe.binlog.pairs import Pair, Run
from pyspec.observe.comparison import Finding, Side

_BEFORE = (Cause.UNRELATED, Cause.OLDER, Cause.SETUP, Cause.LOCAL)


def add_sides(finding: Finding, matched: Sequence[Pair], absent: Sequence[Absence], logs: Sequence[Log]) -> Finding:
    """Adds both sides to a finding about two servers, and the commands that print their transactions."""
    names = [finding.facts.get("on"), finding.facts.get("not_on", finding.facts.get("differs_on"))]
    pair = next((pair for pair in matched if {side.log.name for side in pair.sides} == set(names)), None)
    if pair is None:
        return finding
    sides = []
    details = list(finding.details)
    for at in (0, 1) if pair.sides[0].log.name == names[0] else (1, 0):
        log, other = pair.sides[at].log, pair.sides[at].other
        lacked = {
            run
            for one in absent
            for run in one.runs
            if one.cause not in _BEFORE and run.log is log and one.other is other
        }
        runs = sorted([*lacked, *_find_different(pair, at)], key=lambda run: run.place)
        is_partial = has_purged_more(log, other) or (log.name == names[0] and not runs)
        holders = [one.name for one in logs if one is log or (one is not other and _holds(one, runs))]
        count = sum(map(len, runs))
        if runs:
            what = f"transaction{'s' * (count > 1)} ({findings.described(runs)})"
            sides.append(Side(holders, count, what, is_partial or bool(log.gaps)))
            details.append(f"to read those of {log.name}: {advice.advise_reading(log, runs[0].place)}")
        else:
            sides.append(Side(holders, int(is_partial), "transaction, in logs that it has purged", is_partial))
    return replace(finding, details=details, sides=sides)


def has_purged_more(log: Log, other: Log) -> bool:
    """Whether the server has purged transactions that the other lacks, of a series that the other has followed."""
    return any(
        part.start > other.span(series).start > 0
        for series, parts in log.purged.items()
        for part in ranges.subtract(parts, [other.span(series)] if log.is_mariadb else other.numbers(series))
    )


def _find_different(pair: Pair, at: int) -> list[Run]:
    runs = [
        run
        for (kind, series), indexes in pair.differing.items()
        if kind not in (Difference.NONE, Difference.FORMAT)
        for run in findings.runs_of(pair.sides[at].log, series, indexes[at])
    ]
    return [run for run in runs if not (run.decode().is_empty and run.decode(-1).is_empty)]


def _holds(log: Log, runs: Sequence[Run]) -> bool:
    """Whether a third server has the same last transaction of each run in its files."""
    return bool(runs) and all(
        (index := log.series.get(run.series)) is not None
        and index.find_digest(run.last_number) == run.index.digests[run.stop - 1]
        for run in runs
    )
