"""Unpacks the archives that this repository holds or makes."""

import tarfile
from io import BytesIO
from pathlib import Path


def unpack(source: Path | bytes, folder: Path) -> None:
    data = source.read_bytes() if isinstance(source, Path) else source
    with tarfile.open(fileobj=BytesIO(data)) as archive:
        # Debian 12's Python, 3.11.2, has no filters, and 3.12 warns without one.
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(folder)
