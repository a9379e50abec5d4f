"""The findings of docs/findings.md, where the libraries are installed (see requirements.txt beside the adapters)."""

import importlib.util
import shutil
import subprocess
import sys

import pytest

import pyspec.run
from tests.codecheck.planted import EXAMPLE

pytestmark = pytest.mark.slow


@pytest.fixture
def examples(tmp_path):
    """A copy of the adapters, since a failing search saves its schedule beside them."""
    return shutil.copytree(EXAMPLE.parent / "libraries", tmp_path / "libraries")


def need(library):
    if importlib.util.find_spec(library) is None:
        pytest.skip(f"{library} is not installed")


@pytest.mark.parametrize(
    ("library", "adapter", "reason"),
    [
        ("pysyncobj", "test_pysyncobj.py::TestPySyncObj", "commit: was"),
        ("pysyncobj", "test_pysyncobj.py::TestPastTheFirstFinding", "log: was"),
        ("raftos", "test_raftos.py", "the code made it none"),
        ("aioraft", "test_aioraft.py", "mode: was follower, the code made it leader"),
        ("vsr", "test_vsr_trio.py", "committed entries differ"),
        ("pyraft", "test_pyraft.py", "'NoneType' object has no attribute 'index'"),
        ("pyraftlog", "test_pyraftlog.py", "a bytes-like object is required"),
        ("swimprotocol", "test_swim_protocol.py", "SUSPECT"),
        ("simpleleader", "test_simpleleader.py", "the leaders are"),
        ("ring_election", "test_ring_election.py", "waits for a lock that it holds itself"),
    ],
)
def test_a_finding_is_found(examples, library, adapter, reason):
    need(library)
    result = pyspec.run.refine(f"{examples}/{adapter}")
    assert result.exit_code == 1
    assert reason in result.text


@pytest.mark.parametrize(
    ("library", "adapter"),
    [("pysyncobj", "test_pysyncobj.py::TestWithoutSnapshots"), ("paxos", "test_essential_paxos.py")],
)
def test_correct_behaviour_is_accepted(examples, library, adapter):
    need(library)
    result = pyspec.run.refine(f"{examples}/{adapter}", runs=30)
    assert result.ok, result.text


@pytest.mark.parametrize(
    ("library", "script", "output"),
    [
        ("pysyncobj", "harm_pysyncobj_snapshot.py", "acknowledged: lost\nnodes that have it: []\n"),
        ("pysyncobj", "harm_pysyncobj_restart.py", "acknowledged: second\nafter the restart: ['first', 'third']\n"),
        ("aioraft", "harm_aioraft.py", "leaders and their terms: {'a': 2, 'b': 2}\n"),
        ("pyraftlog", "harm_pyraftlog.py", "the second start fails: a bytes-like object is required, not 'str'\n"),
    ],
)
def test_the_harm_shows_without_pyspec(examples, library, script, output):
    need(library)
    done = subprocess.run([sys.executable, examples / script], capture_output=True, text=True, check=True, timeout=600)
    assert done.stdout == output
