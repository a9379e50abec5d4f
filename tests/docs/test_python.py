"""The Python examples of the manual run as shown."""

import doctest
import re
import textwrap
from pathlib import Path

import pytest

from pyspec import draw

pytestmark = [pytest.mark.compiler, pytest.mark.processes]

ROOT = Path(__file__).resolve().parents[2]


def test_every_example_of_the_page_runs_as_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(ROOT)
    flags = doctest.IGNORE_EXCEPTION_DETAIL | doctest.ELLIPSIS
    failed, tried = doctest.testfile(str(ROOT / "docs/python.md"), module_relative=False, optionflags=flags)
    assert tried > 15 and failed == 0


def test_the_example_of_drawing_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "specs").symlink_to(ROOT / "specs")
    monkeypatch.chdir(tmp_path)
    (example,) = re.findall(r"^    import pyspec\n.*?\n(?=\S)", draw.__doc__, re.DOTALL | re.MULTILINE)
    exec(compile(textwrap.dedent(example), "pyspec.draw", "exec"), {})
    assert {path.suffix for path in tmp_path.iterdir() if path.is_file()} == {".svg", ".png", ".mmd", ".pdf"}
