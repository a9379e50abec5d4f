"""Lock a node's data folder: one process at a time may use it, and only as the node that owns it.

Two processes would truncate each other's writes, and a node with another node's records would forget its own votes.
"""

import contextlib
import fcntl
import os
from pathlib import Path

OWNER = "owner"
"""The file that names the owning node. A first-version folder has none and gets one."""
IDENTITY = "identity.json"
"""The file in which a node inside a program describes its cluster."""


class Taken(Exception):
    """The folder is in use, or belongs to another node."""


def has_log(folder: Path) -> bool:
    """Whether a data folder has a log or a snapshot. A new disk has neither, though it may have other entries."""
    return any(any(folder.glob(pattern)) for pattern in ("log-*", "snapshot-*"))


def claim(folder: Path, protocol: str, node: str) -> int:
    """Lock a folder until this process exits. Return the file descriptor that holds the lock."""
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
