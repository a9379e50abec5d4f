"""`make bench`: the CPU time and peak memory of comparing two binary logs of a million transactions each."""

import sys
from pathlib import Path

import pytest

from tests.bench.peers import measured
from tests.observe.binlog.synthetic import cluster

pytestmark = pytest.mark.bench


@pytest.mark.parametrize("system", ["mariadb", "mysql"])
def test_a_million_transactions(system: str, tmp_path: Path) -> None:
    sources = cluster(tmp_path, system, "1:1-1000000", "1:1-999800 2:999801@2000000")
    program = "import sys; from pyspec import run; print(run.observe(sys.argv[1], sys.argv[2:]).text)"
    output, seconds, _, peak = measured([sys.executable, "-c", program, system, *map(str, sources)])
    print(f"\n{system}: {seconds:.1f} CPU seconds, {peak / 1e6:.0f} MB")
    assert "db2 lacks 200 transactions" in output
