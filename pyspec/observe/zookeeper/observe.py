"""Compares ZooKeeper servers by their data folders, their text logs, or both."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from pyspec.observe.comparison import Comparison, Omission
from pyspec.observe.progress import Progress
from pyspec.observe.sources import unfit
from pyspec.observe.zookeeper import diverged, dropped, folders, layout, textlog, trees, window
from pyspec.observe.zookeeper.elections import Elections
from pyspec.observe.zookeeper.events import PACKET, RACE, observe
from pyspec.observe.zookeeper.evidence import Evidence
from pyspec.observe.zookeeper.folders import Disk
from pyspec.observe.zookeeper.journal import Journal
from pyspec.observe.zookeeper.textlog import LINE, MYID
from pyspec.observe.zookeeper.zxids import Span, epoch_of, overlaid, size_within

__all__ = ["LINE", "MYID", "PACKET", "RACE", "SOURCES", "SPEC", "compare", "observe"]

SPEC = "zab"
SOURCES = "the dataDir and dataLogDir of each server, or its text logs, or both"


class _Count(NamedTuple):
    unit: str
    checked: int
    total: int
    omitted: list[Omission]


def compare(sources: Sequence[Path], progress: Progress) -> list[Comparison]:
    """Compares all that the servers' files show. Raises SpecError."""
    try:
        return [_compare(sources, progress)]
    except OSError as wrong:
        raise unfit(f"cannot read this file: {wrong.strerror}", Path(wrong.filename or sources[0])) from None


def _compare(sources: Sequence[Path], progress: Progress) -> Comparison:
    disks, elections, notes = _read(sources, progress)
    evidence = Evidence()
    if disks:
        folders.gather(disks, evidence, progress)
    elections.gather(evidence)
    snapshots = trees.Trees(disks, evidence, progress)
    folders.gather_quorums(disks, snapshots.configs, evidence)
    divergences = diverged.findings(disks, progress)
    findings = [*divergences.values(), *elections.violations()]
    # From the first epoch with two histories on, a zxid does not tell which of them is meant.
    reused = [one.facts["epoch"] for one in findings if one.kind == "epoch_reused"]
    ambiguous = min([*divergences, *reused], default=1 << 32)
    tails = list(dropped.tails(evidence))
    findings[:0] = [tail.finding for tail in tails if tail.finding and epoch_of(tail.first) < ambiguous]
    notes += [tail.note for tail in tails if tail.note and epoch_of(tail.first) < ambiguous]
    findings += snapshots.findings() if not divergences else []
    if all(one.verdict == "unknown" for one in findings):
        findings += [*folders.gaps(disks, evidence), *folders.reversals(disks, evidence), *elections.suspicions(disks)]
    count = _counted(disks, elections, evidence, tails)
    if disks:
        notes.append(f"last zxids: {', '.join(map(str, disks))}")
    else:
        notes.append("text logs do not have the contents of transactions: name the data folders to compare those")
    return Comparison(
        unit=count.unit,
        checked=count.checked,
        total=count.total,
        servers=list(dict.fromkeys([*(disk.name for disk in disks), *map(elections.name, elections.journals)])),
        omitted=[*count.omitted, *(part for disk in disks for part in disk.damage), *snapshots.omitted],
        findings=findings,
        notes=[*notes, *snapshots.notes],
        window=partial(window.around, elections, evidence, findings),
    )


def _read(sources: Sequence[Path], progress: Progress) -> tuple[list[Disk], Elections, list[str]]:
    found = layout.find(sources)
    logs, notes = textlog.logs(found.named, found.found)
    notes += [f"{path} has no data" for path in found.empty]
    without = [name for name, folder in found.folders.items() if not folder.logs]
    notes += [f"server {name} has no transaction log: if it has a dataLogDir, name that too" for name in without]
    if not logs and not found.folders:
        raise unfit("this is not the log of a ZooKeeper server, nor its data", sources[0], notes[0] if notes else None)
    files = [start.path for log in logs for start in log.starts]
    for folder in found.folders.values():
        files += [*folder.logs.values(), *(path for _, path in sorted(folder.snapshots.items())[-1:])]
    progress.expect(sum(path.stat().st_size for path in files))
    ids = Counter(folder.myid for folder in found.folders.values())
    names = {
        myid: name for name, folder in found.folders.items() if (myid := folder.myid) is not None and ids[myid] == 1
    }
    journals = [Journal(names.get(log.myid, str(log.myid)), log, progress) for log in logs]
    if not found.folders and any(one.follows for one in journals) and not any(one.leads for one in journals):
        message = "a log is missing: these servers follow a leader, and none of these logs is the leader's"
        raise unfit(message, sources[0], "name the logs of all servers, with their rotated files")
    disks = [Disk(name, folder, progress) for name, folder in found.folders.items()]
    return disks, Elections(journals, names, progress), notes


def _counted(disks: Sequence[Disk], elections: Elections, evidence: Evidence, tails: Sequence[dropped.Tail]) -> _Count:
    """Counts in the finest unit that two servers have: logged transactions, traced ones, or epochs."""
    stored = _transactions({disk.name: disk.spans for disk in disks}, tails)
    traced = _transactions({one.name: one.packets.spans for one in elections.journals.values()}, tails)
    if stored.checked or not elections.journals:
        return stored
    if traced.checked:
        return traced
    led = {one.epoch for one in elections.established if one.base is not None}
    others = len((set(evidence.held) | {one.epoch for one in elections.established}) - led - {0})
    omitted = [Omission(others, "whose election is in no leader's log")] * (others > 0)
    return _Count("epochs", len(led), len(led) + others, omitted)


def _transactions(spans: Mapping[str, Sequence[Span]], tails: Sequence[dropped.Tail]) -> _Count:
    ranges = list(overlaid(spans.values()))
    checked = sum(last - first + 1 for (first, last), holders in ranges if holders > 1)
    single = [span for span, holders in ranges if holders == 1]
    ends = sorted((max(last for _, last in own), name) for name, own in spans.items() if own)
    shared_end = ends[-2][0] if len(ends) > 1 else 0
    alone = size_within(single, 0, 2**64)
    gone = sum(size_within(single, tail.first, min(tail.last, shared_end)) for tail in tails)
    latest = size_within(single, shared_end + 1, 2**64)
    omitted = [
        Omission(gone, "that one server has and a later epoch dropped"),
        Omission(latest, f"at the end, which only server {ends[-1][1] if ends else ''} has"),
        Omission(
            alone - gone - latest, "that only one server's logs have, as after a purge or a snapshot from the leader"
        ),
    ]
    return _Count("transactions", checked, checked + alone, [part for part in omitted if part.count])
