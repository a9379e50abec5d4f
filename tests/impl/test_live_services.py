"""Real clusters on the shared services, driven by redis-py: Multi-Paxos beside test_live_raft.py, and the counters."""

import threading
import time
from pathlib import Path
from typing import Any

import pytest
import redis

from pyspec.runtime.processes import cluster, plan
from tests.impl.live import Live, running
from tests.waiting import until

pytestmark = pytest.mark.processes


def test_a_node_that_was_away_gets_a_snapshot_and_keeps_it(tmp_path: Path) -> None:
    options = {"compact_entries": 50, "keep_entries": 5, "chunk_bytes": 100_000, "small_bytes": 200_000}
    with running(tmp_path, "multi_paxos", options=options) as live:
        leader = live.leader()
        away, other = (node for node in live.nodes if node != leader)
        live.kill(away)
        value = bytes(range(256)) * 4000
        with live.client(other) as client:
            for number in range(120):
                client.set(b"%d" % (number % 7), b"%d" % number)
            client.set("large", value)
            until(lambda: all(cluster.status(tmp_path)[node]["snapshot"] >= 50 for node in (leader, other)))
        live.start(away)
        until(lambda: cluster.status(tmp_path)[away]["executed"] >= 120)
        for node in live.nodes:
            live.kill(node)
        for node in live.nodes:
            live.start(node)
        live.leader()
        with live.client(away) as client:
            assert client.get("large") == value
            assert client.mget(*range(7)) == [b"%d" % max(n for n in range(120) if n % 7 == key) for key in range(7)]
        assert '"event": "install"' in live.log(away)


def test_counters_count_each_call_once_while_leaders_change(tmp_path: Path) -> None:
    with running(tmp_path, "multi_paxos") as live:

        def count(node: str) -> None:
            with live.client(node) as client:
                for _ in range(100):
                    client.incr("n")

        threads = [threading.Thread(target=count, args=(node,)) for node in live.nodes]
        for thread in threads:
            thread.start()
        for _ in range(3):
            cluster.order(tmp_path, live.leader(), "FAULT", "ADMIN", "resign")
        for thread in threads:
            thread.join()
        with live.client("n1") as client:
            assert client.get("n") == b"300"


def test_admin_commands_are_checked(tmp_path: Path) -> None:
    with running(tmp_path, "crdt_counter", nodes=1) as live:
        with pytest.raises(plan.PlanError, match="crdt_counter has no admin command 'nonsense'; there are: gossip, "):
            cluster.order(tmp_path, "n1", "FAULT", "admin", "nonsense")
        assert cluster.order(tmp_path, "n1", "FAULT", "admin", "gossip") == "OK"
        with live.client("n1") as client:
            assert client.incrby("n", 5) == 5 and client.decr("n") == 4 and client.get("n") == b"4"
            with pytest.raises(redis.ResponseError, match="not an integer"):
                client.execute_command("INCRBY", "n", "x")


def test_counters_converge_after_a_partition_and_a_kill(tmp_path: Path) -> None:
    with running(tmp_path, "crdt_counter") as live:
        cluster.partition(tmp_path, [["n1"], ["n2", "n3"]])
        for node, amount in (("n1", 5), ("n2", 7), ("n3", -2)):
            with live.client(node) as client:
                client.incrby("n", amount)
        live.kill("n1")
        live.start("n1")
        cluster.heal(tmp_path)

        def shown() -> set[bytes]:
            found = set()
            for node in live.nodes:
                with live.client(node) as client:
                    found.add(client.get("n"))
            return found

        until(lambda: shown() == {b"10"})


def test_registers_and_maps_converge_after_a_partition_and_a_kill(tmp_path: Path) -> None:
    with running(tmp_path / "registers", "crdt_register") as live:
        with live.client("n1") as client:
            assert client.mset({"a": "old", "b": "old"}) and client.get("a") == b"old"
        until(lambda: shown(live, "get", "b") == [b"old"] * 3)
        cluster.partition(live.folder, [["n1"], ["n2", "n3"]])
        with live.client("n1") as one, live.client("n2") as other:
            one.set("a", "first")
            other.set("a", "second")
            assert other.delete("b", "c") == 1 and sorted(one.keys()) == [b"a", b"b"]
            with pytest.raises(redis.ResponseError, match="conditions and expiry are not supported"):
                one.set("a", "third", nx=True)
        live.kill("n1")
        live.start("n1")
        cluster.heal(live.folder)
        until(lambda: shown(live, "get", "a") == [b"second"] * 3 and shown(live, "exists", "b") == [0] * 3)

    with running(tmp_path / "maps", "crdt_map") as live:
        with live.client("n1") as client:
            assert client.hset("cart", mapping={"apples": 2, "note": "ripe"}) == 2
        until(lambda: shown(live, "hlen", "cart") == [2] * 3)
        cluster.partition(live.folder, [["n1"], ["n2", "n3"]])
        with live.client("n1") as one, live.client("n2") as other:
            assert one.hincrby("cart", "apples", 3) == 5 and one.hdel("cart", "note") == 1
            assert other.delete("cart") == 1 and not other.exists("cart")
        live.kill("n1")
        live.start("n1")
        cluster.heal(live.folder)
        until(lambda: shown(live, "hgetall", "cart") == [{b"apples": b"3"}] * 3)


def test_siblings_stay_until_a_client_has_read_them(tmp_path: Path) -> None:
    with running(tmp_path, "vector_clock", options={"patience_ms": 1500}) as live:
        cluster.partition(tmp_path, [["n1"], ["n2", "n3"]])
        with live.blunt("n1") as one, live.client("n2") as other:
            with pytest.raises(redis.ResponseError, match="UNKNOWN"):
                one.set("cart", "apples")
            assert other.set("cart", "pears")
            with pytest.raises(redis.ResponseError, match="too few nodes have answered"):
                one.get("cart")
        live.kill("n2")
        live.start("n2")
        cluster.heal(tmp_path)
        until(lambda: all(versions(live, node) == [b"apples", b"pears"] for node in live.nodes))
        with live.client("n3") as client:
            context, siblings = client.get("cart")
            assert client.execute_command("SET", "cart", b"+".join(siblings), context)
            assert client.set("cart", "late")
            assert client.execute_command("SET", "cart", "later", context)
            with pytest.raises(redis.ResponseError, match="a context returned by GET"):
                client.execute_command("SET", "cart", "x", "nonsense")
        with live.client("n1") as client:
            assert sorted(client.get("cart")[1]) == [b"apples+pears", b"late", b"later"]
            assert client.delete("cart") == 1 and client.get("cart")[1] == [] and client.get("nothing") is None


@pytest.mark.parametrize(("policy", "winner"), [("revision", b"third"), ("timestamp", b"later")])
def test_clusters_resolve_conflicts_by_the_policy_that_was_chosen(tmp_path: Path, policy: str, winner: bytes) -> None:
    with running(tmp_path, "xdcr", nodes=2, options={"policy": policy}) as live:
        cluster.partition(tmp_path, [["n1"], ["n2"]])
        with live.client("n1") as one, live.client("n2") as other:
            assert all(one.set("document", text) for text in ("first", "second", "third"))
            assert one.set("gone", "old") and other.set("document", "later")
            assert other.set("gone", "x") and other.delete("gone") == 1
        live.kill("n1")
        live.start("n1")
        cluster.heal(tmp_path)
        until(lambda: shown(live, "get", "document") == [winner] * 2)
        until(lambda: shown(live, "get", "gone") == [None] * 2)


def versions(live: Live, node: str) -> list[bytes]:
    """Return a node's siblings of the cart, or none while it cannot reach a read quorum."""
    with live.client(node) as client:
        try:
            found = client.get("cart")
        except redis.exceptions.ClusterDownError:
            return []
        return found[1] if found else []


def shown(live: Live, command: str, key: str) -> list[Any]:
    """What every node says."""
    found = []
    for node in live.nodes:
        with live.client(node) as client:
            found.append(getattr(client, command)(key))
    return found


def test_a_lease_expires_and_time_follows_the_wall_clock(tmp_path: Path) -> None:
    with running(tmp_path, "multi_paxos") as live, live.client("n1") as client:
        assert client.set("lease", "mine", px=300)
        assert not client.set("lease", "yours", nx=True)
        until(lambda: client.get("lease") is None)
        assert client.set("lease", "yours", nx=True)
        until(lambda: abs(client.time()[0] - time.time()) < 3)


def test_an_operation_outlives_its_sender_and_comes_after_its_cause(tmp_path: Path) -> None:
    with running(tmp_path, "causal_crdt") as live, live.client("n1") as one, live.client("n2") as two:
        live.kill("n3")
        assert one.incrby("savings", 10) == 10
        until(lambda: two.get("savings") == b"10")
        live.kill("n1")
        with pytest.raises(redis.ResponseError, match="OVERDRAFT"):
            two.decrby("savings", 11)
        assert two.decrby("savings", 7) == 3 and two.incrby("cash", 7) == 7
        live.kill("n2")
        for node in ("n2", "n3"):
            live.start(node)
        with live.client("n3") as three:
            until(lambda: three.get("cash") is not None)
            assert three.mget("savings", "cash") == [b"3", b"7"]
        live.start("n1")
        until(lambda: [view.get("kept") for view in cluster.status(tmp_path).values()] == [0, 0, 0])
