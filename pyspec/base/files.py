"""Atomic file writes."""

from __future__ import annotations

import contextlib
import os
from pathlib import Path


def write_whole(path: str | Path, content: str | bytes) -> None:
    """Write a file atomically. An interrupted write leaves the old file, or none. The old permissions stay."""
    target = Path(path)
    target.parent.mkdir(parents=True, exist_ok=True)
    # In the target's folder, because a rename is atomic only within one file system.
    part = target.with_name(f".{target.name}.{os.urandom(6).hex()}")
    try:
        out = part.open("xb")  # `tempfile` would ignore the umask
    except OSError as wrong:
        wrong.filename = str(target)  # instead of the temporary name, which the user never gave
        raise
    try:
        with out:
            with contextlib.suppress(FileNotFoundError):
                part.chmod(target.stat().st_mode & 0o777)
            out.write(content.encode() if isinstance(content, str) else content)
        os.replace(part, target)
    except BaseException:
        part.unlink(missing_ok=True)
        raise
