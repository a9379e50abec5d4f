"""`make bench`: checked steps per CPU second of `pyspec refine`, against the commit before `then`.

Both versions run that commit's examples, at once. It needs Go and essential-paxos (docs/examples/libraries).
`BENCH_RUNS` sets the length of each search.
"""

import compileall
import importlib.util
import json
import os
import shutil
import subprocess
import sys
from functools import partial
from statistics import geometric_mean

import pytest

from tests.bench.peers import ROOT, measured, side_by_side
from tests.stored.releases import checkout

pytestmark = pytest.mark.bench

BASELINE = "09614407"
RUNS = int(os.environ.get("BENCH_RUNS", "40"))
ADAPTERS = {
    "primary-backup": "primary_backup/test_replica.py",
    "etcd's Raft": "etcd_raft/test_etcd_raft.py",
    "essential-paxos": "libraries/test_essential_paxos.py",
}


def measure_rate(source, adapter, runs):
    words = [sys.executable, "-m", "pyspec", "refine", adapter, "--runs", str(runs), "--jobs", "1", "--json"]
    path = os.pathsep.join(filter(None, [str(source), os.environ.get("PYTHONPATH")]))
    output, seconds, *_ = measured(words, PYTHONPATH=path)
    (check,) = json.loads(output)["checks"]
    assert check["verdict"] == "passed"
    return check["steps"] / seconds


def test_checked_steps_against_the_baseline(tmp_path, monkeypatch):
    if not shutil.which("go") or importlib.util.find_spec("paxos") is None:
        pytest.skip("it needs Go and essential-paxos")
    baseline = checkout(BASELINE, tmp_path / "baseline", ("pyspec", "specs", "impl", "refinement", "docs/examples"))
    monkeypatch.chdir(baseline / "docs/examples")
    subprocess.run(["go", "build", "-o", "node", "."], cwd="etcd_raft", check=True)
    for source in (baseline, ROOT):
        compileall.compile_dir(source / "pyspec", quiet=2)
        measure_rate(source, ADAPTERS["primary-backup"], 1)  # fills the caches
    print(f"{'steps per CPU second':24}{BASELINE:>10}{'now':>8}{'ratio':>8}")
    ratios = []
    for title, adapter in ADAPTERS.items():
        old, new = side_by_side(partial(measure_rate, adapter=adapter, runs=RUNS), (baseline, ROOT))
        ratios.append(new / old)
        print(f"{title:24}{old:10,.0f}{new:8,.0f}{new / old:8.2f}")
    print(f"{'geometric mean':42}{geometric_mean(ratios):8.2f}")
