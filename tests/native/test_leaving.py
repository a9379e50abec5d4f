"""A search is freed only after its threads have ended."""

import subprocess
import sys

import pytest

pytestmark = [pytest.mark.compiler, pytest.mark.processes]

PROGRAM = """
import pyspec
from pyspec.native.search import engine

instance = pyspec.load("two_phase_commit", RM=12).instance
for _ in range(3):
    try:
        engine.check(instance, symmetry=False, draft=True, progress=lambda *_: 1 / 0)
    except ZeroDivisionError:
        print("raised")
"""


def test_an_exception_of_the_callback_stops_the_threads() -> None:
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout.split()) == (0, ["raised"] * 3), done.stderr
