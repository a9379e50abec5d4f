"""Masters that fall silent or are demoted, snapshots, Sentinel and passwords. The slow tests ask real servers."""

import os
import signal
import socket
import time
from contextlib import ExitStack
from functools import partial

import pymongo
import pytest
import redis

from pyspec.codecheck import campaign
from pyspec.codecheck.recording.execution import Run
from pyspec.codecheck.schedule import Event, Schedule
from pyspec.codecheck.searching.search import Plan, Totals, attempt, prepared
from pyspec.services import MongoDB, Redis
from tests.codecheck.conftest import plain
from tests.codecheck.services.driving import drive, driven, inject
from tests.impl import real_servers
from tests.waiting import until

READONLY = b"-READONLY You can't write against a read only replica."
UNBLOCKED = b"-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"
#: For each connection: its commands before a demotion, those after it, and how each line of the replies begins.
DEMOTION = [
    (["SET k 1"], ["EXISTS k", "SET k 2", "DEL absent", "BLPOP l 1"], [b"+OK", b":1", READONLY, READONLY, READONLY]),
    (["BLPOP l 0"], [], [UNBLOCKED, b"closed"]),
    (["XREAD BLOCK 0 STREAMS x $"], [], [UNBLOCKED, b"closed"]),
    ([], ["MULTI", "SET k 2", "EXEC"], [b"+OK", READONLY, b"-EXECABORT"]),
    (
        ["MULTI", "SET k 2"],
        ["EXEC", "PING"],
        [b"+OK", b"+QUEUED", b"-EXECABORT Transaction discarded because of: READONLY", b"+PONG"],
    ),
    ([], ["EVAL return(redis.call('exists','k')) 0", "EVAL redis.call('del','k') 0"], [b":1", READONLY]),
    ([], ["WAIT 1 1", "PUBLISH c m"], [b"-ERR WAIT cannot be used with replica instances.", b":0"]),
]


def connect(address="service:6379", **options):
    host, port = address.split(":")
    return redis.Redis(host, int(port), retry=None, **options)


def check_demotion(address, demote):
    def send(link, commands):
        for words in map(str.split, commands):
            link.sendall((f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode())

    with ExitStack() as stack:
        links = [stack.enter_context(socket.create_connection(tuple(address.split(":")), 60)) for _ in DEMOTION]
        for link, (before, _, _) in zip(links, DEMOTION):
            send(link, before)
        demote()
        for link, (_, after, replies) in zip(links, DEMOTION):
            send(link, after)
            with link.makefile("rb") as stream:
                assert [(stream.readline() or b"closed")[: len(reply)] for reply in replies] == replies


@driven(Redis())
def test_a_demoted_master(service):
    check_demotion("service:6379", lambda: (time.sleep(1), inject(service, "demote")))
    assert connect().incr("k") == 2


@pytest.mark.slow
def test_a_real_demoted_master(tmp_path_factory):
    with (
        real_servers.redis(tmp_path_factory.mktemp("old")) as old,
        real_servers.redis(tmp_path_factory.mktemp("new")) as new,
        connect(old) as master,
        connect(new) as replica,
    ):

        def demote():
            replica.replicaof(*old.split(":"))
            until(lambda: master.info().get("slave0", {}).get("state") == "online" and replica.get("k"))
            master.execute_command("FAILOVER")
            until(lambda: master.info().get("master_link_status") == "up")

        check_demotion(old, demote)


def test_a_request_that_meets_a_demoted_master_gives_a_warning():
    members = {"start": lambda self, me: redis.Redis(), "client": lambda self, cache, random: cache.incr("n")}
    events = (Event(1, "client", ("n1", 0)), Event(2, "demote", ("cache",)), Event(3, "client", ("n1", 0)))
    run = Run(prepared(plain(members, services={"cache": "redis"})), Schedule(0, 1, 4, events)).execute()
    assert (run.failure, [text for text, _ in run.tolerated]) == (None, ["a client call raised ReadOnlyError"])


@pytest.mark.parametrize("reconnects", [False, True])
def test_a_program_that_stays_with_a_demoted_master_fails_if_the_test_names_that_fault(reconnects):
    def client(self, cache, random):
        try:
            cache.incr("n")
        except redis.ReadOnlyError:
            if reconnects:
                cache.connection_pool.disconnect()
            raise

    cls = plain(
        {"start": lambda self, me: redis.Redis(), "client": client}, services={"c": "redis"}, faults=["demotion"]
    )
    first, *later = (Event(time, "client", ("n1", 0)) for time in (1, 3, 5))
    failure = Run(prepared(cls), Schedule(0, 1, 6, (first, Event(2, "demote", ("c",)), *later))).execute().failure
    assert failure is None if reconnects else "ReadOnlyError" in failure.reason[0]


@pytest.mark.parametrize(
    ("timeout", "probes", "sends", "seconds"),
    [(3000, 0, False, 3000), (None, 0, True, 925), (None, 1, False, 25 + 9 * 75)],
)
def test_only_a_timeout_ends_a_connection_to_a_silent_master(timeout, probes, sends, seconds):
    def use(service):
        link = socket.create_connection(("service", 6379), timeout)
        link.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, probes)
        idle = socket.TCP_KEEPIDLE if hasattr(socket, "TCP_KEEPIDLE") else socket.TCP_KEEPALIVE
        link.setsockopt(socket.IPPROTO_TCP, idle, 25)
        inject(service, "fall_silent", 0.01, wait=0.1)
        assert connect().incr("n") == 1
        if sends:
            link.send(b"PING\r\n")
        with pytest.raises(TimeoutError):
            link.recv(1)
        return service.sim.now

    assert drive(Redis(), use) == pytest.approx(seconds, abs=1)


def test_the_rude_failovers_are_off_with_failover_and_not_in_a_list():
    for faults, expected in ((None, True), (["failover"], False), ({"failover": False}, False)):
        chosen = prepared(plain({}, services={"cache": "redis"}, faults=faults)).faults
        assert ("silent_master" in chosen, "demotion" in chosen) == (expected, expected)


@driven(Redis(replicas=0, appendonly=False))
def test_without_an_append_only_file_a_restart_loses_old_writes(service):
    connect().set("old", 1)
    time.sleep(600)
    inject(service, "restart_unsynced", 8, 0.1)
    assert service.read() == {}


def check_discovery(address):
    host, port = address.split(":")
    sentinel = redis.Sentinel([(host, int(port))])
    assert sentinel.master_for("main").incr("n") == 1
    assert sentinel.slave_for("main").get("n") == b"1"
    (direct,) = sentinel.sentinels
    assert direct.sentinel_master("main")
    assert direct.execute_command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other") is None
    assert (
        int(direct.execute_command("SENTINEL", "get-master-addr-by-name", "main")[1])
        == sentinel.discover_master("main")[1]
    )
    with pytest.raises(redis.ResponseError, match="No such master with that name"):
        direct.sentinel_slaves("other")
    with pytest.raises(redis.sentinel.MasterNotFoundError):
        sentinel.discover_master("other")
    return sentinel


@driven(Redis(sentinel="main"))
def test_a_sentinel_names_the_master_while_there_is_one(service):
    sentinel = check_discovery("service:26379")
    inject(service, "fall_silent", 1)
    with pytest.raises(redis.sentinel.MasterNotFoundError):
        sentinel.discover_master("main")
    assert connect("service:26379").ping()
    time.sleep(1)
    assert sentinel.master_for("main").incr("n") == 2


@pytest.mark.slow
def test_a_real_sentinel(tmp_path_factory):
    with (
        real_servers.redis(tmp_path_factory.mktemp("master")) as master,
        real_servers.sentinel(tmp_path_factory.mktemp("sentinel"), "main", master) as address,
    ):
        check_discovery(address)


def check_moved_master(address, fail_over):
    host, port = address.split(":")
    sentinel = redis.Sentinel([(host, int(port))])
    old = sentinel.discover_master("main")
    assert sentinel.master_for("main").set("k", 1)
    fail_over()
    assert sentinel.discover_master("main") != old and sentinel.master_for("main").set("k", 2)
    with pytest.raises(redis.ReadOnlyError):
        redis.Redis(*old).set("k", 3)


@pytest.mark.parametrize("fault", [("fail_over", 0, 0.1), ("fall_silent", 0.1), ("demote",)])
def test_with_a_sentinel_the_old_master_comes_back_as_a_replica(fault):
    def use(service):
        for _ in range(2):
            check_moved_master("service:26379", partial(inject, service, *fault, wait=1))

    drive(Redis(sentinel="main"), use)


@pytest.mark.slow
def test_a_real_sentinel_replaces_a_silent_master(tmp_path_factory):
    with ExitStack() as stack:
        old, new = (stack.enter_context(real_servers.redis(tmp_path_factory.mktemp("redis"))) for _ in range(2))
        connect(new).replicaof(*old.split(":"))
        until(lambda: connect(new).info().get("master_link_status") == "up")
        address = stack.enter_context(real_servers.sentinel(tmp_path_factory.mktemp("sentinel"), "main", old))
        connect(address).sentinel_set("main", "down-after-milliseconds", 2000)
        until(lambda: connect(address).execute_command("SENTINEL", "REPLICAS", "main"))

        def fall_silent():
            process = connect(old).info()["process_id"]
            link = stack.enter_context(socket.create_connection(tuple(old.split(":")), 1))
            os.kill(process, signal.SIGSTOP)
            try:
                link.send(b"PING\r\n")
                until(lambda: connect(new).info()["role"] == "master")
                with pytest.raises(TimeoutError):  # the failover has neither answered nor closed it
                    link.recv(1)
            finally:
                os.kill(process, signal.SIGCONT)
            until(lambda: redis.Redis(*old.split(":")).info().get("master_link_status") == "up")

        check_moved_master(address, fall_silent)


@pytest.mark.slow
def test_a_real_redis_without_an_append_only_file_goes_back_to_its_snapshot(tmp_path):
    with real_servers.redis(tmp_path) as address, connect(address) as server:
        assert server.config_get("appendonly") == {"appendonly": "no"}
        server.config_set("save", "3600 1 300 100 60 10000")  # the default, which `real_servers` turns off
        server.set("saved", 1)
        server.save()
        server.set("lost", 1)
        until(lambda: server.info()["uptime_in_seconds"] >= 4)
        os.kill(server.info()["process_id"], signal.SIGKILL)
    with real_servers.redis(tmp_path) as address, connect(address) as server:
        assert server.keys() == [b"saved"]


def check_password(address):
    with pymongo.MongoClient(address, username="app", password="right") as client:
        assert client.shop.items.insert_one({}).acknowledged
    with pymongo.MongoClient(address, username="app", password="wrong") as client:
        with pytest.raises(pymongo.errors.OperationFailure) as raised:
            client.shop.items.find_one()
        assert raised.value.code == 18


@driven(MongoDB(password="right"))
def test_the_password_of_mongodb(service):
    check_password("service")
    assert pymongo.MongoClient(service.url).shop.items.find_one()
    assert "right" not in str(MongoDB(password="right"))


@pytest.mark.slow
def test_the_password_of_a_real_mongodb(tmp_path):
    with real_servers.mongodb(tmp_path) as address, pymongo.MongoClient(address) as client:
        client.admin.command("createUser", "app", pwd="right", roles=["root"])
        check_password(address)


@pytest.mark.parametrize(
    "make",
    [
        partial(Redis, appendonly=False),
        partial(Redis, replicas=0, appendonly="no"),
        partial(Redis, sentinel=True),
        partial(MongoDB, password=1),
    ],
)
def test_a_wrong_deployment(make):
    with pytest.raises(ValueError, match="must be"):
        make()


def make_worker(caught, **options):
    """The worker survives lost connections. It either ends at a demotion, or retries at the old master for ever."""

    def work(cache):
        while True:
            try:
                cache.blpop("jobs", timeout=4)
                cache.set("heartbeat", 1, ex=10)
            except caught:
                time.sleep(4)

    members = {
        "start": lambda self, me: [me.run_as_main(lambda: work(redis.Redis()))],
        "finish": lambda self, nodes: self.services["c"].read()["heartbeat"],
    }
    return plain(members, **{"services": {"c": "redis"}, "faults": None, **options})


def attempt_demotion(cls, moment=2):
    schedule = Schedule(0, 1, 6, (Event(moment, "demote", ("c",)),))
    totals = Totals()
    totals.add(attempt(cls, Plan(2, schedule, start=6, seed=0, budget=0)))
    return campaign.conclude(prepared(cls), totals, (1,))


@pytest.mark.parametrize("caught", [redis.ConnectionError, redis.RedisError])
def test_a_failure_that_needs_a_demotion_is_a_doubt(caught):
    cls = make_worker(caught)
    # At the earlier moment it has connected, and is not yet blocked.
    found = attempt_demotion(cls, 2 if caught is redis.ConnectionError else 0.03)
    assert found.verdict == "unknown" and found.warnings[0].code == "U0883"
    assert "a run failed" in {one.claim: one.reason for one in found.scope.skipped}["demotion"]
    assert campaign.replay(prepared(cls), found.warning_schedules[0]).verdict == "failed"


@pytest.mark.parametrize("options", [{"faults": {"demotion": True}}, {"services": {"c": Redis(sentinel="main")}}])
def test_a_failure_that_needs_a_demotion_counts_if_the_test_asks(options):
    assert "UNBLOCKED" in attempt_demotion(make_worker(redis.ConnectionError, **options)).counterexample.reason[0]


def test_a_demotion_excuses_no_other_failure():
    cls = make_worker(redis.ConnectionError)
    cls.finish = lambda self, nodes: pytest.fail("another bug")
    assert "another bug" in attempt_demotion(cls).counterexample.reason[0]


def test_a_demotion_excuses_no_failed_assertion_of_the_program():
    def work(cache):
        while True:
            try:
                cache.set("lock", 1)
            except redis.ReadOnlyError:
                break
            time.sleep(1)
        raise AssertionError("worked without the lock")

    cls = make_worker(redis.ConnectionError)
    cls.start = lambda self, me: [me.run_as_main(lambda: work(redis.Redis()))]
    cls.finish = lambda self, nodes: None
    assert "without the lock" in attempt_demotion(cls).counterexample.reason[0]
