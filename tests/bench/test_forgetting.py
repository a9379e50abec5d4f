"""`make bench`: models with `forget` lines, against the same models without them in 0.5.0."""

import json
import re
import shutil
import sys

import pytest

from tests.bench.peers import ROOT, measured
from tests.bench.versions import Version
from tests.stored.releases import checkout

pytestmark = pytest.mark.bench

BEFORE_FORGETTING = "09614407"
MODELS = (("raft", "three_terms"), ("replica_set_messages", "two_entries"), ("multi_paxos", "four_ballots"))
MOST_STATES = 25_000_000
#: `measured` accepts only the exit code 0, and a spent budget gives 3.
ACCEPTING_BUDGET = ["/bin/sh", "-c", '"$@" || [ $? = 3 ]', "sh"]


def measure(version, path, model):
    """The columns of one search, and its CPU seconds."""
    words = ["check", str(path), "-m", model, "--json", "--threads", "1", "--max-states", str(MOST_STATES)]
    output, cpu, _, peak = measured(
        [*ACCEPTING_BUDGET, sys.executable, "-P", "-m", "pyspec", *words], **version.environment
    )
    report = json.loads(output)
    assert report["verdict"] == ("incomplete" if report["stopped_by"] else "holds")
    return f"{report['distinct']:13,}{'+' if report['stopped_by'] else ' '}{cpu:7.1f}{peak / 1e6:6.0f}", cpu


def test_forgetting(tmp_path, publish):
    earlier = Version(checkout(BEFORE_FORGETTING, tmp_path / "release", ("pyspec", "specs")), tmp_path / "earlier")
    current = Version(ROOT, tmp_path / "current")
    plain = shutil.copytree(ROOT / "specs", tmp_path / "specs")
    print(f"{'':33}{'0.5.0 states':>13}{'CPU s':>8}{'MB':>6}{'states':>13}{'CPU s':>8}{'MB':>6}{'faster':>8}")
    for protocol, model in MODELS:
        path = plain / f"{protocol}.pspec"
        path.write_text(re.sub(r"    (forget m in|expect \d).*", "", path.read_text()))
        before, slow = measure(earlier, path, model)
        after, fast = measure(current, ROOT / "specs" / path.name, model)
        print(f"{f'{protocol} {model}':33}{before}{after}{slow / fast:8.1f}")
    publish("Forgetting")
