"""A wheel of this checkout, and the files that the manual tells its user to write."""

from __future__ import annotations

import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from tests.docs import steps as docs

ROOT = Path(__file__).resolve().parent.parent


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder that a wheel of this checkout unpacks to."""
    made = tmp_path_factory.mktemp("wheel")
    command = [
        sys.executable,
        "-m",
        "pip",
        "wheel",
        "--quiet",
        "--no-deps",
        "--no-build-isolation",
        "-w",
        str(made),
        ".",
    ]
    subprocess.run(command, cwd=ROOT, check=True, capture_output=True)
    (wheel,) = made.glob("*.whl")
    with zipfile.ZipFile(wheel) as content:
        content.extractall(made / "site")
    return made / "site"


def examples(folder: Path) -> None:
    """Write the files that the manual shows."""
    for page in ("clusters.md", "refinement.md"):
        for step in docs.commands((ROOT / "docs" / page).read_text(encoding="utf-8")):
            if isinstance(step, docs.Edit) and step.what.startswith("file "):
                step.apply(folder)
