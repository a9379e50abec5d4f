"""The shards of `make nightly` together run every test once, and with `--no-skips` a skip is a failure."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.processes

ROOT = Path(__file__).resolve().parent.parent
SWEEP = """import pytest

@pytest.mark.parametrize("seed", range(9))
def test_sweep(seed): pass

def test_one(): pass
def test_another(): pass
"""
SKIPS = """import pytest

@pytest.mark.skipif(True, reason="no etcd")
def test_marked(): pass

def test_called(): pytest.skip("no Chromium")
def test_generated(): pytest.skip("the prover cannot encode this action")

@pytest.mark.xfail
def test_known(): assert False
"""


def pytest_in(folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-p", "tests.nightly", "-q", "-rA", *words]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)


def test_shards_run_each_test_once_and_split_sweeps_evenly(tmp_path: Path) -> None:
    (tmp_path / "test_a.py").write_text(SWEEP)
    shards = [re.findall(r"PASSED (\S+)", pytest_in(tmp_path, f"--shard={n}/3").stdout) for n in (1, 2, 3)]
    passed = [test for shard in shards for test in shard]
    assert len(passed) == len(set(passed)) == 11
    assert [sum("test_sweep" in test for test in shard) for shard in shards] == [3, 3, 3]


def test_a_shard_out_of_range_is_a_usage_error(tmp_path: Path) -> None:
    assert "invalid shard value: '0/3'" in pytest_in(tmp_path, "--shard=0/3").stderr


def test_skipped_tests_and_modules_fail(tmp_path: Path) -> None:
    (tmp_path / "test_a.py").write_text(SKIPS)
    (tmp_path / "test_b.py").write_text("import pytest\npytest.importorskip('no_such_package')\n")
    assert "4 skipped, 1 xfailed" in pytest_in(tmp_path).stdout
    strict = pytest_in(tmp_path, "--no-skips", "--continue-on-collection-errors")
    assert strict.returncode == 1
    assert "1 failed, 1 skipped, 1 xfailed, 2 errors" in strict.stdout
    assert "skipped under --no-skips: no etcd" in strict.stdout
