"""Compares etcd's data folders, and accounts for what was and was not checked."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

from pyspec.observe.comparison import Comparison, Omission
from pyspec.observe.etcd.databases import Databases, compare_databases, database_of
from pyspec.observe.etcd.findings import Findings
from pyspec.observe.etcd.folder import Folder
from pyspec.observe.etcd.logs import Logs
from pyspec.observe.etcd.window import incident_window, last_window
from pyspec.observe.progress import Progress
from pyspec.observe.sources import server_names, unfit


def compare(sources: Sequence[Path], progress: Progress) -> list[Comparison]:
    """Compares the logs and the databases in the data folders. Raises SpecError."""
    folders = [Folder(path, name, progress) for path, name in zip(sources, server_names(sources), strict=True)]
    for folder in folders:
        files = [*folder.segments.files, database_of(folder)]
        progress.expect(sum(file.stat().st_size for file in files if file.is_file()))
    _check_identities([Folder(folder.path, folder.name, Progress()) for folder in folders])
    logs = Logs(folders)
    logs.compare()
    if len(folders) == 1:
        _check_is_alone(folders[0])
        logs.checked, logs.tail = logs.tail, 0
    databases = compare_databases(folders, progress)
    findings = Findings(logs, databases, progress)
    found, incident = findings.all(), findings.incident
    unit, checked, total = "committed entries", logs.checked, max(folder.commit for folder in folders)
    omitted, notes = list(_unshared(logs, total)), list(_notes(folders))
    if databases.checked and not logs.checked:
        unit, checked, total = "revisions of keys", databases.checked, databases.total
        omitted = [Omission(total - checked, "that only one database has")] if checked < total else []
        omitted.append(Omission(None, "the logs, which have no entry in common"))
    elif databases.compared:
        names = ", ".join(folder.name for folder in databases.compared)
        notes.insert(0, f"compared {databases.checked:,} of {databases.total:,} revisions in the databases of {names}")
    last = None if found else partial(last_window, folders)
    return [
        Comparison(
            unit=unit,
            checked=checked,
            total=total,
            servers=[folder.name for folder in folders],
            omitted=[*omitted, *_skipped(folders, databases)],
            findings=found,
            notes=notes,
            window=partial(incident_window, incident, folders) if incident else last,
        )
    ]


def _check_identities(folders: Sequence[Folder]) -> None:
    for folder in folders:
        next(folder.committed(), None)
        if folder.cluster != folders[0].cluster:
            message = (
                f"these folders are from different clusters: {folders[0].name} has the cluster ID "
                f"{folders[0].cluster:x}, and {folder.name} has {folder.cluster:x}"
            )
            raise unfit(message, folder.path)
    if len(folders) > 1 and len({folder.id for folder in folders}) == 1:
        raise unfit("two folders are from the same server, and none is from another", folders[-1].path)


def _check_is_alone(folder: Folder) -> None:
    voters = folder.voters(folder.commit)
    if voters != frozenset([folder.id]):
        size = f"the cluster has {len(voters)} servers, and " if voters else ""
        raise unfit(f"{size}this is the only folder", folder.path, "name the data folders of two or more members")


def _unshared(logs: Logs, total: int) -> Iterator[Omission]:
    if logs.tail:
        name = max(logs.folders, key=lambda folder: folder.commit).name
        why = "" if logs.forks else ": the others were behind, or copied earlier"
        yield Omission(logs.tail, f"at the end that only {name} has{why}")
    if logs.alone:
        yield Omission(logs.alone, "that only one log has: the others purged them, or received a snapshot")
    if purged := total - logs.checked - logs.tail - logs.alone:
        yield Omission(purged, "that no log has any more")


def _skipped(folders: Sequence[Folder], databases: Databases) -> Iterator[Omission]:
    """The parts of files that could not be read, and the data that no log shows."""
    for folder in (folder for folder in folders if folder.segments.hole):
        reason = f"the log of {folder.name} after {folder.segments.hole}, where it has a hole; copy it again"
        yield Omission(None, reason, shared=True)
    is_restored = any(folder.is_restored for folder in folders)
    has_earlier_data = [one for one in folders if is_restored or sum(map(len, one.held)) < one.commit]
    for folder, why in databases.unreadable.items():
        reason = f"the database of {folder.name}, which is damaged or was copied while etcd wrote to it ({why})"
        # A database whose log is complete holds nothing that was not compared.
        is_needed = folder in has_earlier_data
        advice = "; copy it again, or leave it out to compare the logs alone" if is_needed else ""
        yield Omission(None, reason + advice, shared=is_needed)
    if absent := [one.name for one in has_earlier_data if one not in (*databases.compared, *databases.unreadable)]:
        origin = "the backup that was restored" if is_restored else "a snapshot"
        reason = f"the data before the log on {', '.join(absent)}, from {origin}, was not compared"
        yield Omission(None, f"{reason}: that needs member/snap/db in two or more folders")


def _notes(folders: Sequence[Folder]) -> Iterator[str]:
    latest = max(folders, key=lambda folder: (folder.state.term, folder.commit))
    names = {change.member: change.name for folder in folders for change in folder.changes if change.name}
    voters = latest.voters(latest.commit) or frozenset()
    if absent := sorted(names.get(member, f"{member:x}") for member in voters - {folder.id for folder in folders}):
        yield f"voters whose folders are not here: {', '.join(absent)}"
    if others := [folder.name for folder in folders if voters and folder.id not in voters]:
        yield f"not voters in the last configuration of {latest.name}: {', '.join(others)}"
    if len(folders) == 1:
        yield "this is the only member, so its log was only checked for damage and for consistency in itself"
    for folder in (folder for folder in folders if folder.segments.torn):
        yield f"the log of {folder.name} ends in an unfinished write at {folder.segments.torn}, which etcd discards too"
