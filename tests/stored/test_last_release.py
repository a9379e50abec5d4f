"""The last release, taken from the git history, saves files, and today's commands use them."""

import os
import re
import shutil
import subprocess
import sys
from functools import partial

import pytest

from tests.stored.releases import RELEASES, ROOT, checkout

pytestmark = pytest.mark.slow


def run_command(source, command, exit_code=0):
    words = [sys.executable, "-P", "-m", "pyspec", *command.split()]
    environment = {**os.environ, "PYTHONPATH": str(source)}
    done = subprocess.run(words, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return done.stdout


run_today = partial(run_command, ROOT)


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    parts = ["pyspec", "impl", "specs", "docs", "pyproject.toml"]
    source = checkout(RELEASES[-1], tmp_path_factory.mktemp("release"), parts)
    # Each release simulates Redis only with the version of fakeredis that it pins.
    pin = re.search(r"fakeredis==[\d.]+", (source / "pyproject.toml").read_text(encoding="utf-8"))[0]
    subprocess.run(
        [sys.executable, "-m", "pip", "--quiet", "install", "--no-deps", "--target", source, pin], check=True
    )
    assert run_command(source, "--version") != run_today("--version")
    return source


@pytest.fixture
def run_release(release, tmp_path, monkeypatch):
    for system in ("raft", "paxos", "zookeeper", "two_phase_commit"):
        shutil.copytree(release / "specs" / system, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    return partial(run_command, release)


@pytest.mark.parametrize(
    ("example", "adapter"),
    [
        ("services", "test_lock.py::TestLock"),
        ("services", "test_leader.py::TestLeader"),
        ("services", "test_increment.py::TestIncrement"),
        ("primary_backup", "test_replica.py::TestReplica"),
    ],
)
def test_a_schedule_replays_with_the_same_events(example, adapter, release, run_release, tmp_path):
    shutil.copytree(release / "docs/examples" / example, tmp_path, dirs_exist_ok=True)
    for program in tmp_path.glob("replica.py"):  # the other examples have a bug already
        program.write_text(program.read_text().replace("os.fsync(folder)", "pass"))
    failure = run_release(f"refine {adapter} --jobs 1 --seed 0 --runs 300", exit_code=1)
    (replay,) = re.findall(r"^Replay: pyspec (.*)", failure, re.MULTILINE)

    def list_times(run):
        report = run(replay, exit_code=1)
        return re.findall(r"^ +(\d+\.\d{3}) ", report, re.MULTILINE)

    assert list_times(run_today) == list_times(run_release) != []


@pytest.mark.parametrize("name", ["raft", "paxos", "zab"])
def test_a_search_of_a_copy_resumes_with_its_pinned_counts(name, run_release, tmp_path):
    command = f"check {name}.pspec --engine native --threads 1"
    run_release(f"{command} --max-states 100 --checkpoint saved", exit_code=3)
    assert "as expected" in run_today(f"{command} --resume saved --verbose")
    assert not (tmp_path / "saved" / "earlier-1").exists()  # where a restart keeps the files


def test_a_generated_test_is_accepted(run_release):
    run_release("simulate two_phase_commit.pspec --runs 1 --save runs")
    assert "accepted" in run_today("trace validate two_phase_commit.pspec runs/run-00001.itf.json")


@pytest.mark.parametrize(
    ("command", "index"),
    [
        ("prove two_phase_commit.pspec --export saved", "index.json"),
        ("explore two_phase_commit.pspec --site saved", "pyspec-site.json"),
    ],
)
def test_a_folder_is_recognized_and_written_again(command, index, run_release, tmp_path):
    run_release(command)
    (written,) = (tmp_path / "saved").rglob(index)
    os.utime(written, (0, 0))
    run_today(command)
    assert written.stat().st_mtime > 0
