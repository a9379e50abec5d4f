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
        path = _locate(name)
        content = path.read_bytes()
        if content[:4] == _checksum(content[4:]):
            used(path)
            return dict(marshal.loads(content[4:]))
    return {}


def store_record(name: str, record: dict[Any, Any]) -> None:
    """Stores a record, unless the cache cannot be written. A reader takes a half-written one for damaged."""
    content = marshal.dumps(record)
    with suppress(OSError):
        added(_locate(name).write_bytes(_checksum(content) + content))


def _locate(name: str) -> Path:
    """Each installation and each build of Python has its own records."""
    owner = ascii((name, __file__, sys.version, sys.flags.optimize))
    return (folder_for_module(__file__) or cache_dir()) / f"start-{_checksum(owner.encode()).hex()}.marshal"


def _checksum(content: bytes) -> bytes:
    return zlib.crc32(content).to_bytes(4)
