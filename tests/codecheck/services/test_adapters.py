"""The argument `services=`: its errors, its claims, its reports, and the examples of the manual."""

import importlib
import socket
import sys
import threading
import time
import weakref
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial

import pymongo
import pytest
import redis
import redis.asyncio
from kazoo.client import KazooClient

import pyspec
from pyspec.base.diagnostics import SpecError
from pyspec.base.user_modules import Reference
from pyspec.codecheck import campaign
from pyspec.codecheck.injecting.service_faults import ServiceNemesis
from pyspec.codecheck.recording.execution import Run
from pyspec.codecheck.schedule import SERVICE_ACTIONS, Event, Schedule, read_schedule
from pyspec.codecheck.searching.search import prepared
from pyspec.codecheck.verbs.code_findings import AdapterCheck
from pyspec.services import MongoDB, Redis, ZooKeeper
from pyspec.sim.process import EPOCH
from tests.codecheck.conftest import checked, error_of, plain
from tests.codecheck.gossip import explored
from tests.codecheck.planted import EXAMPLE

CACHE = {"cache": "redis"}
SYNCED = {"cache": Redis(replicas=0, appendfsync="always")}
EXAMPLES = [
    ("test_lock", "TestLock", "TestFencedLock"),
    ("test_increment", "TestIncrement", "TestIncrementOnce"),
    ("test_leader", "TestLeader", "TestFencedLeader"),
]


@pytest.mark.parametrize(("unlock", "verdict"), [(None, "passed"), ("return redis.call('del', KEYS[1])", "failed")])
def test_the_redlock_example_needs_its_comparison_of_tokens(monkeypatch, unlock, verdict):
    monkeypatch.syspath_prepend(EXAMPLE.parent / "services")
    example = importlib.import_module("test_redlock")
    monkeypatch.delitem(sys.modules, "test_redlock")
    example.UNLOCK = unlock or example.UNLOCK
    assert checked(example.TestRedlock, 2).verdict == verdict


def start_kazoo():
    client = KazooClient()
    client.start()
    return client


#: With default settings, which reach the simulated loopback.
CONNECT = {"redis": redis.Redis, "zookeeper": start_kazoo, "mongodb": lambda: pymongo.MongoClient().shop}


def using(kind, call, **options):
    members = {"start": lambda self, me: CONNECT[kind](), "client": lambda self, client, random: call(client)}
    return plain(members, **{"services": {"cache": kind}, **options})


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"services": "redis"}, "must be a dict"),
        ({"services": {"db": "mongo"}}, "did you mean 'mongodb'?"),
        ({"services": {"redis": "cache"}}, "choose from: redis, zookeeper, mongodb"),
        ({"services": {"cache": Redis}}, "Redis(replicas=0)"),
        ({"services": {"n1": "redis"}}, "another host"),
        ({"services": {"My Cache": "redis"}}, "host name"),
        ({"service": CACHE}, "did you mean services=?"),
        ({"services": CACHE, "faults": ["fail_over"]}, "did you mean 'failover'?"),
        ({"services": SYNCED, "faults": ["failover"]}, "no service of this test has"),
        ({"faults": ["outage"]}, "name one with services="),
    ],
)
def test_a_wrong_argument(options, text):
    found = error_of(plain({}, **options))
    assert found.code == "E0871"
    assert text in f"{found.message} {found.hint}"


@pytest.mark.parametrize(
    "make", [lambda: Redis(appendfsync=True), lambda: ZooKeeper(servers=0), lambda: MongoDB(members="3")]
)
def test_a_wrong_deployment(make):
    with pytest.raises(ValueError, match="must be"):
        make()


def test_a_wrong_name():
    assert (
        "services= has 'cache'"
        in error_of(plain({"start": lambda self, me: me.services["db"]}, services=CACHE)).message
    )


@pytest.mark.parametrize("package", ["fakeredis", "lupa"])
def test_a_missing_extra(package, monkeypatch):
    prepared(plain({}, services=CACHE))
    monkeypatch.setitem(sys.modules, package, None)
    for module in ("engine", "service"):
        monkeypatch.delitem(sys.modules, f"pyspec.services.redis.{module}")
    assert "pyspec-protocols[services]" in error_of(plain({}, services=CACHE)).hint


@pytest.mark.parametrize(
    ("kind", "call", "name"),
    [
        ("redis", lambda cache: cache.execute_command("MIGRATE"), "MIGRATE"),
        ("redis", lambda cache: cache.eval("redis.pcall('object', 'freq', 'k')", 0), "OBJECT"),
        ("redis", lambda cache: cache.eval("return cmsgpack.pack(1)", 0), "cmsgpack"),
        ("redis", lambda cache: cache.pubsub().subscribe("__keyevent@0__:expired"), "keyspace notifications"),
        ("redis", lambda cache: cache.eval("local packer = struct pcall(function() packer.pack() end)", 0), "struct"),
        ("redis", lambda cache: cache.eval("return redis.REDIS_VERSION", 0), "REDIS_VERSION"),
        ("redis", lambda cache: cache.eval("#!lua flags=no-writes\nreturn 1", 0), "#!"),
        ("redis", lambda cache: cache.config_set("maxmemory", 1), "CONFIG SET"),
        ("redis", lambda cache: cache.execute_command("SADDEX", "k", 1, 1), "SADDEX"),
        ("redis", lambda cache: cache.execute_command("SET", "k", 2, "IFEQ", 1), "IFEQ"),
        ("zookeeper", lambda zk: zk.reconfig(None, "1", None), "reconfig"),
        ("mongodb", lambda shop: shop.command("dbStats"), "dbStats"),
        ("mongodb", lambda shop: shop.items.update_one({}, {"$bit": {"n": {"or": 1}}}), "$bit"),
        ("mongodb", lambda shop: shop.items.watch(), "$changeStream"),
        ("mongodb", lambda shop: shop.items.find_one({"$expr": {"$concat": ["$a"]}}), "$concat"),
        ("mongodb", lambda shop: shop.items.find_one({"a": {"$regex": "[[:alpha:]]"}}), "regular expression"),
    ],
)
def test_what_a_service_lacks_is_an_error_even_if_swallowed(kind, call, name):
    def swallow(client):
        with suppress(Exception):
            call(client)

    found = error_of(using(kind, swallow))
    assert found.code == "E0876"
    assert name in found.message


@pytest.mark.parametrize(
    ("kind", "call"),
    [
        ("redis", redis.Redis.ping),
        ("redis", lambda cache: cache.lpop("jobs")),
        ("zookeeper", bool),
        ("mongodb", lambda shop: shop.command("ping")),
    ],
)
def test_a_service_that_is_never_written_to_is_no_pass(kind, call):
    result = checked(using(kind, call), runs=2)
    assert result.verdict == "unknown"
    assert [claim.claim for claim in result.scope.skipped] == ["the use of cache"]


def test_a_named_fault_without_effect_is_no_pass():
    assert (
        checked(using("redis", lambda cache: cache.incr("k"), faults=["expiry_in_pause"]), runs=3).verdict == "unknown"
    )


def test_only_the_first_of_a_kind_is_on_localhost():
    def start(self, me):
        assert (me.peers, list(me.addresses)) == ((), ["n1"])
        redis.Redis().set("k", "local")
        redis.Redis.from_url(me.services["b"].url).set("k", "named")
        return me

    def finish(self, nodes):
        assert [service.read() for service in self.services.values()] == [{"k": "local"}, {"k": "named"}]

    assert checked(plain({"start": start, "finish": finish}, services={"a": "redis", "b": "redis"})).verdict == "passed"


@pytest.mark.parametrize("module", [redis, redis.asyncio])
@pytest.mark.parametrize("pool", ["ConnectionPool", "BlockingConnectionPool"])
def test_a_redis_client_of_a_module_has_connections_for_each_node(module, pool):
    shared = module.Redis(connection_pool=getattr(module, pool)(host="cache"))

    def compare(self, me, number):
        assert vars(self).setdefault(str(number), me) is me

    def call(self, me, random):
        compare(self, me, shared.pipeline().incr("n").client_id().execute()[1])

    async def call_async(self, me, random):
        compare(self, me, (await shared.pipeline().incr("n").client_id().execute())[1])

    result = checked(
        plain({"client": call if module is redis else call_async}, nodes=2, services=CACHE, faults={"demotion": False})
    )
    assert (result.verdict, result.warnings) == ("passed", ())


@pytest.mark.parametrize(
    ("kind", "source"),
    [
        ("zookeeper", "from kazoo.client import *\nzk = KazooClient('cache')\ndef use(): zk.start(); zk.set('/', b'')"),
        (
            "mongodb",
            "from pymongo import *\ndb = MongoClient('cache', connect=False).a\ndef use(): db.b.insert_one({})",
        ),
    ],
)
def test_other_clients_of_a_module_need_a_private_copy(kind, source, tmp_path, monkeypatch):
    name = f"app_with_{kind}"
    (tmp_path / f"{name}.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    shared = __import__(name)
    options = {"nodes": 2, "services": {"cache": kind}}
    assert "me.load" in error_of(plain({"start": lambda self, me: [shared.use()]}, **options)).message
    assert checked(plain({"start": lambda self, me: [me.load(name).use()]}, **options), runs=2).verdict == "passed"


@pytest.mark.parametrize("method", ["__init__", "check", "finish", "close"])
@pytest.mark.parametrize(
    "use", [lambda address: redis.Redis(*address, socket_timeout=1).get("k"), socket.create_connection]
)
def test_code_outside_the_nodes_reaches_no_real_server(method, use):
    with socket.create_server(("127.0.0.1", 0)) as real:
        address = real.getsockname()
        assert error_of(plain({method: lambda *_: use(address)}, services=CACHE)).code in ("E0873", "E0876")
        real.setblocking(False)
        with pytest.raises(BlockingIOError):
            real.accept()


def test_a_set_of_clients_has_the_same_order_in_every_run():
    def start(self, me):
        return [cache.incr("n") for cache in {redis.Redis(name) for name in me.services}]

    assert checked(plain({"start": start}, services=dict.fromkeys("abcde", "redis")), runs=2).verdict == "passed"


def test_no_client_outlives_its_run():
    """Its finalizer would run outside the simulator."""
    clients = []

    def start(self, me):
        client = start_kazoo()
        clients.append(weakref.ref(client))
        return client

    run = Run(prepared(plain({"start": start}, services={"zk": "zookeeper"})), Schedule(0, 1, 2)).execute()
    assert run.failure is None
    assert [client() for client in clients] == [None]


@pytest.mark.parametrize(("cause", "verdict"), [(redis.ConnectionError, "passed"), (redis.DataError, "failed")])
def test_a_library_may_wrap_a_connection_error(cause, verdict):
    class LibraryError(Exception):
        pass

    def work():
        redis.Redis().incr("n")
        raise LibraryError from cause()

    members = {"start": lambda self, me: [threading.Thread(target=work).start()]}
    assert checked(plain(members, services=CACHE), runs=1).verdict == verdict


def test_threads_of_the_program_are_preempted_beside_those_of_pymongo():
    def work(shop):
        shop.items.find_one()
        shop.items.find_one()

    cls = using("mongodb", lambda shop: threading.Thread(target=work, args=[shop]).start(), faults=["preemption"])
    assert checked(cls, runs=8).fault_counts["preemption"] > 4


def test_a_node_that_starts_during_an_outage_is_started_again():
    def finish(self, nodes):
        assert nodes == {"n1": 1}

    cls = plain({"start": lambda self, me: redis.Redis(retry=None).incr("n"), "finish": finish}, services=CACHE)
    assert Run(prepared(cls), Schedule(0, 1, 2, (Event(0.001, "shut_down", ("cache", 3)),))).execute().failure is None


def test_the_session_of_a_silent_leader_expires():
    def start(self, me):
        lock = start_kazoo().Lock("/leader")
        me.leads = False
        threading.Thread(target=lambda: setattr(me, "leads", lock.acquire())).start()
        return me

    def check(self, nodes):
        assert sum(node.leads for node in nodes.values()) < 2

    cls = plain({"start": start, "check": check}, nodes=2, services={"zk": "zookeeper"}, faults=["session_expiry"])
    assert checked(cls, runs=80).verdict == "failed"


def claim_once(self, me, random):
    if redis.Redis().set("lock", me.name, nx=True):
        assert not hasattr(self, "owner")
        self.owner = me.name


def test_every_kind_of_event_at_a_service_replays_from_a_file(tmp_path):
    def start(self, me):
        tree = KazooClient(me.services["zk"].url)
        tree.start_async()
        items = pymongo.MongoClient(me.services["db"].url, w=1).shop.items
        counters = [partial(redis.Redis(host=name).incr, "n") for name in ("cache", "single")]
        return [*counters, partial(tree.create, "/n", sequence=True), lambda: items.insert_one({})]

    services = {"cache": "redis", "single": Redis(replicas=0), "zk": "zookeeper", "db": "mongodb"}
    methods = {"start": start, "client": lambda self, writes, random: random.choice(writes)()}
    path = tmp_path / "schedule.json"
    for name, action in SERVICE_ACTIONS.items():
        cls = plain(methods, nodes=1, services=services, faults=[action.fault])
        runs = (explored(cls, seed, ServiceNemesis) for seed in range(30))
        first = next(run for run in runs if any(event.action == name for event in run.schedule.events))
        path.write_text(first.schedule.to_text())
        again = Run(first.adapter, read_schedule(str(path), ["n1"], services)).execute()
        # The bytes differ, because pymongo's C extension numbers its requests with rand().
        times = [[(step.time, step.node, step.kind) for step in run.steps] for run in (first, again)]
        assert times[0] == times[1], name
        assert again.services.remarks == first.services.remarks, name


def test_a_failover_is_reported_in_commands_and_replayed(tmp_path):
    cls = plain({"client": claim_once}, nodes=2, services=CACHE, faults=None)
    found = checked(cls, runs=200).counterexample
    chart = "\n".join(found.chart)
    assert found.chart[0].split() == ["time", "n1", "n2", "cache"]
    assert chart.count("NX -> OK") == 2
    assert "failover: `SET lock` was forgotten" in chart
    path = tmp_path / "schedule.json"
    path.write_text(found.schedule.to_text())
    schedule = read_schedule(str(path), ["n1", "n2"], ["cache"])
    assert campaign.replay(prepared(cls), schedule).counterexample.chart == found.chart
    synced = plain({"client": claim_once}, nodes=2, services=SYNCED, faults=None)
    assert campaign.replay(prepared(synced), schedule).verdict == "passed"
    with pytest.raises(SpecError):
        read_schedule(str(path), ["n1", "n2"])


def test_a_lease_of_any_length_expires_in_a_pause(monkeypatch):
    monkeypatch.setattr(campaign, "shrink", lambda *arguments: [])

    def client(self, me, random):
        # The lock's `__exit__` raises an error of its own, which hides the assertion.
        with redis.Redis().lock("lock", timeout=1800, blocking=False):
            self.holder = me.name
            time.sleep(0.3)
            assert self.holder == me.name

    found = checked(plain({"client": client}, nodes=2, services=CACHE, faults=["expiry_in_pause"]), runs=100)
    assert "expiry_in_pause: `lock` expired while" in found.counterexample.reason[-1]


def test_finish_waits_for_the_lease_of_a_dead_client():
    def finish(self, nodes):
        assert not self.services["cache"].read()

    members = {"start": lambda self, me: redis.Redis().set("lock", 1, ex=100), "finish": finish}
    assert checked(plain(members, services=CACHE)).verdict == "passed"


@pytest.mark.parametrize("runs", [10, pytest.param(1000, marks=pytest.mark.slow)])
@pytest.mark.parametrize(("module", "wrong", "repaired"), EXAMPLES)
def test_the_examples_fail_and_their_repairs_pass(module, wrong, repaired, runs, monkeypatch):
    monkeypatch.syspath_prepend(EXAMPLE.parent / "services")
    monkeypatch.setattr(campaign, "shrink", lambda *arguments: [])
    assert checked(Reference(module, wrong).load(), runs=200).counterexample.kind == "assertion"
    assert checked(Reference(module, repaired).load(), runs=runs).verdict == "passed"


@pytest.mark.slow
def test_a_failover_breaks_the_fenced_lock(monkeypatch):
    monkeypatch.syspath_prepend(EXAMPLE.parent / "services")
    cls = pyspec.implements(nodes=2, services=CACHE)(
        type("Lock", (Reference("test_lock", "TestFencedLock").load(),), {})
    )
    assert "forgotten" in str(checked(cls, runs=600).counterexample.reason)


def test_the_manual_shows_the_lock_as_it_is_and_links_to_each_example():
    page = (EXAMPLE.parents[1] / "services.md").read_text()
    assert all(part in page for part in (EXAMPLE.parent / "services/test_lock.py").read_text().split("\n\n\n"))
    for module, _, _ in EXAMPLES:
        assert f"(examples/services/{module}.py)" in page


def test_assertions_see_simulated_time_also_at_a_crash_and_at_the_end():
    def check(self, nodes):
        assert time.time() == pytest.approx(EPOCH + run.sim.now, abs=0.01)
        assert datetime.now(UTC).timestamp() == pytest.approx(EPOCH + run.sim.now, abs=0.01)

    cls = plain({"check": check, "finish": check}, services=CACHE)
    run = Run(prepared(cls), Schedule(0, 1, 2, (Event(1, "kill", ("n1", None)),)))
    assert run.execute().failure is None
    assert run.judged["finish"] == 1


@pytest.mark.parametrize(
    ("kind", "look_up", "advice"),
    [
        ("redis", lambda data: data.get(b"n"), "text"),
        ("redis", lambda data: data["n"], "use .get"),
        ("zookeeper", lambda data: "leader" in data, "'/leader'"),
        ("mongodb", lambda data: data.get("totals", []), "'database.collection'"),
    ],
)
def test_a_key_that_cannot_exist_is_an_error(kind, look_up, advice):
    members = {"check": lambda self, nodes: [look_up(self.services["s"].read())]}
    assert advice in error_of(plain(members, services={"s": kind})).message


@pytest.mark.parametrize("timeout", [pymongo.errors.WTimeoutError, pymongo.errors.ExecutionTimeout])
def test_a_timeout_of_the_server_fails_no_run(timeout):
    def work():
        redis.Redis().incr("n")
        raise timeout("late")

    members = {"start": lambda self, me: [threading.Thread(target=work).start()]}
    assert checked(plain(members, services=CACHE), runs=1).verdict == "passed"


def test_a_long_line_of_faults_is_wrapped_once():
    findings = checked(using("redis", lambda cache: cache.incr("n")), runs=1)
    findings = replace(findings, fault_counts={f"fault{number}": 10**9 for number in range(150)})
    lines = "\n".join(AdapterCheck("Test", "test.py", 0, findings).lines()).splitlines()
    assert not [line for line in lines if "fault" in line and "  " in line.strip()]


@pytest.mark.parametrize("method", ["update_one", "find_one_and_update"])
@pytest.mark.parametrize(("is_unique", "verdict"), [(False, "failed"), (True, "passed")])
def test_upserts_race_without_a_unique_index(method, is_unique, verdict, monkeypatch):
    monkeypatch.setattr(campaign, "shrink", lambda *arguments: [])

    def start(self, me):
        visits = pymongo.MongoClient().shop.visits
        visits.create_index("day", unique=is_unique)
        for day in range(8):
            time.sleep(0.5 - time.time() % 0.5)
            getattr(visits, method)({"day": day}, {"$inc": {"n": 1}}, upsert=True)
        return me

    def finish(self, nodes):
        assert [visit["n"] for visit in self.services["db"].read()["shop.visits"]] == [2] * 8

    cls = plain({"start": start, "finish": finish}, nodes=2, services={"db": "mongodb"})
    assert checked(cls, runs=2).verdict == verdict


@pytest.mark.parametrize("executes", [False, True])
def test_requests_that_never_reach_a_service_are_reported(executes):
    def client(self, node, random):
        pipeline = redis.Redis().pipeline().incr("n")
        if executes:
            pipeline.execute()

    result = checked(
        plain({"start": lambda self, me: redis.Redis().incr("n"), "client": client}, services=CACHE), runs=2
    )
    assert ("the use of cache by `client`" in [claim.claim for claim in result.scope.skipped]) != executes
