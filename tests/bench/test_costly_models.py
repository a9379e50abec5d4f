"""`make bench`: the longest searches and `make check`, against release 0.3.0 on that release's specifications."""

import json
import statistics
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.bench.peers import ROOT, measured
from tests.bench.versions import RELEASE, Version
from tests.stored.releases import checkout

pytestmark = pytest.mark.bench

COSTLIEST = (
    *("raft_membership deep", "raft_core deep", "raft_sessions deep", "raft_membership_core deep", "zab deep"),
    *("crdt_op deep", "two_phase_commit deep", "binlog three", "pbft deep", "raft_applied_config deep"),
)
#: The release left out forged messages that these can send (docs/upgrading.md), so it searched other states.
CORRECTED = ("pbft_messages", "tendermint")


@pytest.fixture
def versions(tmp_path, monkeypatch):
    release = checkout(RELEASE, tmp_path / "release", ("pyspec", "specs"))
    (tmp_path / "specs").symlink_to(release / "specs")
    monkeypatch.chdir(tmp_path)
    return Version(release, tmp_path / "old"), Version(ROOT, tmp_path / "new")


def run_check(version, *words):
    """The report, the CPU seconds and the seconds by the clock."""
    output, cpu, wall, _ = measured([sys.executable, "-m", "pyspec", "check", "--json", *words], **version.environment)
    return json.loads(output), cpu, wall


def format_ratios(to_release, of_threads, of_processes):
    return f"{to_release:8.2f}{of_threads:13.2f}{of_processes:15.2f}"


def test_searches(publish, versions):
    old, new = versions
    ratios = []
    print(f"{'CPU seconds':28}{'states':>12}{'0.3.0':>8}{'now':>8}{'ratio':>8}{'two threads':>13}{'two processes':>15}")
    for row in COSTLIEST:
        name, model = row.split()
        words = (f"specs/{name}.pspec", "-m", model, "--no-cache", "--threads")
        runs = [run_check(version, *words, count) for version, count in zip((old, new, new, new), "1112")]
        reports, cpu, wall = zip(*runs)
        assert len({(report["distinct"], report["generated"], report["depth"]) for report in reports}) == 1
        with ThreadPoolExecutor() as pool:
            pair = [pool.submit(run_check, new, *words, "1") for _ in range(2)]
        ratios.append((cpu[1] / cpu[0], wall[2] / wall[3], sum(wall[2] / run.result()[2] for run in pair)))
        print(f"{row:28}{reports[0]['distinct']:12,}{cpu[0]:8.1f}{cpu[1]:8.1f}{format_ratios(*ratios[-1])}")
    print(f"{'geometric mean':56}{format_ratios(*map(statistics.geometric_mean, zip(*ratios)))}")
    publish("The costliest models")


def test_library(publish, versions, tmp_path):
    paths = [str(path) for path in sorted(tmp_path.glob("specs/*.pspec")) if path.stem not in CORRECTED]
    seconds = []
    for name, version in zip(("0.3.0", "now", "now, unchanged"), (*versions, versions[1])):
        found, cpu, wall = run_check(version, "--flaws", "--named-only", "-m", "ci*", *paths)
        seconds.append(cpu)
        counts = f"{len(found['results'])} models, {sum(len(group['flaws']) for group in found['flaws'])} flaws"
        print(f"{name:16}{counts}: {wall:6.1f} s, {cpu:6.1f} CPU s, ratio {cpu / seconds[0]:.2f}")
    publish("The library")
