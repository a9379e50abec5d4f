"""Unpacks the archives that this repository holds or makes."""

import tarfile
from io import BytesIO
from pathlib import Path


def unpack(source: Path | bytes, folder: Path) -> None:
    data = source.read_bytes() if isinstance(source, Path) else source
    with tarfile.open(fileobj=BytesIO(data)) as archive:
        archive.extractall(folder)
