"""A cluster's folder is private, a node without its data does not start, and default quorums overlap."""

import shutil
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from impl import vector_clock
from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.processes import certs, cluster, plan
from pyspec.runtime.processes.plan import PlanError
from tests.impl.queue_node import list_untracked

pytestmark = pytest.mark.processes


def run_cluster(folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "pyspec", "cluster", *words, "--folder", str(folder)]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)


@pytest.mark.parametrize("words", ["restart n2", "node n2", "up raft --seconds 1"])
@pytest.mark.parametrize("lost", ["n2", "n2/data", "n2/data/log-00000000"])
def test_a_node_without_its_data_does_not_start(tmp_path: Path, lost: str, words: str) -> None:
    cluster.create(tmp_path, "raft", 3, 0)
    (tmp_path / "n2" / "data" / "lost+found").mkdir()
    (tmp_path / lost).rename(tmp_path / "elsewhere")
    done = run_cluster(tmp_path, *words.split())
    assert done.returncode == 2
    assert "pyspec cluster replace n2" in done.stderr
    assert not list(tmp_path.glob("*/pid"))


def test_a_node_of_an_earlier_release_may_have_stored_nothing(tmp_path: Path) -> None:
    node = cluster.create(tmp_path, "redlock", 3, 0).node(tmp_path, "n1")
    for name in ("n1/data/log-00000000", "n1.created"):
        (tmp_path / name).unlink()
    node.check_data()
    node.mark_created()
    (node.data / "log-00000000").unlink()
    with pytest.raises(PlanError, match="has lost its data"):
        node.check_data()


def test_a_new_plan_gives_no_folder_to_a_node_of_the_old_cluster(tmp_path: Path) -> None:
    cluster.create(tmp_path, "raft", 3, 0)
    shutil.rmtree(tmp_path / "n2")
    cluster.create(tmp_path, "raft", 3, 0)
    with pytest.raises(PlanError, match="has lost its data"):
        cluster.start(tmp_path, "n2")


@pytest.mark.parametrize("name", [".cluster", "."])
def test_git_and_other_users_get_no_keys_or_data(tmp_path: Path, name: str) -> None:
    tmp_path.chmod(0o755)
    (tmp_path / "notes.txt").touch()
    (tmp_path / ".gitignore").write_text("*.pyc")
    folder = tmp_path / name
    started = run_cluster(folder, "up", "raft", "--nodes=1", "--port=0", "--password=x", "--traces", "--seconds=0")
    assert started.returncode == 0
    cluster.grow(folder)
    certs.make(tmp_path / "spare", ("a",))
    (tmp_path / "notes.pyc").touch()
    assert list_untracked(tmp_path) == [".gitignore", "notes.txt"]
    modes = {stat.S_IMODE((folder / part).stat().st_mode) for part in ("certs", "n1", "n2", "traces")}
    assert modes == {0o700}
    assert stat.S_IMODE(tmp_path.stat().st_mode) == 0o755


@pytest.mark.parametrize("size", range(1, 10))
def test_the_default_quorums_of_siblings_overlap(size: int) -> None:
    state, _ = vector_clock.PROTOCOL.boot(Setup("n0", tuple(f"n{number}" for number in range(size))), (), 0, 1)
    assert size < state.read_quorum + state.write_quorum <= size + 2


@pytest.mark.parametrize("address", ["[::1]:7391", "::1:7391"])
def test_an_address_may_be_of_ipv6(address: str) -> None:
    assert plan.parse_address(address) == ("::1", 7391)
