"""The marks and fixtures of an adapter that pytest collects through a stand-in."""

import subprocess
import sys

import pytest

ADAPTERS = """
import os, pytest, pyspec

@pytest.fixture
def mode(monkeypatch, request):
    monkeypatch.setenv("MODE", request.param)

@pyspec.implements(nodes=1, timescale=1, faults=[], runs=1)
class Base:
    def __init__(self):
        self.mode = os.environ.get("MODE")

    def start(self, me):
        return me

    def check(self, nodes):
        assert self.mode != "wrong"

@pytest.mark.parametrize("mode", ["right", "wrong"], indirect=True)
@pytest.mark.usefixtures("mode")
class TestMarks(Base):
    pass

class TestPatch(Base):
    @pytest.fixture(autouse=True)
    def patched(self, monkeypatch):
        monkeypatch.setenv("MODE", "wrong")

class TestMemory(Base):
    limit = 1

    @pytest.fixture(autouse=True)
    def raised_limit(self, monkeypatch):
        monkeypatch.setattr(TestMemory, "limit", 2)

class TestSetUp(Base):
    @classmethod
    def setup_class(cls):
        cls.limit = 2

del Base
"""


@pytest.mark.processes
def test_fixtures_and_parameters_set_the_environment_of_the_search(tmp_path):
    (tmp_path / "test_mine.py").write_text(ADAPTERS)
    command = [sys.executable, "-m", "pytest", "-q", "-rA"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    assert "4 failed, 1 passed" in output
    assert "PASSED test_mine.py::TestMarks::test_implements[right]" in output
    assert "of the fixture mode, only" in output and "of the fixture patched, only" in output
    assert "the fixture raised_limit changed TestMemory.limit" in output and "changed TestSetUp.limit" in output
