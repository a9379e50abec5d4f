"""Real processes of the replica set, the binary log and Galera, with their clients."""

from concurrent.futures import ThreadPoolExecutor

import pymongo
import pytest
import redis
from pymongo import ReadPreference, WriteConcern, errors
from pymongo.read_concern import ReadConcern

from pyspec.runtime.core import protocol
from pyspec.runtime.processes import cluster
from pyspec.runtime.processes.options import options_of
from pyspec.runtime.processes.plan import PlanError
from tests.impl.live import running
from tests.waiting import until

pytestmark = pytest.mark.processes


def driver(live):
    return pymongo.MongoClient(list(live.plan.clients.values()), replicaSet="rs0")


def cut_off(live, node):
    cluster.partition(live.folder, [[node], [other for other in live.nodes if other != node]])


def test_pymongo_counts_what_was_acknowledged_once_across_failovers(tmp_path):
    options = {"compact_entries": 40, "keep_entries": 5}
    with running(tmp_path, "replica_set", options=options) as live, driver(live) as client:
        visits, acknowledged, going = client.shop.visits, [], [True]

        def count():
            while going:
                found = visits.find_one_and_update({"_id": 1}, {"$inc": {"n": 1}}, upsert=True, return_document=True)
                acknowledged.append(found["n"])

        with ThreadPoolExecutor(3) as pool:
            counting = [pool.submit(count) for _ in range(3)]
            try:
                until(lambda: len(acknowledged) > 50)
                live.kill(old := live.leader())
                before = len(acknowledged)
                until(lambda: len(acknowledged) > before + 100)
            finally:
                going.clear()
        assert [one.result() for one in counting] == [None] * 3
        assert sorted(acknowledged) == list(range(1, visits.find_one()["n"] + 1))
        live.start(old)
        with pymongo.MongoClient(live.plan.clients[old], directConnection=True) as stale:
            until(lambda: stale.shop.visits.find_one() == visits.find_one())

        with client.start_session() as session:
            client.shop.items.insert_many([{"n": n} for n in range(25)], session=session)
            items = client.shop.get_collection("items", read_preference=ReadPreference.SECONDARY)
            assert [one["n"] for one in items.find(batch_size=4, session=session)] == list(range(25))


def test_a_write_waits_for_all_members_and_a_primary_steps_down(tmp_path):
    with running(tmp_path, "replica_set") as live, driver(live) as client:
        everywhere = client.shop.get_collection("items", write_concern=WriteConcern(w=3))
        everywhere.insert_one({"_id": 1})
        old = live.leader()
        client.admin.command("replSetStepDown", 10)
        until(lambda: live.leader() != old)
        members = client.admin.command("replSetGetStatus")["members"]
        assert [one["name"] for one in members if one["state"] == 1] == [live.plan.clients[live.leader()]]
        live.kill(old)
        with pytest.raises(errors.WTimeoutError):
            everywhere.with_options(write_concern=WriteConcern(w=3, wtimeout=200)).insert_one({"_id": 2})
        live.start(old)
        everywhere.insert_one({"_id": 3})
        assert everywhere.distinct("_id") == [1, 2, 3]


def test_majority_concerns_exclude_what_a_deposed_primary_rolls_back(tmp_path):
    with running(tmp_path, "replica_set", options={"election_ticks": 20}) as live:
        old = live.leader()
        with pymongo.MongoClient(live.plan.clients[old], directConnection=True) as client:
            items = client.shop.items
            items.insert_one({"_id": "kept"})
            cut_off(live, old)
            items.with_options(write_concern=WriteConcern(w=1)).insert_one({"_id": "lost"})
            with pytest.raises(errors.WTimeoutError):
                items.with_options(write_concern=WriteConcern("majority", 20)).insert_one({"_id": "open"})
            assert items.count_documents({}) == 3
            assert items.with_options(read_concern=ReadConcern("majority")).count_documents({}) == 1
            with pytest.raises((errors.ExecutionTimeout, errors.NotPrimaryError)):
                items.with_options(read_concern=ReadConcern("linearizable")).find_one(max_time_ms=20)
            until(lambda: any(view["leader"] not in (None, old) for view in cluster.status(tmp_path).values()))
            cluster.heal(tmp_path)
            until(lambda: list(items.find()) == [{"_id": "kept"}])


def test_an_asynchronous_source_loses_its_errant_transaction_when_it_returns(tmp_path):
    with running(tmp_path, "binlog", options={"wait": "never"}) as live:
        old = live.leader()
        with live.client(old) as client:
            client.set("kept", 1)
            until(lambda: all(view["gtids"] == f"{old}:1-1" for view in cluster.status(tmp_path).values()))
            cut_off(live, old)
            assert client.set("errant", 1)
            until(lambda: any(view["leader"] not in (None, old) for view in cluster.status(tmp_path).values()))
            live.kill(old)
            live.start(old)
            assert client.get("errant") == b"1"
            cluster.heal(tmp_path)
            until(lambda: client.mget("kept", "errant") == [b"1", None])
            with pytest.raises(redis.ReadOnlyError, match=f"replica of {live.leader()}"):
                client.set("more", 1)


def test_transfers_at_all_nodes_of_galera_lose_no_update(tmp_path):
    def transfer(node):
        done = 0
        with live.blunt(node) as client:
            for _ in range(40):
                try:
                    done += sum(client.pipeline().decr("a").incr("b").execute()) == 0
                except redis.ResponseError as refusal:
                    assert str(refusal).startswith(("DEADLOCK", "this node is not in the primary"))
        return done

    with running(tmp_path, "galera", options={"sync_wait": True}) as live, ThreadPoolExecutor(3) as pool:
        done = sum(pool.map(transfer, live.nodes))
        with live.blunt("n3") as client:
            before = cluster.status(tmp_path)["n3"]["seqno"] if client.get("a") else None
            assert client.pipeline(transaction=False).set("x", 1).get("x").incr("x").execute() == [True, b"1", 2]
            assert cluster.status(tmp_path)["n3"]["seqno"] == before + 2, "each command is a transaction"
            assert done >= 40 and client.mget("a", "b") == [b"%d" % -done, b"%d" % done]
            cut_off(live, "n3")
            until(lambda: cluster.status(tmp_path)["n3"]["leader"] is None)
            with pytest.raises(redis.ResponseError, match="not in the primary component"):
                client.get("a")


@pytest.mark.parametrize(
    ("name", "setting", "said"),
    [
        ("binlog", "wait=soon", "wait is one of"),
        ("binlog", "weight=1", "has no option 'weight'"),
        ("galera", "sync_wait=2", "true or false"),
        ("galera", "retries", "a whole number"),
    ],
)
def test_a_wrong_option_is_refused(name, setting, said):
    with pytest.raises(PlanError, match=said):
        options_of(protocol.find(name), (setting,))


@pytest.mark.parametrize("name", protocol.names())
def test_every_protocol_starts_without_options(name):
    assert options_of(protocol.find(name), ()) == {}
