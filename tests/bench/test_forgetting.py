"""`make bench`: models with `forget` lines, against the same models without them."""

import json
import re
import sys

import pytest

from tests.bench.peers import ROOT, measured
from tests.bench.versions import Version
from tests.library import copy_library, library_path

pytestmark = pytest.mark.bench

#: Each with its constants, and the states after which the plain model is stopped. It needs over a CPU minute for these.
MODELS = (
    ("raft", "two_entries", (), 30_000_000),
    ("replica_set_messages", "two_terms", ("-c", "TERMS=3"), 90_000_000),
    ("multi_paxos", "four_ballots", ("-c", "LAST=4"), 90_000_000),
)
#: `measured` accepts only the exit code 0, and a spent budget gives 3.
ACCEPTING_BUDGET = ["/bin/sh", "-c", '"$@" || [ $? = 3 ]', "sh"]


def measure(version, path, options):
    """The columns of one search, and its CPU seconds."""
    words = ["check", str(path), "--json", "--threads", "1", "--no-hunt", *options]
    output, cpu, _, peak = measured(
        [*ACCEPTING_BUDGET, sys.executable, "-P", "-m", "pyspec", *words], **version.environment
    )
    report = json.loads(output)
    assert report["verdict"] == ("incomplete" if report["stopped_by"] else "holds")
    return f"{report['distinct']:13,}{'+' if report['stopped_by'] else ' '}{cpu:7.1f}{peak / 1e6:6.0f}", cpu


def test_forgetting(tmp_path, publish):
    current = Version(ROOT, tmp_path / "current")
    print(f"{'':39}{'without':>13}{'CPU s':>8}{'MB':>6}{'states':>13}{'CPU s':>8}{'MB':>6}{'faster':>8}")
    for protocol, model, consts, most_states in MODELS:
        options = ["-m", model, *consts, "--max-states", str(most_states)]
        path = copy_library(tmp_path, protocol)
        path.write_text(re.sub(r"    (forget m in|expect \d).*", "", path.read_text()))
        before, slow = measure(current, path, options)
        after, fast = measure(current, library_path(protocol), options)
        print(f"{' '.join((protocol, model, *consts[1:])):39}{before}{after}{slow / fast:8.1f}")
    publish("Forgetting")
