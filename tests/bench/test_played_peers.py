"""`make bench`: the CPU time of `pyspec refine` up to the report of a planted bug, with and without played peers.

`BENCH_SECONDS` limits each search.
"""

import math
import os
import resource
import subprocess
import sys
from statistics import median

import pytest

from tests.codecheck.peers.bugs import BUGS, plant

pytestmark = pytest.mark.bench

SECONDS = os.environ.get("BENCH_SECONDS", "60")


def time_to_bug(adapter):
    """Returns the CPU seconds of the command, with its shrinking; infinity if no run fails."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    words = [sys.executable, "-m", "pyspec", "refine", str(adapter), "--seconds", SECONDS, "--jobs", "1"]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    assert done.returncode in (0, 1, 3), done.stderr
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime if done.returncode == 1 else math.inf


@pytest.mark.parametrize("program", BUGS)
def test_time_to_a_bug(program, tmp_path):
    print(f"\n{program:28}{'played peers':>14}{'only copies':>14}")
    rows = []
    for bug in BUGS[program]:
        rows.append([time_to_bug(plant(tmp_path / f"{bug}{on}", program, bug, plays_peers=on)) for on in (True, False)])
        print(f"{bug:28}{rows[-1][0]:14.1f}{rows[-1][1]:14.1f}")
    played, copies = map(median, zip(*rows, strict=True))
    print(f"{'median':28}{played:14.1f}{copies:14.1f}")
    assert played < math.inf
