"""Makes `pyspec/native/search/released.zip`: the C generator of 0.5.0, with only the names of modules changed.

    python -m tests.stored.write_generator

It imports today's `pyspec.lang` and `pyspec.model`. If a name that it uses there changes, replace it in `read_sources`.
"""

import tempfile
import zipfile
from pathlib import Path

from pyspec.native.search.released import ARCHIVE, PACKAGE
from tests.stored.releases import checkout

RELEASE = "09614407"
#: These serve searches that cannot be saved.
UNUSED = ("distance", "facts", "guided", "stubborn")


def read_sources(folder: Path) -> dict[str, str]:
    """The text of each file of the archive. The release is unpacked into `folder`."""
    native = checkout(RELEASE, folder, ("pyspec/native/codegen", "pyspec/native/data")) / "pyspec" / "native"
    return {
        path.relative_to(native).as_posix(): path.read_text(encoding="utf-8")
        .replace("pyspec.native", PACKAGE)
        .replace("pyspec.base.lazy", "functools")
        for path in sorted(native.rglob("*.py"))
        if path.stem not in UNUSED
    }


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary, zipfile.ZipFile(ARCHIVE, "w") as archive:
        for name, text in read_sources(Path(temporary)).items():
            archive.writestr(zipfile.ZipInfo(name), text, zipfile.ZIP_DEFLATED, 9)
