"""The oldest dependencies that pyproject.toml allows work. These tests install them, so they need a package index."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from mcp import Client, StdioServerParameters
from packaging.requirements import Requirement

ROOT = Path(__file__).resolve().parent.parent
SETTINGS = tomllib.loads((ROOT / "pyproject.toml").read_text())
EXTRAS = SETTINGS["project"]["optional-dependencies"]
NEEDED = [*SETTINGS["build-system"]["requires"], *SETTINGS["project"]["dependencies"]]
#: The extras that users install, except `mpi`, which needs an MPI library.
TRIED = [one for name in ("compiler", "cvc5", "diagrams", "editor", "mcp") for one in EXTRAS[name]]
STATEFUL = """import pyspec

@pyspec.stateful("lock.pspec", try_disabled=True)
class TestLock:
    def start(self): self.holder = None
    def take(self, w): self.holder = {}
    def check(self, state): assert self.holder == state.holder
"""
LOCK = """protocol lock
sort Worker
var holder: Worker? = none
action take(w: Worker):
    when holder == none
    holder = w
step kept: holder == none or holder' == holder
model ci: Worker = 2
"""


def lowest(requirement: str) -> str:
    """`click==8.4` for `click>=8.4`."""
    parsed = Requirement(requirement)
    (bound,) = (one.version for one in parsed.specifier if one.operator in (">=", "=="))
    return f"{parsed.name}=={bound}"


def test_every_requirement_has_a_lower_bound() -> None:
    assert all(lowest(one) for one in (*NEEDED, *(one for extra in EXTRAS.values() for one in extra)))


def run(venv: Path, folder: Path, *words: str, code: int = 0, **environment: str) -> str:
    given = {**os.environ, "PYSPEC_CACHE": str(venv / "cache"), "PYTHONPATH": "", **environment}
    line = [str(venv / "bin" / "python"), "-m", *words]
    done = subprocess.run(line, cwd=folder, env=given, capture_output=True, text=True, timeout=1800)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout


def install(venv: Path, requirements: list[str]) -> None:
    run(venv, venv, "pip", "install", *map(lowest, requirements))


@pytest.mark.slow
@pytest.mark.skipif(sys.version_info[:2] != (3, 11), reason="the oldest versions have wheels for the oldest Python")
def test_the_oldest_versions_work(tmp_path: Path) -> None:
    """One test, so that the environment is made once however the tests are spread over workers."""
    venv = tmp_path / "venv"
    subprocess.run([sys.executable, "-m", "venv", str(venv)], check=True)
    install(venv, NEEDED)
    run(venv, venv, "pip", "install", "--no-deps", "--no-build-isolation", str(ROOT))
    run(venv, venv, "pip", "check")
    try_commands(venv, tmp_path)
    install(venv, [*NEEDED, *TRIED])
    try_extras(venv, tmp_path)


def try_commands(venv: Path, folder: Path) -> None:
    (folder / "lock.pspec").write_text(LOCK)
    (folder / "test_good.py").write_text(STATEFUL.format("self.holder or w"))
    (folder / "test_bad.py").write_text(STATEFUL.format("w"))
    for command, expected in {
        "--help": "check",
        "check two_phase_commit --engine native": "holds",
        "flaws two_phase_commit": "caught",
        "simulate two_phase_commit": "two_phase_commit",
        "prove lock.pspec": "PROVED",
        "prove paxos --no-search --seconds 1500 --max-seconds 1500": "PROVED",
        "show lock.pspec": "take",
        "diagram two_phase_commit --map -f dot -o -": "digraph",
        "refine campaign raft --seconds 2": "raft",
        "cluster up raft --port 0 --seconds 2": "redis-cli",
        "cluster up replica_set --folder other --port 0 --seconds 2": "127.0.0.1",
    }.items():
        assert expected in run(venv, folder, "pyspec", *command.split()), command
    run(venv, folder, "pyspec", code=2)
    assert "passed" in run(venv, folder, "pytest", "lock.pspec", "test_good.py")
    assert "is disabled" in run(venv, folder, "pytest", "test_bad.py", code=1)


def try_extras(venv: Path, folder: Path) -> None:
    checked = run(venv, folder, "pyspec", "check", "lock.pspec", "--engine", "native", PATH="", CC="")
    assert "holds" in checked
    assert ".svg" in run(venv, folder, "pyspec", "diagram", "two_phase_commit", "--map", PATH="")
    tests = ("tests/editor/test_server.py", "tests/prove/test_second.py")
    assert "skipped" not in run(venv, ROOT, "pytest", "-p", "no:cacheprovider", "-m", "not slow", *tests)
    assert "holds" in asyncio.run(check_through_mcp(venv, folder))


async def check_through_mcp(venv: Path, folder: Path) -> str:
    python, cache = str(venv / "bin" / "python"), {"PYSPEC_CACHE": str(venv / "cache")}
    server = StdioServerParameters(command=python, args=["-m", "pyspec", "mcp"], cwd=folder, env=cache)
    async with Client(server) as client:
        return str((await client.call_tool("check", {"text": LOCK})).content)
