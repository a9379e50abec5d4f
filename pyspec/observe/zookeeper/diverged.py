"""Compares the servers' transaction logs by zxid and content."""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from pyspec.base.words import plural
from pyspec.observe.comparison import Finding
from pyspec.observe.progress import Progress
from pyspec.observe.zookeeper import txnlog
from pyspec.observe.zookeeper.evidence import servers
from pyspec.observe.zookeeper.folders import Disk
from pyspec.observe.zookeeper.txnlog import Block, Transaction
from pyspec.observe.zookeeper.zxids import counter_of, epoch_of, show

SHOWN = 4  #: writes of each side in a finding


@dataclass
class _Divergence:
    """The zxids of one epoch that name different transactions. `writes` has the first ones of each group of servers."""

    first: int
    last: int = 0
    count: int = 0
    writes: dict[tuple[str, ...], list[Transaction]] = field(default_factory=dict)
    sides: dict[tuple[str, ...], Transaction] = field(default_factory=dict)  #: the transactions at `first`


def findings(disks: Sequence[Disk], progress: Progress) -> dict[int, Finding]:
    """Returns a finding for each epoch in which a zxid names different transactions."""
    found: dict[int, _Divergence] = {}
    for zxid, sides in _differences(disks, progress):
        one = found.setdefault(epoch_of(zxid), _Divergence(zxid, sides=sides))
        one.last, one.count = zxid, one.count + 1
        for names, transaction in sides.items():
            if len(one.writes.setdefault(names, [])) < SHOWN and transaction.changes():
                one.writes[names].append(transaction)
    # Packages start a standalone server when they are installed, and its sessions are of no consequence.
    return {epoch: _finding(one) for epoch, one in found.items() if epoch or any(one.writes.values())}


def _differences(disks: Sequence[Disk], progress: Progress) -> Iterator[tuple[int, dict[tuple[str, ...], Transaction]]]:
    """Yields each zxid with several contents, and the servers that have each. Equal blocks are not read again."""
    groups: dict[int, list[tuple[str, Block]]] = defaultdict(list)
    for disk in disks:
        for block in disk.blocks:
            groups[block.first // txnlog.BLOCK].append((disk.name, block))
    for _, group in sorted(groups.items()):
        distinct = sorted({(block.first, block.last, block.digest) for _, block in group})
        if all(one[1] < other[0] for one, other in itertools.pairwise(distinct)):
            continue
        progress.advance(0)
        versions: dict[int, dict[int, list[str]]] = defaultdict(lambda: defaultdict(list))
        for name, block in group:
            for one in txnlog.transactions([block]):
                versions[one.zxid][hash(one)].append(name)
        sides: dict[int, dict[tuple[str, ...], Transaction]] = defaultdict(dict)
        if any(len(contents) > 1 for contents in versions.values()):
            for one in txnlog.transactions(block for _, block in group):
                if len(versions[one.zxid]) > 1:
                    sides[one.zxid][tuple(versions[one.zxid][hash(one)])] = one
        yield from ((zxid, both) for zxid, both in sorted(sides.items()) if _differ(list(both.values())))


def _differ(versions: list[Transaction]) -> bool:
    """Whether they differ in more than a leader changes when it sends a transaction again."""
    if len({(one.session, one.cxid, one.milliseconds, one.kind) for one in versions}) > 1:
        return True
    # Applying a multi that failed rewrites the types of its parts.
    if all(one.operation == "multi" and not one.changes() for one in versions):
        return False
    # The digest at the end may be left out.
    longest = max((one.body for one in versions), key=len)
    return not all(longest.startswith(one.body) for one in versions)


def _finding(one: _Divergence) -> Finding:
    shown = {names: (one.writes[names] or [first])[0] for names, first in one.sides.items()}
    sides = ", but ".join(f"{transaction} on {servers(names)}" for names, transaction in shown.items())
    summary = (
        f"the logs have different transactions at {plural(one.count, 'zxid')} ({show(one.first, one.last)}): {sides}"
    )
    details = [f"{servers(names)}: {write}" for names, writes in one.writes.items() for write in writes]
    if counter_of(one.first) > 1:
        details.append("a server that is started standalone continues the ensemble's zxids in this way")
    else:
        details.append("two leaders used this epoch: a quorum had lost its data, or these are two ensembles")
    facts = {"first": show(one.first), "last": show(one.last), "count": one.count, "sides": list(map(list, one.sides))}
    return Finding("rejected", "diverged", summary, details, facts=facts)
