"""`make bench`: the speed and memory of validating Raft logs of different lengths.

The logs are in the shape of etcd-io/raft's trace events, with partitions and elections all the time; the mapping is the
one of the tests. The baseline is a process that only parses the same lines as JSON. CPU seconds and peak memory are
those of the whole child process. `BENCH_EVENTS=1000000` adds a log of about that many events.
"""

import json
import os
import sys
from dataclasses import dataclass
from pathlib import Path
from statistics import median

import pytest

from tests.bench.peers import ROOT, measured
from tests.conform.foreign import etcd_log

pytestmark = pytest.mark.bench
MAP = ROOT / "tests" / "conform" / "etcd.toml"
EVENTS_A_SECOND = 240
"""Of simulated time."""
TRIALS = 5
"""The two programs take turns, and the median of each counts."""
PARSE = "import json, sys\nfor line in open(sys.argv[1]): json.loads(line)"


@dataclass(frozen=True)
class Row:
    """One log: its events, CPU seconds of validating and of parsing it, peak bytes of validating."""

    events: int
    cpu: float
    parsing: float
    peak: int


def row(path: Path, events: int) -> Row:
    """Validate a log of about that many events, and parse it."""
    records = etcd_log(1, events / EVENTS_A_SECOND)
    with path.open("w") as file:
        file.writelines(json.dumps(record) + "\n" for record in records)
    command = ["-m", "pyspec", "trace", "validate", "specs/raft/raft.pspec", "--map", str(MAP), "--json", str(path)]
    validating = []
    parsing = []
    for _ in range(TRIALS):
        out, cpu, _, peak = measured([sys.executable, *command])
        found = json.loads(out)["traces"][0]
        assert found["verdict"] == "accepted" and found["events"] == len(records), found
        validating.append(cpu)
        parsing.append(measured([sys.executable, "-c", PARSE, str(path)])[1])
    return Row(len(records), median(validating), median(parsing), peak)


def test_trace_validation(tmp_path: Path, publish) -> None:
    longest = int(os.environ.get("BENCH_EVENTS", "100000"))
    sizes = sorted({10_000, min(100_000, longest), longest})
    rows = [row(tmp_path / "log.jsonl", events) for events in sizes]
    heads = ("events", "CPU s", "events/CPU s", "to parsing", "peak MB")
    lines = ["".join(f"{head:>14}" for head in heads)]
    for entry in rows:
        rate, ratio = f"{entry.events / entry.cpu:,.0f}", f"{entry.cpu / entry.parsing:.1f}"
        lines.append(f"{entry.events:>14,}{entry.cpu:>14.2f}{rate:>14}{ratio:>14}{entry.peak / 1e6:>14.0f}")
    print("\n\nlogs of a Raft against raft.pspec\n" + "\n".join(lines))
    publish("Trace validation")
