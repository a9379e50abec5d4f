"""`make bench`: checked steps per CPU second, and what a process for each run costs.

`BENCH_RUNS` sets the length of each search.
"""

import json
import logging
import os
import shutil
import subprocess
import sys
from contextlib import nullcontext
from functools import partial
from statistics import median

import pytest

from pyspec.base import user_modules
from pyspec.base.fixed_hash import with_fixed_hash
from pyspec.codecheck import campaign
from pyspec.codecheck.isolation import read_cpu_seconds
from pyspec.codecheck.schedule import FORM
from pyspec.codecheck.searching.search import attempt, prepared, search
from pyspec.sim.hooks.replacing import binding_simulated_functions
from pyspec.sim.simulation import parent_folder
from tests.bench.peers import ROOT, measured, side_by_side

pytestmark = pytest.mark.bench

RUNS = int(os.environ.get("BENCH_RUNS", "40"))
EXAMPLES = {
    "primary-backup": ("primary_backup/test_replica.py", "TestReplica"),
    "the HTTP store": ("http_store/test_store.py", "TestStore"),
    "Redis: the fenced lock": ("services/test_lock.py", "TestFencedLock"),
    "ZooKeeper: the fenced leader": ("services/test_leader.py", "TestFencedLeader"),
    "MongoDB: the repaired increment": ("services/test_increment.py", "TestIncrementOnce"),
}


def test_checked_steps(publish, tmp_path, monkeypatch):
    # The Go example finds its library by a relative path.
    shutil.copytree(ROOT / "pyspec/sdk/go", tmp_path / "pyspec/sdk/go")
    monkeypatch.chdir(shutil.copytree(ROOT / "docs/examples", tmp_path / "docs/examples"))
    commands = {"primary-backup": f"primary_backup/test_replica.py --runs {RUNS}"}
    if shutil.which("go"):
        subprocess.run(["go", "build", "-o", "node", "."], cwd="etcd_raft", check=True)
        commands["etcd's Raft"] = f"etcd_raft/test_etcd_raft.py --runs {RUNS}"

    def measure_rate(command):
        words = [sys.executable, "-m", "pyspec", "refine", *command.split(), "--jobs", "1", "--json"]
        output, seconds, *_ = measured(words)
        return json.loads(output)["checks"][0]["steps"] / seconds

    measure_rate("primary_backup/test_replica.py --runs 1")  # fills the caches
    print(f"{'steps per CPU second':>40}")
    for title, command in commands.items():
        print(f"{title:24}{median(measure_rate(command) for _ in range(3)):16,.0f}")
    publish("Checking your code")


def time_run(file, name, forks, progress):
    logging.disable()
    with binding_simulated_functions(FORM):
        cls = user_modules.parse(str(ROOT / "docs/examples" / file), name).load()
    adapter = prepared(cls)
    adapter.isolation.forks = forks
    with binding_simulated_functions(FORM) if forks else nullcontext():
        timescales = campaign.timescales_of(adapter)
        began = read_cpu_seconds()
        totals = search(adapter, lambda plan: partial(attempt, cls, plan), 0, timescales, lambda t: t.runs < RUNS)
    assert totals.failed is None, totals.failed.failure
    return 1000 * (read_cpu_seconds() - began) / totals.runs


def test_cost_of_forking():
    """`pytest -s` shows the table."""
    print(f"{'CPU ms for a run':34}{'in one process':>16}{'forked':>8}{'ratio':>8}")
    for title, example in EXAMPLES.items():
        in_new_process = partial(with_fixed_hash, progress=print, temporary=parent_folder(), interactive=False)
        shared, forked = side_by_side(in_new_process, [partial(time_run, *example, forks) for forks in (False, True)])
        print(f"{title:34}{shared:16.0f}{forked:8.0f}{forked / shared:8.2f}")
