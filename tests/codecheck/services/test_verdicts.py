"""The verdict and the report of a test with services follow what happened in its runs."""

import asyncio
import shlex
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pymongo
import pytest
import redis
from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from pymongo.errors import DuplicateKeyError

import pyspec.run
from pyspec.codecheck import campaign
from pyspec.codecheck.injecting.service_faults import CommandFaults
from pyspec.codecheck.recording.execution import Run
from pyspec.codecheck.schedule import FORM, Event, Schedule
from pyspec.codecheck.searching.search import prepared
from pyspec.codecheck.searching.shrinking import shrink
from tests.codecheck.conftest import checked, plain

CACHE = {"cache": "redis"}


def run_one_call(cls, form=FORM):
    return Run(prepared(cls), Schedule(0, 1, 2, (Event(1, "client", ("n1", 0)),), form)).execute()


def call_unknown_script():
    redis.Redis().evalsha("0" * 40, 0)


def read_absent_field():
    return redis.Redis().hgetall("job")[b"state"]


def read_absent_znode():
    tree = KazooClient()
    tree.start()
    tree.get("/absent")


def insert_twice():
    items = pymongo.MongoClient().shop.items
    items.insert_one({"_id": 1})
    items.insert_one({"_id": 1})


def call_unknown_script_in_pool():
    ThreadPoolExecutor().submit(call_unknown_script)


@pytest.mark.parametrize(
    ("kind", "call", "raised"),
    [
        ("redis", call_unknown_script, redis.exceptions.NoScriptError),
        ("redis", call_unknown_script_in_pool, redis.exceptions.NoScriptError),
        ("redis", read_absent_field, KeyError),
        ("zookeeper", read_absent_znode, NoNodeError),
        ("mongodb", insert_twice, DuplicateKeyError),
    ],
)
def test_an_unhandled_error_fails_unless_ignored_or_in_an_old_schedule(kind, call, raised):
    members = {"client": lambda self, node, random: call()}
    cls = plain(members, services={"s": kind})
    assert raised.__name__ in run_one_call(cls).failure.reason[0]
    assert run_one_call(cls, form=4).failure is None
    assert run_one_call(plain(members, services={"s": kind}, ignore=[raised])).failure is None


def test_an_error_reply_that_ends_a_task_which_is_never_awaited_fails():
    async def work():
        await redis.asyncio.Redis().evalsha("0" * 40, 0)

    cls = plain({"start": lambda self, me: [asyncio.ensure_future(work())]}, services=CACHE)
    assert "NoScriptError" in run_one_call(cls).failure.reason[0]


def test_releasing_a_lost_lock_does_not_hide_the_bug_in_its_block():
    def client(self, node, random):
        with redis.Redis().lock("job", timeout=0.01):
            read_absent_field()

    assert "KeyError" in run_one_call(plain({"client": client}, services=CACHE)).failure.reason[0]


def test_a_right_key_in_finish_does_not_excuse_a_wrong_one_in_check():
    members = {
        "start": lambda self, me: redis.Redis().incr("seats"),
        "check": lambda self, nodes: self.services["cache"].read().get("saets"),
        "finish": lambda self, nodes: self.services["cache"].read().get("seats"),
    }
    (skipped,) = checked(plain(members, services=CACHE), runs=1).scope.unexcused
    assert "'saets'" in skipped.reason and "'seats'" not in skipped.reason


def test_an_error_reply_that_the_program_turns_into_a_refusal_is_handled():
    def client(self, node, random):
        try:
            call_unknown_script()
        except redis.ResponseError as problem:
            raise ValueError("try later") from problem

    assert run_one_call(plain({"client": client}, services=CACHE)).failure is None


def test_a_key_error_that_the_program_raises_itself_is_a_refusal():
    def client(self, node, random):
        if not redis.Redis().exists("ann"):
            raise KeyError("no such user")

    run = run_one_call(plain({"client": client}, services=CACHE))
    assert run.failure is None and "a client call raised KeyError" in str(run.tolerated)


REFUSING = """
import pyspec

@pyspec.implements(nodes=1, timescale=1, faults=["crash"])
class TestRefusing:
    def start(self, me):
        return me

    def client(self, me, random):
        if me.incarnation:
            raise ValueError
"""


@pytest.mark.processes
def test_a_warning_comes_with_a_schedule(tmp_path):
    (tmp_path / "refusing.py").write_text(REFUSING)
    warning = pyspec.run.refine(tmp_path / "refusing.py", runs=5, jobs=1).checks[0].findings.warnings[0]
    *_, target, _, saved = shlex.split(warning.hint)
    assert "a client call raised ValueError" in pyspec.run.refine(target, replay=saved).text


@pytest.mark.parametrize(
    ("look", "verdict"),
    [
        (lambda cache: cache.read().get("seats"), "unknown"),
        (lambda cache: "seat" in cache.read(db=1), "unknown"),
        (lambda cache: list(cache.read().values()), "unknown"),
        (lambda cache: cache.read(db=1).get("seats"), "passed"),
        (lambda cache: [cache.read(db=1).get("errors"), cache.read(db=1).get("seats")], "passed"),
        (lambda cache: [(data := cache.read(db=1)).get("errors"), len(data)], "passed"),
    ],
)
def test_assertions_must_read_a_key_that_existed_at_some_time(look, verdict):
    def start(self, me):
        cache = redis.Redis(db=1)
        return cache.rpush("seats", "guest"), cache.lpop("seats")

    members = {"start": start, "finish": lambda self, nodes: [look(self.services["cache"])]}
    assert checked(plain(members, services=CACHE), runs=1).verdict == verdict


@pytest.mark.parametrize(
    ("lease", "form", "passes"), [(100, FORM, True), (600, FORM, True), (100, 4, False), (1000, FORM, False)]
)
def test_finish_waits_for_a_lease_in_a_value(lease, form, passes):
    def reap(cache):
        cache.zadd("taken", {"job": time.time() + lease})
        while not cache.zremrangebyscore("taken", 0, time.time()):
            time.sleep(10)

    def finish(self, nodes):
        assert not self.services["cache"].read()

    members = {
        "start": lambda self, me: [threading.Thread(target=reap, args=[redis.Redis()]).start()],
        "finish": finish,
    }
    run = run_one_call(plain(members, services=CACHE), form)
    assert (run.failure is None) == passes
    assert ("`finish` held only" in str(run.tolerated)) == (lease == 600)


@pytest.mark.parametrize("is_lock", [True, False])
def test_finish_waits_for_a_long_lock_and_not_for_a_stale_value(is_lock):
    def work(cache):
        cache.set("key", "old", ex=305)
        while cache.exists("key"):
            time.sleep(10)
        cache.set("done", 1)

    def finish(self, nodes):
        stored = self.services["cache"].read()
        assert "done" in stored if is_lock else "key" not in stored

    members = {"start": lambda self, me: [me.run_as_main(lambda: work(redis.Redis()))], "finish": finish}
    failure = run_one_call(plain(members, services=CACHE)).failure
    assert failure is None if is_lock else "s after the last fault" in failure.reason[-1]


@pytest.mark.parametrize(("end", "fails"), [(int, False), (sys.exit, False), (lambda: sys.exit(1), True)])
def test_the_end_of_a_worker_is_reported(end, fails):
    run = run_one_call(plain({"start": lambda self, me: [me.run_as_main(end)]}, services=CACHE))
    assert "SystemExit: 1" in run.failure.reason[0] if fails else "the worker of n1 ended" in str(run.tolerated)


def test_a_crash_between_two_of_many_commands_is_aimed_at_and_shown():
    def work(cache):
        while True:
            with suppress(redis.RedisError):
                cache.incr("heartbeats")
                if not cache.sismember("taken", "job") and cache.lpop("queue"):
                    cache.sadd("taken", "job")
            time.sleep(5)

    def start(self, me):
        cache = redis.Redis()
        cache.eval("if redis.call('setnx', 'made', 1) == 1 then redis.call('rpush', 'queue', 'job') end", 0)
        return [me.run_as_main(lambda: work(cache))]

    def finish(self, nodes):
        assert "taken" in self.services["cache"].read()

    adapter = prepared(plain({"start": start, "finish": finish}, services=CACHE, faults=["crash"], steps=100))
    runs = [Run(adapter, Schedule(seed, 1, 5)) for seed in range(12)]
    failed = (run for seed, run in enumerate(runs) if run.execute(CommandFaults(run, seed, 0).attach).failure)
    chart = "\n".join(campaign.replay(adapter, next(failed).schedule).counterexample.chart)
    assert "LPOP queue -> job" in chart and "[kill n1]" in chart


def test_a_report_shows_a_write_that_still_waits_for_its_majority():
    def client(self, items, random):
        items.insert_one({"_id": 1})

    def check(self, nodes):
        assert not self.services["db"].read().get("shop.items")

    def start(self, me):
        me.every(0.001, int)
        return pymongo.MongoClient().shop.items

    adapter = prepared(plain({"start": start, "client": client, "check": check}, services={"db": "mongodb"}))
    found = campaign.replay(adapter, Schedule(0, 1, 1, (Event(0.1, "client", ("n1", 0)),)))
    assert "insert items" in "\n".join(found.counterexample.chart)


def test_a_command_of_kazoo_shows_its_line_although_another_thread_sends_it():
    adapter = prepared(plain({"client": lambda self, node, random: read_absent_znode()}, services={"zk": "zookeeper"}))
    found = campaign.replay(adapter, Schedule(0, 1, 2, (Event(1, "client", ("n1", 0)),)))
    assert f"(test_verdicts.py:{read_absent_znode.__code__.co_firstlineno + 3})" in str(found.counterexample.chart)


def test_a_race_that_needs_an_earlier_call_is_reported_without_a_fault():
    def client(self, cache, random):
        if not cache.setnx("seats", 1) and int(cache.get("seats")):
            time.sleep(0.03)
            assert cache.decr("seats") == 0

    adapter = prepared(plain({"start": lambda self, me: redis.Redis(), "client": client}, nodes=3, services=CACHE))
    first, second, third = (Event(time, "client", (node, time)) for time, node in ((1, "n1"), (3, "n2"), (5, "n3")))
    events = (first, Event(2, "pause", ("n2",)), second, third, Event(5.001, "resume", ("n2",)))
    runs = (Run(adapter, Schedule(seed, 1, 6, events)).execute() for seed in range(20))
    run = next(run for run in runs if run.failure)
    assert {event.action for event in shrink(run, run.failure)[-1].events} == {"client"}


def test_a_race_is_reported_without_the_fault_that_exposed_it_and_with_its_lines():
    def client(self, cache, random):
        if not cache.exists("order"):
            cache.set("order", "paid")
            self.charges += 1
            assert self.charges == 1

    members = {"start": lambda self, me: redis.Redis(), "client": client, "charges": 0}
    adapter = prepared(plain(members, nodes=2, services=CACHE))
    events = (Event(1, "client", ("n1", 0)), Event(2, "fail_over", ("cache", 1, 0.1)), Event(3, "client", ("n2", 1)))
    run = Run(adapter, Schedule(0, 1, 5, events)).execute()
    smallest = shrink(run, run.failure)[-1]
    assert [event.action for event in smallest.events] == ["client", "client"]
    chart = "\n".join(campaign.replay(adapter, smallest).counterexample.chart)
    first = client.__code__.co_firstlineno
    assert chart.count(f"EXISTS order -> 0  (test_verdicts.py:{first + 1})") == 2
    assert chart.count(f"SET order paid -> OK  (test_verdicts.py:{first + 2})") == 2


@pytest.mark.parametrize(
    ("query", "form", "collides"),
    [
        (lambda day: {"day": day, "deleted": False}, FORM, True),
        (lambda day: {"day": day, "deleted": False}, 4, False),
        (lambda day: {"day": day, "n": {"$gte": 0}}, FORM, True),
        (lambda day: {"$and": [{"day": {"$eq": day}}]}, FORM, False),
        (lambda day: {"_id": day}, FORM, False),
    ],
)
def test_a_colliding_upsert_is_repeated_only_if_its_filter_is_the_unique_key(query, form, collides):
    counted = []

    def start(self, me):
        visits = pymongo.MongoClient().shop.visits
        visits.create_index("day", unique=True, sparse=True)
        for day in range(8):
            time.sleep(0.5 - time.time() % 0.5)
            with suppress(DuplicateKeyError):
                counted.append(visits.update_one(query(day), {"$inc": {"n": 1}}, upsert=True))
        return me

    Run(prepared(plain({"start": start}, nodes=2, services={"db": "mongodb"})), Schedule(0, 1, 6, (), form)).execute()
    assert (len(counted) < 16) == collides
