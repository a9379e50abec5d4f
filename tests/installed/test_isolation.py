"""The tests of this run, and the processes that they start, import the wheel and cannot import the checkout."""

import sys
from importlib import metadata
from importlib.machinery import PathFinder
from pathlib import Path

import pytest

from tests.installed.commands import CHECKOUT, SITE_PACKAGES, run_python
from tests.repository import ROOT

PACKAGES = ("pyspec", "impl", "refinement")


def assert_only_the_wheel_is_on(search_path: list[str]) -> None:
    candidates = [PathFinder.find_spec(name, [folder]) for name in PACKAGES for folder in search_path]
    origins = {Path(spec.origin).resolve() for spec in candidates if spec and spec.origin}
    assert origins == {SITE_PACKAGES / "pyspec" / "__init__.py"}


def test_this_process_runs_the_wheel() -> None:
    assert not SITE_PACKAGES.is_relative_to(CHECKOUT)
    assert not ROOT.is_relative_to(CHECKOUT)
    assert_only_the_wheel_is_on(sys.path)
    assert Path(sys.modules["pyspec"].__file__).resolve().is_relative_to(SITE_PACKAGES)


def test_a_process_runs_the_wheel_with_the_root_on_its_path(monkeypatch: pytest.MonkeyPatch) -> None:
    """Several tests start their processes so."""
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    code = "import sys, pyspec; print(pyspec.__file__, *sys.path, sep='\\n')"
    origin, *search_path = run_python(ROOT, code).splitlines()
    assert Path(origin).resolve().is_relative_to(SITE_PACKAGES)
    assert_only_the_wheel_is_on(search_path)


def test_the_wheel_has_one_typed_package() -> None:
    folders = {file.parts[0] for file in metadata.files("pyspec-protocols")}
    assert {name for name in folders if not name.endswith(".dist-info")} == {"pyspec", ".."}  # `..` has the command
    assert (SITE_PACKAGES / "pyspec" / "py.typed").exists()
