"""Verdicts of complete searches, kept by content: an unchanged specification is answered without a search.

A record is found by the text of the main file and everything that decides the answer (model, overrides, flaws,
symmetry, the version of this tool). It names the files that were imported with their digests; a record with a file that
changed since is ignored. Threads, budgets and output format do not change a complete answer and are no part of the key.
"""

from __future__ import annotations

import hashlib
import json
import os
import tempfile
from pathlib import Path

from pyspec.base.cache import cache_dir
from pyspec.base.program import digest, identity

__all__ = ["digest", "key", "load", "store"]

KEEP = 2000  # records; the oldest go when there are more


def key(path: str, request: dict[str, object]) -> str:
    """The name of the record for a specification file and a request about it."""
    text = json.dumps([identity(), os.path.abspath(path), path, digest(path), request], sort_keys=True)
    return hashlib.sha256(text.encode()).hexdigest()


def _checksum(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def _folder() -> Path:
    return cache_dir() / "verdicts"


def load(name: str) -> dict[str, object] | None:
    """The report of an earlier run that is still valid, or None."""
    try:
        checksum, _, text = (_folder() / f"{name}.json").read_text(encoding="utf-8").partition("\n")
        record = json.loads(text) if checksum == _checksum(text) else {}
        if all(digest(file) == value for file, value in record["files"].items()):
            report = record["report"]
            return report if isinstance(report, dict) else None
    except (OSError, RuntimeError, ValueError, KeyError, TypeError, AttributeError):
        pass  # absent, half-deleted or foreign: as if there were none
    return None


def store(name: str, report: dict[str, object], files: dict[str, str]) -> None:
    """Keeps a report; `files` are the digests of all files it depends on, taken before they were read.

    A cache that cannot be written is no mistake of the user's: the verdict is just not kept.
    """
    temporary = None
    try:
        folder = _folder()
        folder.mkdir(parents=True, exist_ok=True)
        handle, temporary = tempfile.mkstemp(dir=folder, suffix=".part")
        with os.fdopen(handle, "w", encoding="utf-8") as stream:
            text = json.dumps({"files": files, "report": report})
            stream.write(f"{_checksum(text)}\n{text}")
        os.replace(temporary, folder / f"{name}.json")
        _prune(folder)
    except (OSError, RuntimeError):
        if temporary:
            Path(temporary).unlink(missing_ok=True)


def _prune(folder: Path) -> None:
    names = [name for name in os.listdir(folder) if name.endswith(".json")]
    if len(names) > KEEP:
        records = [folder / name for name in names]
        for record in sorted(records, key=lambda r: r.stat().st_mtime)[: len(records) - KEEP + KEEP // 10]:
            record.unlink(missing_ok=True)
