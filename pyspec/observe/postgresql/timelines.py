"""Finds the timelines in a data directory, a `pg_wal` folder or a WAL archive."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import zip_longest
from pathlib import Path

from pyspec.observe.postgresql.wal import Segment, read_segment
from pyspec.observe.sources import text_lines, unfit

_SEGMENT_NAME = re.compile(r"[0-9A-F]{24}(-[0-9a-f]{40})?(\.gz)?(\.partial)?(\.gz)?")
_OTHERWISE_COMPRESSED = re.compile(r"[0-9A-F]{24}.*\.(zst|lz4|bz2|xz|br|lzo)(\.partial)?")
_HISTORY_LINE = re.compile(r"\s*(\d{1,10})\s+([0-9A-Fa-f]{1,8})/([0-9A-Fa-f]{1,8})(?:\s+(.*))?")
_SYNCHRONOUS = re.compile(r"""(?:^\s*|"(?:--|-c ?)?)synchronous[_-]standby[_-]names\s*=?\s*'?([^'"#]*)""", re.I)


@dataclass(frozen=True)
class Switch:
    """The start of a timeline, with the reason that its history file gives."""

    timeline: int
    lsn: int
    reason: str = ""


@dataclass(frozen=True, eq=False)
class Branch:
    """A timeline of one server, with its ancestors.

    `history` is empty if the history file is missing. The WAL before `start` is also part of a later branch of the same
    server. `segments` are in order, each from the timeline that the history prescribes.
    """

    server: str
    timeline: int
    history: Sequence[Switch]
    segments: Sequence[Segment]
    start: int


@dataclass(frozen=True)
class Server:
    """One source. `unreadable` has each WAL file whose header is invalid, with the reason."""

    name: str
    branches: Sequence[Branch]
    unreadable: Sequence[tuple[Path, str]]
    is_synchronous: bool


def read_server(name: str, folder: Path) -> Server:
    """Lists a source's WAL. Raises SpecError."""
    wal = next((folder / inner for inner in ("pg_wal", "pg_xlog") if (folder / inner).is_dir()), folder)
    segments: dict[tuple[int, int], Segment] = {}
    unreadable = []
    # A complete file sorts before its `.partial` copy, and wins.
    for path in sorted(path for path in wal.iterdir() if path.is_file()):
        if _OTHERWISE_COMPRESSED.fullmatch(path.name):
            raise unfit("this WAL file is compressed, and not with gzip", path, "decompress the WAL files first")
        try:
            if _SEGMENT_NAME.fullmatch(path.name) and (segment := read_segment(path)):
                segments.setdefault((segment.timeline, segment.start), segment)
        except ValueError as wrong:
            unreadable.append((path, str(wrong)))
    if not segments and unreadable:
        raise unfit(f"cannot read this WAL file: {unreadable[0][1]}", unreadable[0][0])
    if not segments:
        hint = "name a data directory, its pg_wal or a WAL archive; copy pg_wal if it is a link, and unpack tar files"
        raise unfit("there is no WAL in this folder", wal, hint)
    histories = {timeline: _history(wal, timeline) for timeline, _ in segments}
    branches = [_branch(name, timeline, histories, segments) for timeline in sorted(histories)]
    data = folder.absolute().parent if folder.absolute().name in ("pg_wal", "pg_xlog") else folder
    return Server(name, branches, unreadable, _is_synchronous(data))


def _history(wal: Path, timeline: int) -> list[Switch]:
    """Reads a history file. Each line has a parent timeline, the position where it was left, and the reason."""
    names = (wal / f"{timeline:08X}.history{ending}" for ending in ("", ".gz"))
    path = next(filter(Path.is_file, names), None)
    if path is None:
        return [Switch(1, 0)] if timeline == 1 else []
    found, lsn, reason = [], 0, ""
    for number, line in text_lines(path):
        if line.strip() and not line.lstrip().startswith("#"):
            if (match := _HISTORY_LINE.fullmatch(line)) is None:
                raise unfit("this line is not `TIMELINE LSN REASON`", path, line=number)
            found.append(Switch(int(match[1]), lsn, reason))
            lsn, reason = (int(match[2], 16) << 32) + int(match[3], 16), (match[4] or "").strip()
    return [*found, Switch(timeline, lsn, reason)] if found else []


def _branch(
    server: str, timeline: int, histories: dict[int, list[Switch]], segments: dict[tuple[int, int], Segment]
) -> Branch:
    """The segment in which a timeline starts has the new timeline's name, and begins with a copy of its parent."""
    history = histories[timeline]

    def belongs(segment: Segment) -> bool:
        begun = [switch.timeline for switch in history if switch.lsn < segment.start + segment.size]
        return segment.timeline == (begun[-1] if begun else timeline)

    own = sorted(filter(belongs, segments.values()), key=lambda segment: segment.start)
    later = [
        one[len(history)] for one in histories.values() if len(one) > len(history) and one[: len(history)] == history
    ]
    left_at = max((switch.lsn for switch in later if history), default=0)
    return Branch(server, timeline, history, own, left_at - left_at % next(iter(segments.values())).size)


def fork(first: Branch, second: Branch) -> Switch | None:
    """Returns the switch after which the history files of two branches differ; None if they do not, or are missing."""
    for one, other in zip_longest(first.history, second.history) if first.history and second.history else ():
        if one is None or other is None or (one.timeline, one.lsn) != (other.timeline, other.lsn):
            return min(filter(None, (one, other)), key=lambda switch: switch.lsn)
    return None


def _is_synchronous(data: Path) -> bool:
    """Whether the last setting of `synchronous_standby_names` in the folder names a standby."""
    files = [data / "postgresql.conf", *sorted(data.glob("conf.d/*.conf")), data / "postgresql.auto.conf"]
    names = ""
    for path in filter(Path.is_file, [*files, data / "postmaster.opts"]):
        for _, line in text_lines(path):
            if not line.lstrip().startswith("#") and (match := _SYNCHRONOUS.search(line.replace("'\"", "'"))):
                names = match[1].strip()
    return bool(names)
