"""`make bench`: checked steps of the Go examples, with the CPU time of Python and of the nodes' processes.

The peer is the same replica in version 1 of the node protocol. `BENCH_RUNS` sets the number of runs.
"""

import os
import shutil
import subprocess
from functools import partial
from pathlib import Path

import pytest

from pyspec.base.user_modules import Reference
from pyspec.codecheck import campaign
from pyspec.codecheck.processes import Command
from pyspec.codecheck.searching.search import attempt, prepared, search

pytestmark = pytest.mark.bench

HERE = Path(__file__).parent
EXAMPLES = HERE.parents[1] / "docs/examples"


def build(folder: Path, source: str, program: Path) -> Path:
    subprocess.run(["go", "build", "-o", program, source], cwd=folder, check=True)
    return program


def measure(title: str, example: type, program: Path, runs: int) -> float:
    """Prints and returns the steps per CPU second."""
    start = Command(program, *example.start.command[2:], tick=example.start.tick)
    cls = type(example.__name__, (example,), {"start": start})
    adapter = prepared(cls)
    timescales = campaign.timescales_of(adapter)
    start._pool.close()  # the time of a process counts when it has ended
    began = os.times()
    totals = search(adapter, lambda plan: partial(attempt, cls, plan), 0, timescales, lambda done: done.runs < runs)
    start._pool.close()
    user, system, nodes_user, nodes_system, _ = (end - begin for begin, end in zip(began, os.times()))
    assert totals.failed is None, totals.failed.failure
    python = (user + system) / totals.steps
    nodes = (nodes_user + nodes_system) / totals.steps
    rate = 1 / (python + nodes)
    print(f"{title:20} {totals.runs:5,} {totals.steps:8,} {python * 1e6:10.0f} {nodes * 1e6:9.0f} {rate:20,.0f}")
    return rate


@pytest.mark.skipif(shutil.which("go") is None, reason="go is not installed")
def test_steps_of_processes(publish, monkeypatch, tmp_path: Path) -> None:
    monkeypatch.syspath_prepend(EXAMPLES / "processes")
    monkeypatch.syspath_prepend(EXAMPLES / "etcd_raft")
    runs = int(os.environ.get("BENCH_RUNS", "200"))
    replica = Reference("test_processes", "TestReplica").load()
    etcd = Reference("test_etcd_raft", "TestEtcdRaft").load()
    print(f"{'':20} {'runs':>5} {'steps':>8} {'Python, µs':>10} {'nodes, µs':>9} {'steps per CPU second':>20}")
    old = measure("replica, version 1", replica, build(HERE, "replica_version1.go", tmp_path / "old"), runs)
    new = measure("replica, version 2", replica, build(EXAMPLES / "processes", ".", tmp_path / "new"), runs)
    measure("etcd's raft", etcd, build(EXAMPLES / "etcd_raft", ".", tmp_path / "etcd"), runs // 4)
    print(f"version 2 is {new / old:.1f} times as fast as version 1")
    publish("Nodes in other languages")
