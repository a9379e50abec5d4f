"""`pyspec cluster replace`: no acknowledged write is lost, and the command says what it needs."""

import contextlib
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from impl.raft.messages import CODEC, Hard
from impl.shared.causal.broadcast import Packets, Snapshot
from impl.xdcr import Purge
from pyspec.runtime.commands.cluster import main
from pyspec.runtime.core import protocol
from pyspec.runtime.core.effects import Persist, Request
from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.core.replacing import FromPeers, Inconsistent
from pyspec.runtime.processes import cluster, plan, replacement
from pyspec.runtime.storage import backup
from pyspec.runtime.storage.store import Write
from pyspec.runtime.storage.volumes import Volumes
from tests.impl.live import Live, running
from tests.impl.load import ASYNCHRONOUS, Writer

NODES = ("n1", "n2", "n3")
SNAPSHOTS = {"compact_entries": 20, "keep_entries": 5}
OPTIONS: dict[str, dict[str, Any]] = {
    **dict.fromkeys(("raft", "multi_paxos", "zab", "replica_set", "binlog", "galera"), SNAPSHOTS),
    "xdcr": {"purge_ticks": 10},
}


def replace(live: Live, node: str, *options: str) -> str:
    """Run the command, and return the name of the new node."""
    command = [sys.executable, "-m", "pyspec", "cluster", "replace", node, *options, "--folder", str(live.folder)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    live.plan = plan.load(live.folder)
    live.nodes = tuple(live.plan.clients)
    return done.stdout.split()[0]


def refusal(folder: Path, *words: str) -> str:
    """Return the message with which the command refuses."""
    done = CliRunner().invoke(main, ["replace", *words, "--folder", str(folder)])
    assert done.exit_code == 2, done.output
    return done.output


def destroy(live: Live, node: str) -> None:
    """Kill a node and overwrite its data."""
    live.kill(node)
    for path in (live.folder / node / "data").rglob("*-*"):
        if path.is_file():
            path.write_bytes(b"garbage" * 100)


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.slow) for name in protocol.names() if name != "redlock"]
)
def test_every_node_in_turn_is_replaced_under_load(name: str, tmp_path: Path) -> None:
    """The leader goes first. In the end no node has its first disk, so the replacements hold everything."""
    size = protocol.find(name).nodes
    with running(tmp_path, name, size, password="sesame", options=OPTIONS.get(name)) as live, Writer(live) as writer:
        left = list(live.nodes)
        while left:
            writer.more()
            leaders = [view.get("leader") for view in cluster.status(tmp_path).values()]
            victim = next((node for node in left if node in leaders), left[0])
            left.remove(victim)
            with writer.held if name in ASYNCHRONOUS else contextlib.nullcontext():
                if name in ASYNCHRONOUS:
                    writer.everywhere(live.nodes)
                destroy(live, victim)
            address = live.plan.clients[victim]
            new = replace(live, victim)
            assert live.plan.clients[new] == address
        writer.more()
        writer.everywhere(live.nodes)
        for node, view in cluster.status(tmp_path).items():
            assert not view.get("faulty")
            assert "peer_refused" not in live.log(node)


@pytest.mark.processes
@pytest.mark.parametrize(
    "name", ["multi_paxos", *(pytest.param(one, marks=pytest.mark.slow) for one in ("zab", "raft"))]
)
def test_a_write_that_only_the_lost_node_and_a_stopped_one_have_survives(name: str, tmp_path: Path) -> None:
    """Restarted empty, n2 would form a majority with n3, and neither has the write."""
    with running(tmp_path, name) as live:
        live.kill("n3")
        assert live.patiently("n1", "SET", "precious", "yes")
        live.kill("n1")
        destroy(live, "n2")
        live.start("n3")
        assert "needs a majority of the nodes to run without it: restart n1" in refusal(tmp_path, "n2")
        live.start("n1")
        new = replace(live, "n2")
        live.kill("n1")
        assert live.patiently(new, "KEYS", "*") == [b"precious"]
        assert (tmp_path / "n2" / ("data" if name == "raft" else "data.replaced-1") / "owner").exists()


@pytest.mark.slow
@pytest.mark.parametrize("name", ["raft", "zab", "binlog"])
def test_a_cluster_of_two_is_repaired_while_it_is_stopped(name: str, tmp_path: Path) -> None:
    with running(tmp_path, name, 2) as live:
        with Writer(live) as writer:
            writer.more()
        destroy(live, "n1")
        assert "stop the cluster with `pyspec cluster down`" in refusal(tmp_path, "n1")
        cluster.stop(tmp_path)
        assert replace(live, "n1") == "n1"
        with Writer(live, writer.number) as later:
            later.more()
        writer.everywhere(live.nodes)
        later.everywhere(live.nodes)


@pytest.mark.slow
def test_two_damaged_nodes_of_five_are_replaced(tmp_path: Path) -> None:
    with running(tmp_path, "replica_set", 5) as live, Writer(live) as writer:
        writer.more()
        victims = [live.leader()]
        victims.append(next(node for node in live.nodes if node not in victims))
        for node in victims:
            destroy(live, node)
        for node in victims:
            replace(live, node)
        writer.more()
        writer.everywhere(live.nodes)


@pytest.mark.slow
def test_a_replaced_replica_completes_no_read_quorum_without_the_writes_it_had(tmp_path: Path) -> None:
    with running(tmp_path, "vector_clock", options={"gossip_ticks": 10**6}) as live:
        live.kill("n3")
        assert live.patiently("n1", "SET", "w1", "1")
        live.kill("n1")
        live.kill("n2")
        shutil.rmtree(tmp_path / "n2")
        live.start("n3")
        replace(live, "n2")
        _, siblings = live.patiently("n3", "GET", "w1")
        assert set(siblings) == {b"1"}  # a SET that timed out and was repeated leaves two


def test_a_redlock_master_stays_down_for_the_longest_lease(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster.create(tmp_path, "redlock", 3, 0)
    assert "give the longest lease that clients take as --lease SECONDS" in refusal(tmp_path, "n1")
    steps: list[Any] = []
    monkeypatch.setattr(cluster, "stop_nodes", lambda folder, names: steps.append(names))
    monkeypatch.setattr(time, "sleep", steps.append)
    monkeypatch.setattr(replacement.Job, "start", lambda job, node: steps.append(node))
    replacement.replace_node(tmp_path, "n1", 30)
    assert steps == [["n1"], 30, "n1"]


@pytest.mark.slow
def test_a_redlock_master_is_replaced_under_load(tmp_path: Path) -> None:
    with running(tmp_path, "redlock") as live, Writer(live) as writer:
        assert live.patiently("n1", "SET", "lock", "first", "NX", "PX", 1000)
        destroy(live, "n1")
        replace(live, "n1", "--lease", "1")
        assert live.patiently("n1", "SET", "lock", "second", "NX", "PX", 1000)
        writer.more()
        writer.everywhere(("n2", "n3"))


def test_the_command_says_what_it_needs(tmp_path: Path) -> None:
    for name, size, words, message in (
        ("raft", 1, ("n1",), "its data can only come from a backup"),
        ("zab", 3, ("n1",), "restart n2, n3"),
        ("crdt_op", 3, ("n1",), "needs the data of n2"),
        ("raft", 2, ("n1",), "n2/data is missing or was emptied"),
        ("crdt_set", 3, ("n9",), "no node 'n9'"),
        ("galera", 3, ("n1", "--lease", "5"), "--lease does not apply"),
    ):
        folder = tmp_path / f"{name}{size}"
        cluster.create(folder, name, size, 0)
        (folder / "n2" / "data" / "log-00000000").unlink(missing_ok=True)
        assert message in refusal(folder, *words)
        assert not list(folder.glob("n*/data.*"))


@pytest.mark.processes
def test_the_dead_primary_of_an_idle_pbft_cluster_is_replaced(tmp_path: Path) -> None:
    with running(tmp_path, "pbft", 4) as live:
        live.kill("n1")
        assert replace(live, "n1") == "n1"


def seeded(name: str, *donors: tuple[Any, ...], random: int = 1) -> Any:
    """Return the state of n1 after it was rebuilt from these records."""
    core, setup = protocol.find(name), Setup("n1", NODES)
    assert isinstance(core.replacing, FromPeers)
    return core.boot(setup, core.replacing.seed(setup, donors, random), 0, 1)[0]


def written(name: str, node: str, *commands: tuple[bytes, ...]) -> tuple[Any, ...]:
    """Return the records of a new node after some commands."""
    core = protocol.find(name)
    state, effects = core.boot(Setup(node, NODES), (), 0, 1)
    effects += core.step(state, Request(1, commands))[1]
    return tuple(record for effect in effects if isinstance(effect, Persist) for record in effect.records)


def test_a_replaced_counter_has_new_actor_names_and_the_counts_of_all_peers() -> None:
    donors = [written("crdt_counter", node, (b"INCR", b"c")) for node in ("n2", "n3")]
    first, second = seeded("crdt_counter", *donors), seeded("crdt_counter", *donors, random=2**32 - 1)
    assert first.held(b"c") == (("n2.1", 1, 0), ("n3.1", 1, 0))
    assert 10**8 < first.life < second.life < 2**30  # vector_clock shifts it by 32 bits, and peers accept 62


def test_a_replaced_causal_node_goes_on_after_the_last_of_its_packets_that_any_peer_has() -> None:
    (own,) = written("causal_crdt", "n1", (b"INCR", b"a"), (b"INCR", b"a"))
    busy = (*written("causal_crdt", "n2", *[(b"INCR", b"b")] * 5), Packets(own.packets[:1]))
    state = seeded("causal_crdt", busy, (own,))
    assert (state.delivered, dict(state.data)) == ((2, 5, 0), {b"a": 2, b"b": 5})
    with pytest.raises(Inconsistent):
        seeded("causal_crdt", busy, (Snapshot((2, 0, 0), 2, ((b"a", 2),), ()),))


def test_a_replaced_xdcr_cluster_does_not_bring_back_a_purged_document() -> None:
    behind = written("xdcr", "n2", (b"SET", b"gone", b"value"))
    purged = Purge(2, ((b"gone", (2, 5, "n3.1", None)),), (2, 5))
    for donors in ((behind, (purged,)), ((purged,), behind)):
        state = seeded("xdcr", *donors)
        assert (state.held(b"gone"), state.purge) == (None, purged)


def test_a_running_node_is_read_with_all_that_was_durable(tmp_path: Path) -> None:
    volumes, durable = Volumes(tmp_path / "data", CODEC), [0]
    volumes.load()

    def work() -> None:
        for term in range(1, 300):
            record = Hard(term, None)
            if term % 11 == 0:
                volumes.save(volumes.begin(), [(record,)])
            else:
                volumes.write(Write((), (record,)) if term % 7 == 0 else Write((record,)))
            durable[0] = term

    thread = threading.Thread(target=work)
    thread.start()
    while thread.is_alive():
        least = durable[0]
        terms = [record.term for record in backup.read(tmp_path / "data", CODEC)] or [0]
        assert terms == list(range(terms[0], terms[-1] + 1)) and terms[-1] >= least
    volumes.close()
    assert durable == [299]
