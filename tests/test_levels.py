"""`make test` runs the cheap tests without a need and those of the short list, and `make test-long` runs the others."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.levels import STALE_NAMES

ROOT = Path(__file__).resolve().parent.parent
CONFTEST = """import pytest
from tests import levels
pytest_plugins = ["tests.costs"]

@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    levels.assign_levels(config, items)
    print("stale:", *config.stash[levels.STALE_NAMES])
"""
TESTS = """import pytest

def test_plain(): pass

def test_costly(): pass

@pytest.mark.solver
def test_listed(): pass

@pytest.mark.compiler
@pytest.mark.parametrize("case", [1, 2])
def test_sweep(case): pass

@pytest.mark.slow
def test_slow(): pass
"""
MEASURED = """import pytest
from tests import costs

clock = [0.0]
costs.read_cpu_clock = lambda: clock[0]

@pytest.mark.parametrize("seconds", [0.15, 0.01])
def test_cheap_now(seconds): clock[0] += seconds

def test_costly(): clock[0] += 0.2

@pytest.mark.parametrize("case", range(30))
def test_sweep(case): clock[0] += 0.05

def test_over(): clock[0] += 3

def test_excused(): clock[0] += 4

@pytest.mark.slow
def test_at_night(): clock[0] += 60
"""


def test_every_name_of_the_short_list_selects_a_test(pytestconfig: pytest.Config) -> None:
    assert pytestconfig.stash[STALE_NAMES] == []


@pytest.mark.processes
def test_needs_costs_and_the_short_list_decide_the_level(tmp_path: Path) -> None:
    stale = ["test_a.py::test_renamed", "test_a.py::test_slow", "test_a.py::test_sweep[3]", "test_gone.py"]
    listed = ["test_a.py::test_listed", "test_a.py::test_sweep[1]"]
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/short_list.txt").write_text("\n".join(["# a comment", "", *listed, *stale]))
    (tmp_path / "tests/costs.tsv").write_text("test_a.py::test_costly\t1\t0.2\ntest_a.py::test_listed\t1\t3.0\n")
    (tmp_path / "tests/over_budget.txt").touch()
    (tmp_path / "tests/test_a.py").write_text(TESTS)
    (tmp_path / "conftest.py").write_text(CONFTEST)
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-q", "-rA", "-m", "not long and not slow"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=True)
    assert re.findall(r"PASSED \S+::(\S+)", done.stdout) == ["test_plain", "test_listed", "test_sweep[1]"]
    assert f"stale: {' '.join(stale)}\n" in done.stdout


@pytest.mark.processes
def test_the_costs_of_all_workers_replace_the_list(tmp_path: Path) -> None:
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/short_list.txt").write_text("")
    (tmp_path / "tests/costs.tsv").write_text("test_a.py::test_cheap_now\ntest_a.py::test_costly\n")
    (tmp_path / "tests/over_budget.txt").write_text("# A reason.\ntest_a.py::test_excused\n")
    (tmp_path / "tests/test_a.py").write_text(MEASURED)
    (tmp_path / "conftest.py").write_text(CONFTEST)
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-p", "xdist", "-n", "2", "--add-costs=new.tsv"]
    output = subprocess.check_output(command, cwd=tmp_path, env=environment, text=True)
    rows = ["costly\t1\t0.2", "excused\t1\t4.0", "over\t1\t3.0", "sweep\t30\t1.5"]
    assert sorted((tmp_path / "new.tsv").read_text().splitlines()) == [f"test_a.py::test_{row}" for row in rows]
    assert re.findall(r"::(\w+)\t", output) == ["test_over"]
    assert "over budget with a reason: 1, in 4 CPU s" in output
