"""`make bench`: runs per CPU second with each service, against the primary-backup example in the same process."""

import logging
import random
import threading
import time
from contextlib import suppress
from functools import partial

import pymongo
import pytest
import redis

import pyspec
from pyspec.base.user_modules import Reference
from pyspec.codecheck import campaign
from pyspec.codecheck.search import LEAST_RUNS, attempt, prepared, search
from tests.codecheck.planted import EXAMPLE

pytestmark = pytest.mark.bench


@pyspec.implements(nodes=2, services={"cache": "redis"})
class LockingWorkers:
    def start(self, me):
        threading.Thread(target=self.work, args=[redis.Redis("cache")]).start()
        return me

    def work(self, cache):
        while True:
            time.sleep(random.uniform(0.2, 1))
            with suppress(redis.RedisError), cache.lock("job", timeout=2, sleep=0.5):
                time.sleep(0.5)


@pyspec.implements(nodes=2, services={"db": "mongodb"})
class MongoWorkers:
    def start(self, me):
        threading.Thread(target=self.work, args=[pymongo.MongoClient("db").app.locks]).start()
        return me

    def work(self, locks):
        while True:
            time.sleep(random.uniform(0.2, 1))
            now = time.time()
            with suppress(pymongo.errors.PyMongoError):
                locks.update_one({"_id": "job", "end": {"$lt": now}}, {"$set": {"end": now + 2}}, upsert=True)
                time.sleep(0.5)
                locks.delete_one({"_id": "job", "end": now + 2})


LockingWorkers.__test__ = MongoWorkers.__test__ = False


def measure_rate(cls: type) -> float:
    adapter = prepared(cls)
    timescales = campaign.timescales_of(adapter)
    began = time.process_time()
    totals = search(adapter, lambda plan: partial(attempt, cls, plan), 0, timescales, lambda t: t.runs < LEAST_RUNS)
    assert totals.failed is None, totals.failed.failure
    return totals.runs / (time.process_time() - began)


def test_runs_per_second(publish, monkeypatch) -> None:
    monkeypatch.syspath_prepend(EXAMPLE)
    monkeypatch.syspath_prepend(EXAMPLE.parent / "services")
    monkeypatch.setattr(logging.root, "handlers", [logging.NullHandler()])  # those of pytest keep every record
    peer = measure_rate(Reference("test_replica", "TestReplica").load())
    print(f"{'primary-backup, without a service':44}{peer:6.1f} runs per CPU second")
    for title, cls in (
        ("Redis: two workers with redis-py's lock", LockingWorkers),
        ("Redis: the fenced lock", Reference("test_lock", "TestFencedLock").load()),
        ("ZooKeeper: the fenced leader", Reference("test_leader", "TestFencedLeader").load()),
        ("MongoDB: two workers with a lock", MongoWorkers),
        ("MongoDB: the repaired increment", Reference("test_increment", "TestIncrementOnce").load()),
    ):
        rate = measure_rate(cls)
        print(f"{title:44}{rate:6.1f} ({rate / peer:.2f} times)")
    publish("Services")
