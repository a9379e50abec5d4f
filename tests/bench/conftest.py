"""The `publish` fixture, which writes what a benchmark printed into its block of docs/measurements.md, if any."""

import platform
import re
from pathlib import Path

import pytest

from pyspec.base.resources import processors

PAGE = Path(__file__).resolve().parents[2] / "docs" / "measurements.md"


def machine() -> str:
    named = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    processor = named[1] if named else platform.machine()
    return f"{processors()} cores of {processor}, Python {platform.python_version()}"


@pytest.fixture
def publish(capsys):
    """A function to call with the heading of the block, after the figures are printed."""

    def under(heading: str) -> None:
        figures = f"{machine()}\n\n" + capsys.readouterr().out.strip("\n")
        place = re.compile(rf"(## {heading}\n.*?```text\n).*?```", re.DOTALL)
        PAGE.write_text(place.sub(lambda match: f"{match[1]}{figures}\n```", PAGE.read_text(), 1))
        with capsys.disabled():
            print(f"\n\n{heading}: {figures}")

    return under
