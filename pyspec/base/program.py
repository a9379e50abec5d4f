"""Identifies this build of pyspec, for stored data that is valid only for the same build."""

from __future__ import annotations

import hashlib
import os
import time
from functools import cache
from operator import attrgetter
from pathlib import Path

from pyspec.base.start_cache import load_record, store_record

PACKAGE = Path(__file__).parents[1]
#: Nanoseconds. A file that changed this recently may change again without getting another time.
SETTLED = 3 * 10**9


def digest(path: str | Path) -> str:
    """The digest of a file's bytes; "absent" if it cannot be read."""
    try:
        with open(path, "rb", buffering=0) as file:  # `identity` reads a thousand files, and `Path` doubles its time
            return hashlib.sha256(file.readall()).hexdigest()
    except OSError:
        return "absent"


@cache
def identity(*packages: str) -> str:
    """A digest of pyspec's files, or those of some packages. It changes after an edit but not after a reinstall."""
    now = time.time_ns()
    files = [file for top in packages or ("",) for file in _list_files(str(PACKAGE / top))]
    # As in git's index, a file is not read again while its status stays. No program can set `st_ctime` back.
    statuses = [(file.name, *_read_status(file)) for file in files]
    name = f"identity {packages}"
    record = load_record(name)
    if record.get("statuses") == statuses:
        return str(record["digest"])
    whole = hashlib.sha256("".join(f"{file.name}:{digest(file.path)}\n" for file in files).encode()).hexdigest()
    if all(changed < now - SETTLED for _, changed, *_ in statuses):
        store_record(name, {"statuses": statuses, "digest": whole})
    return whole


def _list_files(folder: str) -> list[os.DirEntry[str]]:
    with os.scandir(folder) as listing:
        entries = sorted(listing, key=attrgetter("name"))
    files = [entry for entry in entries if not entry.is_dir()]
    for entry in entries:
        if entry.is_dir(follow_symlinks=False) and entry.name != "__pycache__":
            files += _list_files(entry.path)
    return files


def _read_status(file: os.DirEntry[str]) -> tuple[int, int, int, int]:
    try:
        status = file.stat()
    except OSError:  # a broken link, such as an editor's lock
        return 0, 0, 0, 0
    return status.st_ctime_ns, status.st_mtime_ns, status.st_size, status.st_ino
