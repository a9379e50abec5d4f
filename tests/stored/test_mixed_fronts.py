"""ZooKeeper and MongoDB clients of a cluster in which some nodes still run f3dd30c."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pymongo
import pytest
from bson import Decimal128
from pymongo.errors import WriteError

from impl.zab.tree import Code
from pyspec.runtime.processes import cluster
from tests.impl.zookeeper.client import OPEN, Client
from tests.stored.releases import SECOND, Rolling, administer, checkout
from tests.waiting import until

pytestmark = pytest.mark.slow


@contextlib.contextmanager
def mixed(folder: Path, protocol: str) -> Iterator[Rolling]:
    """Run n1 and n2 in this version, and n3 in the release. Elections wait long, so that n1 stays the leader."""
    cluster.create(folder / "cluster", protocol, 3, 0, options={"election_ticks": 200})
    live = Rolling(folder / "cluster", checkout(SECOND, folder / "source"))
    try:
        for node in reversed(live.nodes):
            live.change(node, old=node == "n3")
        until(lambda: cluster.status(live.folder)["n1"].get("machine_version") == 1)
        cluster.order(live.folder, "n1", "FAULT", "ADMIN", "campaign")
        until(lambda: elect_the_first(live))
        yield live
    finally:
        live.stop()


def elect_the_first(live: Rolling) -> bool:
    """Whether n1 leads. If another node won, which happens when the nodes start slowly, start a new election."""
    leader = live.leader()
    if leader != "n1":
        administer(live.folder, leader, "resign")
        cluster.order(live.folder, "n1", "FAULT", "ADMIN", "campaign")
    return leader == "n1"


def upgrade_the_last(live: Rolling) -> None:
    live.change("n3", old=False)
    until(lambda: cluster.status(live.folder)["n1"].get("machine_version", 0) >= 2)


def test_containers_are_refused_until_the_last_node_is_upgraded(tmp_path: Path) -> None:
    with mixed(tmp_path, "zab") as live:
        with Client(live.plan.clients["n1"]) as new, Client(live.plan.clients["n3"]) as old:
            assert new.call("createContainer", "/a", b"", OPEN, 4) == Code.UNIMPLEMENTED
            _, stat = new.call("create2", "/b", b"1", OPEN, 0)
            assert old.call("sync", "/") and old.call("getData", "/b", False) == ["1", stat]
        upgrade_the_last(live)
        with Client(live.plan.clients["n1"]) as new, Client(live.plan.clients["n3"]) as upgraded:
            _, stat = new.call("createContainer", "/a", b"", OPEN, 4)
            assert upgraded.call("sync", "/") and upgraded.call("exists", "/a", False) == [stat]


def test_writes_have_their_old_effect_until_the_last_member_is_upgraded(tmp_path: Path) -> None:
    with (
        mixed(tmp_path, "replica_set") as live,
        pymongo.MongoClient(live.plan.clients["n1"], directConnection=True, w=3) as primary,
        pymongo.MongoClient(live.plan.clients["n3"], directConnection=True) as last,
    ):
        primary.shop.items.insert_one({"_id": 1, "price": Decimal128("2")})
        primary.shop.items.update_one({"_id": 1}, {"$inc": {"n": 1}})
        with pytest.raises(WriteError, match="Decimal128"):
            primary.shop.items.update_one({"price": 2}, {"$inc": {"n": 10}})
        assert last.shop.items.find_one()["n"] == 1
        upgrade_the_last(live)
        primary.shop.items.update_one({"price": 2}, {"$inc": {"n": 100}})
        assert last.shop.items.find_one()["n"] == 101
