"""`make bench`: the CPU time of `make test`, on the tests that both this version and release 0.3.0 have in it.

Each version runs its own Makefile, without set-up and lint. The time includes collecting all tests, and every child
process. `BENCH_TESTS=tests/editor` measures one folder.
"""

import compileall
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.bench.peers import ROOT
from tests.bench.versions import RELEASE
from tests.stored.releases import run_in

pytestmark = pytest.mark.bench

PREPARE = """
from pyspec.lang import load_text
from pyspec.native.search.build import prepare
load_text("protocol p")
prepare()
"""
PLUGIN = """
import pathlib, pytest

@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    common = set(pathlib.Path(__file__).with_suffix(".txt").read_text().splitlines())
    items[:] = [item for item in items if item.nodeid in common]
"""


def run_make_test(source: Path, options: str, plugins: Path) -> tuple[str, float]:
    """Returns the output and the CPU seconds."""
    environment = {name: text for name, text in os.environ.items() if not name.startswith(("PYSPEC", "PYTEST", "MAKE"))}
    environment["PYTHONPATH"] = f"{source}:{plugins}"
    environment["PYTEST_ADDOPTS"] = f"{options} {os.environ.get('BENCH_TESTS', '')}"
    command = ["make", "-o", "setup", "-o", "lint", "test", f"PYTHON_BIN={sys.executable}"]
    before = os.times()
    done = subprocess.run(command, cwd=source, env=environment, stdout=subprocess.PIPE, text=True, check=False)
    after = os.times()
    return done.stdout, after.children_user + after.children_system - before.children_user - before.children_system


def list_tests(source: Path, plugins: Path) -> set[str]:
    """Prepares what `make setup` does, and returns the names of the tests."""
    for package in ("pyspec", "impl", "refinement"):
        compileall.compile_dir(source / package, quiet=2)
    run_in(source, "-c", PREPARE)
    output, _ = run_make_test(source, "--collect-only", plugins)
    return {line for line in output.splitlines() if line.startswith("tests/")}


def test_quick_tests(tmp_path: Path, publish) -> None:
    release = tmp_path / "release"  # a clone, since some tests read the history
    subprocess.run(["git", "clone", "-q", "--no-checkout", ROOT, release], check=True)
    subprocess.run(["git", "checkout", "-q", RELEASE], cwd=release, check=True)
    plugins = tmp_path / "plugins"
    plugins.mkdir()
    common = list_tests(release, plugins) & list_tests(ROOT, plugins)
    (plugins / "common_tests.py").write_text(PLUGIN)
    (plugins / "common_tests.txt").write_text("\n".join(common))
    print(f"{f'{len(common):,} common tests':20}{'CPU s':>8}")
    seconds = []
    for name, source in (("0.3.0", release), ("now", ROOT)):
        output, cpu = run_make_test(source, "-p common_tests", plugins)
        outcomes = re.findall(r"^(.*\d+ passed.*) in \d", output, re.MULTILINE)
        assert outcomes, output
        print(f"{name:20}{cpu:8.1f}   {outcomes[-1]}")
        seconds.append(cpu)
    print(f"{'ratio':20}{seconds[1] / seconds[0]:8.2f}")
    publish("The quick tests")
