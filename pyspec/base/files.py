"""Atomic file writes."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path


def write_whole(path: str | Path, content: str | bytes) -> None:
    """Write a file atomically. An interrupted write leaves the old file, or none."""
    target = Path(path)
    target.parent.mkdir(parents=True, exist_ok=True)
    try:
        # In the target's folder, because a rename is atomic only within one file system.
        handle, part = tempfile.mkstemp(dir=target.parent, prefix=f".{target.name}.")
    except OSError as wrong:
        wrong.filename = str(target)  # instead of the temporary name, which the user never gave
        raise
    try:
        with os.fdopen(handle, "wb") as out:
            out.write(content.encode() if isinstance(content, str) else content)
        Path(part).chmod(0o644)  # mkstemp lets only the owner read it
        os.replace(part, target)
    except BaseException:
        Path(part).unlink(missing_ok=True)
        raise
