"""Read the records of a node that may be running, and write records as a new data folder."""

import contextlib
import os
import shutil
import tempfile
from pathlib import Path
from typing import Any

from pyspec.runtime.core.codec import Codec
from pyspec.runtime.storage.disk import FileDisk
from pyspec.runtime.storage.store import Store, Write
from pyspec.runtime.storage.volumes import Volumes


def read(folder: Path, codec: Codec) -> tuple[Any, ...]:
    """Return at least the records that are durable in a data folder now, without changing it. Raises Corrupt."""
    with tempfile.TemporaryDirectory(prefix="copy-", dir=folder.parent) as copy:
        while not _copied(folder, Path(copy)):
            pass
        with contextlib.closing(Volumes(Path(copy), codec)) as volumes:
            return volumes.load()


def _files(folder: Path) -> list[Path]:
    """Return a folder's files, sorted so that each `last-` file precedes its log, which is then at least as long."""
    return sorted(Path(parent, name) for parent, _, names in os.walk(folder) for name in names)


def _copied(folder: Path, copy: Path) -> bool:
    """Copy a data folder as a crash would leave it. Return False if the node has just created or deleted a file.

    Logs only grow and snapshots never change, so files that existed together are consistent however late they are read.
    """
    with contextlib.ExitStack() as stack:
        images, paths = sorted(folder.glob("image-*")), _files(folder)
        try:
            files = [stack.enter_context(path.open("rb")) for path in paths]
        except FileNotFoundError:
            return False
        if (images, paths) != (sorted(folder.glob("image-*")), _files(folder)):
            return False
        for image in images:  # an empty one has a meaning too
            (copy / image.name).mkdir()
        for path, file in zip(paths, files, strict=True):
            target = copy / path.relative_to(folder)
            target.parent.mkdir(exist_ok=True)
            with target.open("wb") as written:
                shutil.copyfileobj(file, written)
            os.fsync(file.fileno())  # the copy must not have records that its source can lose in a power cut
    return True


def write(folder: Path, codec: Codec, records: tuple[Any, ...]) -> None:
    """Create a data folder with these records, which are durable on return."""
    with contextlib.closing(FileDisk(folder)) as disk:
        store = Store(disk, codec)
        store.load()
        store.write(Write((), records))
