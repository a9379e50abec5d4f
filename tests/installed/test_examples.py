"""Every example of the manual works unchanged, in a copy of the wheel's files. tests/codecheck plants bugs in them."""

import shutil
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.installed.commands import BUNDLED, CHECKOUT, run_program, run_pyspec


class Example(NamedTuple):
    adapter: str
    prepare: str = ""  # a command whose program may be missing


EXAMPLES = {
    "etcd_raft": Example("test_etcd_raft.py", "go build -o node ."),
    "http_store": Example("test_store.py"),
    "libraries": Example("test_pysyncobj.py::TestWithoutSnapshots"),
    "primary_backup": Example("test_replica.py"),
    "processes": Example("test_processes.py", "node --check replica.js"),
    "services": Example("test_leader.py::TestFencedLeader"),
    "tikv_raft": Example("test_tikv_raft.py::TestSafety", "cargo build"),
}
#: tests/codecheck runs the wheel's copies of these, in processes/test_go.py, processes/test_rust.py and
#: test_systems.py. docs/tutorial-library.md runs one of the systems through the command.
RUN_ELSEWHERE = {"election", "election_rust", "systems"}


def test_every_example_is_listed() -> None:
    folders = {adapter.parent.name for adapter in CHECKOUT.glob("docs/examples/*/test_*.py")}
    assert folders == {*EXAMPLES, *RUN_ELSEWHERE}


@pytest.mark.parametrize("name", EXAMPLES)
def test_an_example_passes(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    example = EXAMPLES[name]
    folder = shutil.copytree(BUNDLED, tmp_path / "copy") / "docs" / "examples" / name
    if example.prepare:
        tool, *arguments = example.prepare.split()
        if shutil.which(tool) is None:
            pytest.skip(f"{tool} is not installed")
        monkeypatch.setenv("CARGO_TARGET_DIR", "target")
        monkeypatch.setenv("CARGO_PROFILE_DEV_DEBUG", "0")
        run_program(folder, tool, *arguments)
    run_pyspec(folder, "refine", example.adapter, "--runs", "4", "--seed", "0", "--jobs", "1")
