"""Runs tests/portable in Pythons that lack the POSIX calls. `sh .ci/emulated windows` is the slower and better test."""

import os

import pytest

from tests.portable import core_commands
from tests.portable.core_commands import project, run, run_python, shared_cache  # noqa: F401  two are fixtures
from tests.repository import ROOT

pytestmark = pytest.mark.processes

test_the_example_of_the_readme = core_commands.test_the_example_of_the_readme
test_the_engine_of_a_large_model = core_commands.test_the_engine_of_a_large_model
test_limits_of_a_search = core_commands.test_limits_of_a_search
test_simulate_diff_and_mutate = core_commands.test_simulate_diff_and_mutate
test_a_script_needs_no_main_guard = core_commands.test_a_script_needs_no_main_guard
test_the_pytest_plugin = core_commands.test_the_pytest_plugin
test_what_needs_posix_says_so = core_commands.test_what_needs_posix_says_so
test_watch = core_commands.test_watch

LOAD_ALL = """
from pyspec import SpecError, run
from pyspec.base.parts import load
from pyspec.cli.main import COMMANDS, POSIX_COMMANDS

for command in COMMANDS.keys() - POSIX_COMMANDS:
    load(COMMANDS[command])
for name in filter(str.islower, run.__all__):
    try:
        getattr(run, name)
    except SpecError:
        print(name)
"""
SPIN = """
from pyspec.prove.conditions.limits import OutOfTime, cpu_limit, cpu_time

try:
    with cpu_limit(cpu_time() + 0.1):
        with cpu_limit(cpu_time() + 1000):
            pass
        while True:
            cpu_time()
except OutOfTime:
    print("stopped")
"""


@pytest.fixture(autouse=True)
def has_posix(monkeypatch: pytest.MonkeyPatch) -> bool:
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "tests" / "portable" / "without_posix"), prepend=os.pathsep)
    return False


def test_every_command_loads_or_is_refused() -> None:
    refused = {"refine", "maelstrom", "campaign", "exhaustive", "guided", "live", "plant_mutants", "mutate_core"}
    assert set(run_python("-c", LOAD_ALL).split()) == refused
    assert "needs a POSIX system" in run("observe etcd --demo", 2)


def test_a_limit_of_cpu_time_needs_no_timer() -> None:
    assert run_python("-c", SPIN) == "stopped\n"
