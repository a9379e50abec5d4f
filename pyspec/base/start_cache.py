"""Small records in the cache that spare each start of the command the same work."""

import marshal
import sys
import zlib
from contextlib import suppress
from pathlib import Path
from typing import Any

from pyspec.base.cache import added, cache_dir, folder_for_module, used


def load_record(name: str) -> dict[Any, Any]:
    """The record of this name; empty if it is missing or damaged."""
    with suppress(OSError, ValueError, EOFError):
        return dict(marshal.loads(read_checked(_locate(name))))
    return {}


def store_record(name: str, record: dict[Any, Any]) -> None:
    """Stores a record, unless the cache cannot be written."""
    with suppress(OSError):
        write_checked(_locate(name), marshal.dumps(record))


def read_checked(path: Path) -> bytes:
    """What `write_checked` has written; empty if it is missing, damaged or half written."""
    with suppress(OSError), open(path, "rb", buffering=0) as file:
        checksum = file.read(4)
        content = file.readall()
        if checksum == _checksum(content):
            used(path)
            return content
    return b""


def write_checked(path: Path, content: bytes) -> None:
    """Writes an entry of the cache, with a checksum. Raises OSError."""
    added(path.write_bytes(_checksum(content) + content))


def _locate(name: str) -> Path:
    """Each installation and each build of Python has its own records."""
    owner = ascii((name, __file__, sys.version, sys.flags.optimize))
    return (folder_for_module(__file__) or cache_dir()) / f"start-{_checksum(owner.encode()).hex()}.marshal"


def _checksum(content: bytes) -> bytes:
    return zlib.crc32(content).to_bytes(4)
