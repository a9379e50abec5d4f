"""`make bench`: what users wait for.

Each figure is the median CPU time of the whole process, with its compiler.
"""

import itertools
import shutil
from pathlib import Path
from statistics import median

import pytest

from tests.bench.peers import ROOT
from tests.bench.versions import Version

pytestmark = pytest.mark.bench

TRIALS = 3
PROVED = "fenced_lock lease redlock_timers pbft_certificates two_phase_commit voting paxos raft_core"
PROVED_ALONE = (
    "raft_membership_core multi_voting replica_set zab_core redis_lock redlock galera crdt_set crdt_map "
    "multi_value_register pbft_core proofs/binlog_durability"
)
COUNTER = """---- MODULE Counter ----
EXTENDS Naturals
VARIABLE n
Init == n = [i \\in 1..3 |-> 0]
Next == \\E i \\in 1..3 : n' = [n EXCEPT ![i] = (@ + 1) % 5]
Small == \\A i \\in 1..3 : n[i] < 5
====
"""


@pytest.fixture
def show(tmp_path, monkeypatch):
    """A function that prints a row, given how to time it."""
    shutil.copytree(ROOT / "specs", tmp_path / "specs")
    monkeypatch.chdir(tmp_path)
    version = Version(ROOT, tmp_path / "cache")

    def print_row(work, time, trials=TRIALS):
        print(f"{work:44}{median(time(version) for _ in range(trials)):8.2f}")

    print(f"{'CPU seconds':>52}")
    return print_row


def uncached(*commands):
    return lambda version: version.time_uncached(*commands)


def repeated(command):
    def time_second_run(version):
        version.time_command(command)
        return version.time_command(command)

    return time_second_run


def test_commands(publish, show):
    Path("Counter.tla").write_text(COUNTER)
    Path("Counter.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Small\n")
    raft = Path("specs/raft/raft.pspec")
    text = raft.read_text()
    bounds = itertools.count(10)

    def time_comment_edit(version):
        raft.write_text(f"{text}\n# {next(bounds)}\n")
        return version.time_command(f"check {raft} -m ci")

    def time_edit(version, options="-m ci"):
        raft.write_text(f"{text}\ninvariant added: all s in Server: s.commit <= len(s.log) * {next(bounds)}\n")
        return version.time_command(f"check {raft} {options}")

    def time_action_edit(version):
        guard = "when mode == leader and len(log) < LENGTH"
        assert guard in text
        raft.write_text(text.replace(guard, f"{guard} and term != {next(bounds)}"))
        return version.time_command(f"check {raft} -m ci")

    commit = "specs/two_phase_commit/two_phase_commit.pspec"
    machine = f"diagram {raft} --machine -o out.svg"
    show("Python with click", lambda version: version.time_python("-c", "import click"), trials=9)
    show("--help", repeated("--help"))
    show("list", repeated("list"))
    show("check raft, unchanged", repeated(f"check {raft}"))
    show("check raft, an edited invariant", lambda version: time_edit(version, ""))
    show("the same, -m ci", time_edit)
    show("the same, an edited comment", time_comment_edit)
    show("the same, an edited action", time_action_edit)
    show("diagram raft --machine", uncached(machine))
    show("the same, unchanged", repeated(machine))
    show("check two_phase_commit", uncached(f"check {commit}"))
    show("the same, -m six", uncached(f"check {commit} -m six"))
    show("diagram of that, --by", uncached(f"diagram {commit} -m six --by 'r in RM: phase[r], decision' -o out.svg"))
    show("check of a small TLA+ module", uncached("check Counter.tla"))
    publish("Commands")


def test_proofs(publish, show):
    def prove(names, options=""):
        return f"prove --no-search {options} " + " ".join(names.split())

    show("prove paxos", uncached(prove("paxos")))
    show("20 proofs of `make prove`", uncached(prove(PROVED), prove(PROVED_ALONE, "--no-refinement")))
    publish("Proofs")
