"""A counter in each service, under all faults: each guarantee holds, and fails without its condition."""

from contextlib import suppress

import pymongo
import pytest
import redis
from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError
from redis.backoff import NoBackoff
from redis.retry import Retry

import pyspec
from pyspec.codecheck import campaign
from pyspec.services import MongoDB, Redis, ZooKeeper
from tests.codecheck.conftest import checked


class RedisRegister:
    def __init__(self, url, waits=False):
        self.client = redis.Redis.from_url(url, retry=Retry(NoBackoff(), 0))
        self.waits = waits

    def add(self, amount):
        return self.client.pipeline(transaction=False).incr("n", amount).wait(int(self.waits), 0).execute()[0]


class ZooKeeperRegister:
    def __init__(self, url, syncs=False):
        self.client = KazooClient(url, timeout=4)
        self.client.start()
        self.syncs = syncs
        with suppress(NodeExistsError):
            self.client.create("/n")

    def add(self, amount):
        if amount:
            return self.client.set("/n", b"").version
        if self.syncs:
            self.client.sync("/n")
        return self.client.exists("/n").version


class MongoRegister:
    def __init__(self, url, **options):
        self.counts = pymongo.MongoClient(url, **options).shop.counts

    def add(self, amount):
        if amount:
            return self.counts.find_one_and_update({"_id": 1}, {"$inc": {"n": 1}}, upsert=True, return_document=True)[
                "n"
            ]
        return (self.counts.find_one() or {"n": 0})["n"]


REGISTERS = {"redis": RedisRegister, "zookeeper": ZooKeeperRegister, "mongodb": MongoRegister}


def make_adapter(deployment, options, faults):
    @pyspec.implements(nodes=2, services={"db": deployment}, faults=faults)
    class Reader:
        begun = 0
        seen = 0

        def start(self, me):
            return REGISTERS[deployment.kind](me.services["db"].url, **options)

        def client(self, register, random):
            amount = random.randrange(2)
            self.begun += amount
            least = self.seen + amount
            value = register.add(amount)
            assert least <= value <= self.begun
            self.seen = max(self.seen, value)

    return Reader


@pytest.mark.parametrize("runs", [6, pytest.param(200, marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    ("deployment", "options"),
    [
        (Redis(replicas=0, appendfsync="always"), {}),
        (Redis(), {"waits": True}),
        (ZooKeeper(), {"syncs": True}),
        (ZooKeeper(servers=1), {}),
        (MongoDB(), {"readConcernLevel": "linearizable"}),
    ],
)
def test_what_is_promised_is_linearizable(deployment, options, runs):
    assert checked(make_adapter(deployment, options, None), runs).verdict == "passed"


@pytest.mark.parametrize(
    ("deployment", "options", "fault"),
    [
        (Redis(), {}, "failover"),
        (Redis(replicas=0), {}, "unsynced_restart"),
        (ZooKeeper(), {}, "stale_read"),
        (MongoDB(), {"w": 1}, "rollback"),
        (MongoDB(), {"readPreference": "secondary"}, "stale_read"),
    ],
)
def test_what_is_not_promised_fails(deployment, options, fault, monkeypatch):
    monkeypatch.setattr(campaign, "shrink", lambda *arguments: [])
    found = checked(make_adapter(deployment, options, [fault]), runs=60).counterexample
    assert found.kind == "assertion"
    assert any(line.startswith(fault) for line in found.reason)
