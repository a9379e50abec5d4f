"""The main commands work with no extra and no other program, not even a C compiler. CI runs this on every Python."""

from pathlib import Path

import pytest
import redis

from tests.installed.commands import SCRIPTS, run_pyspec
from tests.waiting import WAIT_LIMIT

TALLY = """import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor

import pyspec


class Tally:
    def __init__(self):
        self.guard = {guard}
        self.pool = ThreadPoolExecutor(3)
        self.count = 0
        self.tickets = []

    def issue(self):
        with self.guard:
            ticket = self.count + 1
            self.count = ticket
            self.tickets.append(ticket)


@pyspec.implements(nodes=1, timescale=1, runs=20, steps=200)
class TestTally:
    def start(self, me):
        return Tally()

    def client(self, tally, random):
        for job in [tally.pool.submit(tally.issue) for _ in range(3)]:
            job.result()

    def view(self, tally):
        return dict(count=tally.count)

    def check(self, tallies):
        for tally in tallies.values():
            assert len(set(tally.tickets)) == len(tally.tickets), "a ticket was issued twice"
"""


@pytest.fixture(autouse=True)
def _hide_other_programs(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", str(SCRIPTS))
    monkeypatch.delenv("CC", raising=False)
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path / "cache"))


def test_check(tmp_path: Path) -> None:
    assert "holds" in run_pyspec(tmp_path, "check", "two_phase_commit")
    flawed = run_pyspec(tmp_path, "check", "two_phase_commit", "--flaw", "commits_early", exit_code=1)
    assert "Counterexample to consistent" in flawed


def test_prove(tmp_path: Path) -> None:
    assert "PROVED" in run_pyspec(tmp_path, "prove", "fenced_lock")


def test_diagram(tmp_path: Path) -> None:
    assert "candidate" in run_pyspec(tmp_path, "diagram", "raft", "--machine", "-f", "dot", "-o", "-")
    run_pyspec(tmp_path, "diagram", "two_phase_commit", "--flaw", "commits_early", "-o", "run.svg")
    assert "decide_commit" in (tmp_path / "run.svg").read_text(encoding="utf-8")


@pytest.mark.parametrize(("guard", "exit_code"), [("threading.Lock()", 0), ("contextlib.nullcontext()", 1)])
def test_refine_with_threads(tmp_path: Path, guard: str, exit_code: int) -> None:
    (tmp_path / "test_tally.py").write_text(TALLY.format(guard=guard))
    report = run_pyspec(tmp_path, "refine", "test_tally.py", "--seed", "0", "--jobs", "1", exit_code=exit_code)
    assert ("a ticket was issued twice" in report) == bool(exit_code)


def test_a_cluster_keeps_a_write_over_a_restart(tmp_path: Path) -> None:
    for expected in (1, 2):
        nodes = run_pyspec(tmp_path, "cluster", "up", "raft", "--port", "0", "--detach")
        try:
            port = int(nodes.split()[-1])
            with redis.Redis("127.0.0.1", port, socket_timeout=WAIT_LIMIT) as client:
                assert client.incr("visits") == expected
        finally:
            run_pyspec(tmp_path, "cluster", "down")
