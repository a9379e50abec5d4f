"""Who may write to a node's folder: one process at a time, and only the node whose records are in it.

Two processes would cut off what the other writes, and a node with the records of another has forgotten its own votes.
"""

import contextlib
import fcntl
import os
from pathlib import Path

OWNER = "owner"
"""The file that names the node. Folders of the first version have none, and get one."""


class Taken(Exception):
    """A folder that is not for this process."""


def claim(folder: Path, protocol: str, node: str) -> int:
    """Take a folder until this process ends; the descriptor that holds it."""
    folder.mkdir(parents=True, exist_ok=True)
    handle = os.open(folder, os.O_RDONLY | os.O_CLOEXEC)
    try:
        fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(handle)
        raise Taken(f"{folder} is in use by another process") from None
    path, own = folder / OWNER, f"{protocol} {node}\n"
    found = path.read_text(encoding="utf-8", errors="replace") if path.exists() else ""
    if found not in ("", own):
        os.close(handle)
        raise Taken(f"{folder} has the records of {found.strip()}, not of {own.strip()}")
    if not found:
        with contextlib.suppress(OSError):  # a full disk: another start will write it
            path.write_text(own, encoding="utf-8")
    return handle
