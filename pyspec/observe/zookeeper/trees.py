"""Compares the trees in the servers' newest snapshots.

Snapshots are fuzzy and are taken at different times, so only differences that no later transaction explains count.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from pyspec.observe.comparison import Finding, Omission
from pyspec.observe.progress import Progress
from pyspec.observe.sources import utc
from pyspec.observe.zookeeper import txnlog
from pyspec.observe.zookeeper.evidence import KEPT, Start, counted
from pyspec.observe.zookeeper.folders import Disk
from pyspec.observe.zookeeper.snapshot import Damaged, Tree, Znode
from pyspec.observe.zookeeper.txnlog import show_path
from pyspec.observe.zookeeper.zxids import counter_of, epoch_of, merged, show, size_within

SHOWN = 8  #: znodes that a finding lists


@dataclass(frozen=True)
class _Snapshot:
    disk: Disk
    zxid: int
    path: Path
    tree: Tree


@dataclass(frozen=True)
class Difference:
    """A znode that the snapshot of `holder` has, and that of `other` lacks or has in another state."""

    holder: str
    other: str
    zxid: int  #: the transaction that `other` does not show
    path: bytes
    milliseconds: int
    how: str
    is_certain: bool


@dataclass
class Trees:
    """The result of comparing each server's snapshot with the newest of all."""

    differences: list[Difference] = field(default_factory=list)
    files: dict[str, Path] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    omitted: list[Omission] = field(default_factory=list)

    def findings(self, starts: Sequence[Start]) -> Iterator[Finding]:
        """Yields a finding for each pair of servers. Transactions that an epoch dropped are reported elsewhere."""
        pairs: dict[tuple[str, str], list[Difference]] = {}
        for one in sorted(self.differences, key=lambda one: one.zxid):
            if not any(start.epoch > epoch_of(one.zxid) and start.base < one.zxid for start in starts):
                pairs.setdefault((one.holder, one.other), []).append(one)
        for (holder, other), found in pairs.items():
            lines = [f"{show_path(d.path)} ({show(d.zxid)}, {utc(d.milliseconds / 1000)}) {d.how}" for d in found[:SHOWN]]
            summary = f"the tree of server {other} differs from that of server {holder} in {counted(len(found), 'znode')}"
            details = [*lines[1:], f"snapshots: {self.files[holder]} and {self.files[other]}"]
            is_certain = any(one.is_certain for one in found)
            if not is_certain:
                details.append(f"proposals that server {holder} had when it was elected would also explain it")
            facts = {"count": len(found), "paths": [show_path(one.path) for one in found[:KEPT]]}
            yield Finding("rejected" if is_certain else "unknown", "tree", f"{summary}: {lines[0]}", details, facts=facts)


def compare(disks: Sequence[Disk], progress: Progress) -> Trees:
    """Compares the snapshots, two at a time, and sets the configuration of each disk."""
    result = Trees()
    newest: _Snapshot | None = None
    for disk in sorted(disks, key=lambda disk: -max(disk.folder.snapshots, default=0)):
        if (one := _load(disk, result, progress)) is None:
            continue
        disk.config, result.files[disk.name] = one.tree.config, one.path
        if newest is None:
            newest = one
            continue
        result.differences += _differences(one, newest, disks, progress)
        result.differences += _differences(newest, one, disks, progress)
    if newest is not None and len(result.files) > 1:
        znodes = counted(len(newest.tree.packed), "znode")
        result.notes.append(f"{len(result.files)} snapshots were compared; the newest, {show(newest.zxid)}, has {znodes}")
    return result


def _load(disk: Disk, result: Trees, progress: Progress) -> _Snapshot | None:
    """Reads the snapshot from which the server would start."""
    for zxid, path in sorted(disk.folder.snapshots.items(), reverse=True):
        try:
            return _Snapshot(disk, zxid, path, Tree(path, progress))
        except Damaged as wrong:
            result.notes.append(f"{path} was skipped, as ZooKeeper would skip it: {wrong}")
    if disk.folder.snapshots:
        result.omitted.append(Omission(None, f"the tree of server {disk.name}, which has no valid snapshot", True))
    else:
        result.notes.append(f"server {disk.name} has no snapshot: name its dataDir as well as its dataLogDir")
    return None


def _differences(one: _Snapshot, other: _Snapshot, disks: Sequence[Disk], progress: Progress) -> Iterator[Difference]:
    """Yields what `one` has from before `other` was begun, and `other` does not."""
    # The snapshot of a server that was elected and found no quorum may have proposals of its last epoch.
    is_committed = one.disk.last > one.zxid or not counter_of(one.zxid)

    def difference(path: bytes, zxid: int, milliseconds: int, how: str) -> Difference:
        is_certain = is_committed or epoch_of(zxid) < epoch_of(one.zxid) or epoch_of(other.zxid) == epoch_of(zxid)
        return Difference(one.disk.name, other.disk.name, zxid, path, milliseconds, how, is_certain)

    absent: dict[bytes, Znode] = {}
    for path, packed in one.tree.packed.items():
        if other.tree.packed.get(path) == packed or (ours := one.tree.get(path)) is None:
            continue
        if (theirs := other.tree.get(path)) is None:
            if ours.czxid <= other.zxid and not ours.owner:
                absent[path] = ours
        elif theirs.mzxid < ours.mzxid <= other.zxid:
            yield difference(path, ours.mzxid, ours.mtime, f"is older there, of {show(theirs.mzxid)}")
        elif theirs.mzxid == ours.mzxid and one.disk.name < other.disk.name and _conflict(ours, theirs):
            yield difference(path, ours.mzxid, ours.mtime, "has other contents there")
    for path in _never_deleted(absent, one, other, disks, progress):
        yield difference(path, absent[path].czxid, absent[path].ctime, "is missing there")


def _conflict(one: Znode, other: Znode) -> bool:
    """Whether two znodes that the same transaction wrote last are different."""
    if (one.mtime, one.version, one.size, one.data) != (other.mtime, other.version, other.size, other.data):
        return True
    is_same_acl_change = one.czxid == other.czxid and one.aversion == other.aversion
    return is_same_acl_change and 0 not in (one.acl, other.acl) and one.acl != other.acl


def _never_deleted(
    absent: Mapping[bytes, Znode], one: _Snapshot, other: _Snapshot, disks: Sequence[Disk], progress: Progress
) -> list[bytes]:
    """Returns the paths that were surely not deleted between the start of `one` and the end of `other`."""
    spans = merged(span for disk in disks for span in disk.spans)
    paths, end = set(absent), max(other.tree.newest, other.zxid)
    if not paths or not _is_logged(spans, other.zxid, end):
        return []
    # The end of an earlier epoch may have been dropped, with a deletion in it.
    unread = one.zxid + 1 if epoch_of(other.zxid) >= epoch_of(one.zxid) else epoch_of(other.zxid) << 32
    for block in sorted(block for disk in disks for block in disk.blocks):
        progress.advance(0)
        for transaction in txnlog.transactions([block], unread):
            for operation, path in transaction.changes():
                if operation.startswith("delete") and path in absent and absent[path].czxid <= transaction.zxid:
                    paths.discard(path)
        unread = max(unread, block.last + 1)
    if _is_logged(spans, one.zxid, other.zxid):
        return sorted(paths)
    return sorted(path for path in paths if _children_changed(other.tree, path) <= one.zxid)


def _is_logged(spans: Sequence[tuple[int, int]], after: int, last: int) -> bool:
    """Whether the logs have every transaction in a range. The end of an epoch is not known from zxids alone."""
    return last <= after or size_within(spans, after + 1, last) == last - after


def _children_changed(tree: Tree, path: bytes) -> int:
    """The last zxid that created or deleted a child of the nearest ancestor that the tree has."""
    while path:
        path = path.rpartition(b"/")[0]
        if (ancestor := tree.get(path)) is not None:
            return max(ancestor.pzxid, ancestor.czxid)
    return 2**64
