"""`make bench`: the time of one edit, of reuse and of random walks."""

import shutil
import sys

import pytest

from tests.bench.commands import ran
from tests.bench.peers import ROOT, measured

pytestmark = pytest.mark.bench


def test_edit_to_verdict(tmp_path, publish):
    def cpu(*words):
        return measured([sys.executable, *words], PYSPEC_CACHE=str(tmp_path / "cache"))[1]

    def check(path, addition):
        with path.open("a") as file:
            file.write(addition)
        return cpu("-m", "pyspec", "check", str(path))

    start = min(cpu("-c", "import click") for _ in range(3))

    def show(what, times):
        print(f"{what:36}{min(times):5.2f} CPU s, ratio {min(times) / start:4.1f}")

    show("Python with click", [start])
    show("--help", [cpu("-m", "pyspec", "--help") for _ in range(3)])
    specs = shutil.copytree(ROOT / "specs", tmp_path / "specs")
    for name in ("two_phase_commit", "raft"):
        path = specs / f"{name}.pspec"
        show(f"{name}, a new invariant", [check(path, f"\ninvariant added_{n}: true\n") for n in range(3)])
        show(f"{name}, a new comment", [check(path, "# edited\n") for _ in range(3)])
        show(f"{name}, unchanged", [check(path, "") for _ in range(3)])
    publish("From an edit to its verdict")


def test_reuse(publish):
    for model in ("raft -m ci_four", "raft -m replication", "paxos -m three"):
        command = f"check {model} --no-cache --threads 1"
        *_, (one, on, _), (other, off, _) = (ran(command, PYSPEC_NO_REUSE=switch) for switch in ("", "1") * 2)
        assert (one["distinct"], one["generated"]) == (other["distinct"], other["generated"])
        print(f"{model:20} {one['distinct']:9,} states {on:6.2f} CPU s, without reuse {off:6.2f}: {on / off:.2f}")
    publish("Reuse")


def test_walks(publish):
    for model in ("two_phase_commit -c RM=9", "raft"):
        rates = []
        for engine, runs in (("native", 100_000), ("python", 200)):
            found, _, wall = ran(f"simulate {model} --engine {engine} --runs {runs}")
            rates.append(found["generated"] / wall)
        print(
            f"{model:25} {rates[0]:10,.0f} steps a second, in Python {rates[1]:7,.0f}: {rates[0] / rates[1]:.0f} times"
        )
    publish("Random walks")
