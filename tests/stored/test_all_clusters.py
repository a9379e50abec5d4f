"""Folders that f3dd30c wrote for all clusters open with everything in them, and rolling upgrades work."""

import contextlib
from dataclasses import replace
from pathlib import Path
from typing import Any

import pymongo
import pytest
from kazoo.client import KazooClient

from pyspec.runtime.core import protocol
from pyspec.runtime.core.protocol import Setup, Stepped
from pyspec.runtime.processes import cluster, plan
from pyspec.runtime.processes.certs import Signers
from pyspec.runtime.simulator import Simulation
from pyspec.runtime.storage import backup
from tests.impl.live import Live
from tests.impl.load import ASYNCHRONOUS, Writer, read_of, write_of
from tests.stored import files, releases
from tests.waiting import until

NAMES = (
    *("binlog", "causal_crdt", "crdt_counter", "crdt_map", "crdt_op", "crdt_register", "crdt_set", "galera"),
    *("multi_paxos", "pbft", "raft", "redis_lock", "redlock", "replica_set", "vector_clock", "xdcr", "zab"),
)


@pytest.fixture(scope="module")
def stored(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folders, by protocol."""
    return files.unpacked("clusters", tmp_path_factory.mktemp("stored"), files.V2)


@pytest.fixture(scope="module", params=[releases.SECOND, releases.RELEASES[-1]])
def source(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The source of the first release that has all clusters, or of the last one."""
    return releases.checkout(request.param, tmp_path_factory.mktemp("release"))


def acknowledged(folder: Path) -> dict[int, str]:
    """Return the number and the node of each write that a stored cluster had acknowledged."""
    lines = (folder / "acknowledged").read_text(encoding="utf-8").splitlines()
    return {int(number): node for node, number in map(str.split, lines)}


@pytest.mark.parametrize("name", NAMES)
def test_the_stored_records_have_every_write_and_the_cluster_goes_on(name: str, stored: Path) -> None:
    folder, core = stored / name, protocol.find(name)
    made = plan.load(folder)

    def boot(setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> Stepped:
        records = backup.read(folder / setup.node / "data", core.codec)
        return core.boot(replace(setup, keys=Signers(folder / "certs")), records, clock, random)

    def ask(node: str, *commands: tuple[str, ...]) -> list[Any]:
        calls = [run.call(1, node, tuple(word.encode() for word in command)) for command in commands]
        run.run(2)
        assert all(call.returned for call in calls)
        siblings = name == "vector_clock" and commands[0][0] == "GET"
        return [call.result[1] if siblings else call.result for call in calls]

    run = Simulation(replace(core, boot=boot), made.members, 1, options=made.options)
    run.run(5)
    writes = acknowledged(folder)
    assert len(writes) >= 20
    leader = (run.leaders() or ["n1"])[0]
    ask(leader, write_of(name, 0))
    for node in made.members:
        numbers = [number for number, at in (writes | {0: leader}).items() if at == node or name != "redlock"]
        for number, reply in zip(numbers, ask(node, *(read_of(name, number) for number in numbers)), strict=True):
            assert reply in (b"1", (b"1",), frozenset({b"1"})), (node, number)
    if b"SETEX" in core.writes:
        assert ask("n1", ("GET", "lease")) == [b"a century"]


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_a_stored_folder_starts(name: str, tmp_path: Path) -> None:
    folder = files.unpacked("clusters", tmp_path, files.V2) / name
    old = plan.load(folder)
    free = iter(f"127.0.0.1:{port}" for port in cluster.free_ports(2 * len(old.members)))
    plan.save(replace(old, clients=dict(zip(old.members, free)), peers=dict(zip(old.members, free))), folder)
    live = Live(folder)
    try:
        for node in live.nodes:
            live.launch(node)
        writer = Writer(live, max(acknowledged(folder)) + 100)
        writer.acknowledged = acknowledged(folder)
        with writer:
            writer.more()
        writer.everywhere(live.nodes)
        check_second_store(live)
    finally:
        live.stop()


def check_second_store(live: Live) -> None:
    """Check what was written through the ZooKeeper or MongoDB protocol."""
    addresses = list(live.plan.clients.values())
    if live.plan.protocol == "zab":
        with contextlib.closing(KazooClient(",".join(addresses))) as zookeeper:
            zookeeper.start(120)
            found = zookeeper.get("/queue/item-0000000000")[0], zookeeper.create("/queue/item-", sequence=True)
            zookeeper.stop()
        assert found == (b"first", "/queue/item-0000000001")
    if live.plan.protocol == "replica_set":
        with pymongo.MongoClient[dict[str, Any]](addresses) as client:
            assert list(client.shop.items.find()) == [{"_id": 1, "name": "first"}]
            with pytest.raises(pymongo.errors.DuplicateKeyError):
                client.shop.items.insert_one({"name": "first"})


ORDERED = ("raft", "multi_paxos", "zab", "replica_set", "binlog", "galera")
SNAPSHOTS = {name: {"compact_entries": 5, "keep_entries": 2} for name in ORDERED}
SNAPSHOTS |= {"pbft": {"checkpoint": 4}, "redis_lock": {"backlog": 2}}
"""Options with which a node that was down needs a snapshot."""


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_a_rolling_upgrade_with_a_node_that_is_down(name: str, source: Path, tmp_path: Path) -> None:
    """The last node misses the upgrade, returns in the old version, catches up from new nodes, and is upgraded."""
    cluster.create(tmp_path, name, protocol.find(name).nodes, 0, options=SNAPSHOTS.get(name))
    live = releases.Rolling(tmp_path, source)
    *others, absent = live.nodes

    def change(node: str, old: bool) -> None:
        # A failover of the lock service loses the writes that have not reached a replica.
        with writer.held if name in ASYNCHRONOUS else contextlib.nullcontext():
            if name in ASYNCHRONOUS:
                writer.everywhere(tuple(one for one in live.nodes if cluster.pid_of(tmp_path, one)))
            live.change(node, old)
        writer.more()

    try:
        for node in live.nodes:
            live.launch_old(node)
        assert cluster.wait_ready(tmp_path, 120)
        with Writer(live) as writer:
            writer.more()
            with writer.held:
                writer.everywhere(live.nodes)
                live.kill(absent)
            for node in others:
                change(node, old=False)
            change(absent, old=True)
            writer.everywhere(live.nodes)
            if name in SNAPSHOTS:
                until(lambda: any(f'"event": "{one}"' in live.log(absent) for one in ("install", "synced")))
            change(absent, old=False)
        writer.everywhere(live.nodes)
        for node in live.nodes:
            assert "peer_refused" not in live.log(node) and "peer_too_old" not in live.log(node)
    finally:
        live.stop()
