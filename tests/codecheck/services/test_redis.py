"""What redis-py sees of the simulated Redis and of each fault."""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis
import redis.asyncio
from redis.backoff import NoBackoff
from redis.retry import Retry

from pyspec.services import Redis
from tests.codecheck.services.driving import drive, driven, inject, list_faults


def connect(**options):
    return redis.Redis("service", decode_responses=True, retry=Retry(NoBackoff(), 0), **options)


@driven(Redis())
def test_read_gives_plain_values(service):
    cache = connect(password="any")
    cache.pipeline().set("s", 1).rpush("l", "a").hset("h", "f", 2).sadd("e", "a").zadd("z", {"a": 1.5}).execute()
    cache.xadd("x", {"f": "v"}, id="1-1")
    connect(db=2).set("other", "")
    data = {"s": "1", "l": ["a"], "h": {"f": "2"}, "e": {"a"}, "z": {"a": 1.5}, "x": {"1-1": {"f": "v"}}}
    assert (service.read(), service.read(db=2)) == (data, {"other": ""})
    cache.flushall()
    inject(service, "fail_over", 1, 0.1, wait=1)
    assert (service.read(), service.read(db=2)) == (data, {"other": ""})


@driven(Redis())
def test_a_key_expires_in_simulated_time_and_aborts_its_watchers(service):
    cache = connect()
    cache.set("k", 1, ex=600)
    with cache.pipeline() as pipe, pytest.raises(redis.WatchError):
        pipe.watch("k")
        time.sleep(599.9)
        assert service.read() == {"k": "1"}
        time.sleep(0.2)
        assert service.read() == {}
        pipe.multi()
        pipe.set("k", 2).execute()


@driven(Redis())
def test_a_long_pipeline(service):
    pipe = connect().pipeline(transaction=False)
    for _ in range(500):
        pipe.incr("n")
    assert pipe.execute() == list(range(1, 501))


@driven(Redis())
def test_the_longest_waiter_is_served_first_and_before_the_next_command(service):
    cache = connect()
    with ThreadPoolExecutor() as pool:
        first = pool.submit(cache.blmove, "jobs", "taken", 3)
        time.sleep(1)
        second = pool.submit(cache.blpop, "jobs", 3)
        time.sleep(1)
        assert cache.pipeline(transaction=False).rpush("jobs", "a").lpop("jobs").execute() == [1, None]
        assert (first.result(), second.result()) == ("a", None)
    inject(service, "fail_over", 1, 0.1)
    assert service.read() == {"jobs": ["a"]}


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize(
    "command",
    [
        *("BLPOP l 2", "BRPOP l 2", "BRPOPLPUSH l m 2", "BLMOVE l m LEFT LEFT 2", "BLMPOP 2 1 l LEFT"),
        *(
            "BZPOPMIN z 2",
            "BZMPOP 2 1 z MIN",
            "XREAD BLOCK 2000 STREAMS x $",
            "XREADGROUP GROUP g c BLOCK 2000 STREAMS y >",
        ),
    ],
)
def test_each_blocking_command_times_out_or_is_woken(command, protocol):
    def use(service):
        cache = connect(protocol=protocol)
        cache.xgroup_create("y", "g", mkstream=True)
        assert not cache.execute_command(*command.split())
        assert 2 < service.sim.now < 2.3
        with ThreadPoolExecutor() as pool:
            waiter = pool.submit(cache.execute_command, *command.split())
            time.sleep(1)
            job = {"job": 1}
            cache.pipeline().rpush("l", "job").zadd("z", job).xadd("x", job).xadd("y", job).execute()
            assert "job" in str(waiter.result())

    drive(Redis(), use)


@driven(Redis())
def test_a_waiter_that_has_left_takes_nothing(service):
    with pytest.raises(redis.TimeoutError):
        connect(socket_timeout=1).blpop("jobs")
    connect().rpush("jobs", "a")
    assert service.read() == {"jobs": ["a"]}


@pytest.mark.parametrize("protocol", [2, 3])
def test_asyncio_with_pubsub_and_streams(protocol):
    async def use(service):
        cache = redis.asyncio.Redis.from_url(service.url, protocol=protocol)
        async with cache.pubsub() as subscription, cache.lock("lock", timeout=5):
            await subscription.psubscribe("*")
            assert (await subscription.get_message(timeout=1))["type"] == "psubscribe"
            await cache.xgroup_create("x", "g", mkstream=True)
            assert await cache.publish("news", "hello") == 1
            assert (await subscription.get_message(timeout=1))["data"] == b"hello"
        reading = asyncio.create_task(cache.xreadgroup("g", "c", {"x": ">"}, block=3000))
        await asyncio.sleep(1)
        await cache.xadd("x", {"job": 1})
        assert "job" in str(await reading)
        await cache.aclose()

    drive(Redis(), use)


@driven(Redis())
def test_a_lost_reply_follows_the_effect(service):
    cache = connect()
    inject(service, "lose_reply", "app", 1)
    assert (cache.incr("n"), cache.get("n"), cache.set("n", 5, nx=True)) == (1, "1", None)
    with pytest.raises(redis.ConnectionError):
        cache.incr("n")
    assert cache.incr("n") == 3
    assert list_faults(service) == ["lost_reply: `INCRBY n 1` took effect, but app got no reply"]


@driven(Redis())
def test_an_outage_keeps_the_data_but_no_script(service):
    sha = connect().script_load("return redis.call('incr', 'n')")
    cache = connect()
    cache.evalsha(sha, 0)
    inject(service, "shut_down", 2)
    with pytest.raises(redis.ConnectionError):
        cache.get("n")
    time.sleep(2)
    assert (cache.get("n"), cache.script_exists(sha)) == ("1", [False])


@driven(Redis())
def test_a_failover_forgets_scripts_and_transactions_whole(service):
    cache = connect()
    cache.set("lock", 1, ex=2)
    cache.pipeline().delete("lock").incr("a").execute()
    cache.eval("redis.call('incr', 'b') redis.call('incr', 'c')", 0)
    inject(service, "fail_over", 2, 0.1)
    assert service.read() == {"lock": "1"}
    assert list_faults(service) == ["failover: `DEL lock; INCRBY a`, `INCR b; INCR c` were forgotten"]
    time.sleep(2)
    assert service.read() == {}


@driven(Redis())
def test_a_failover_forgets_a_delivery_to_a_group_in_its_place(service):
    cache = connect()
    cache.xgroup_create("x", "g", mkstream=True)
    entry = cache.xadd("x", {"job": 1})
    cache.xreadgroup("g", "c", {"x": ">"})
    cache.xack("x", "g", entry)
    inject(service, "fail_over", 1, 0.1, wait=1)
    assert connect().xpending("x", "g")["pending"] == 1


@pytest.mark.parametrize(
    ("wanted", "is_own", "kept"), [(2, True, True), (3, True, True), (1, True, False), (2, False, False)]
)
def test_wait_saves_the_writes_of_its_connection_on_all_replicas(wanted, is_own, kept):
    def use(service):
        cache = connect()
        cache.set("k", 1)
        assert (cache if is_own else connect()).wait(wanted, 100) == min(wanted, 2)
        inject(service, "fail_over", 8, 0.1)
        return "k" in service.read()

    assert drive(Redis(replicas=2), use) == kept


@driven(Redis(replicas=0))
def test_a_restart_loses_at_most_a_second(service):
    connect().set("old", 1)
    time.sleep(1)
    connect().set("new", 1)
    inject(service, "restart_unsynced", 8, 0.1)
    assert service.read() == {"old": "1"}


def test_the_random_numbers_of_lua_follow_the_seed():
    numbers = [drive(Redis(), lambda _: connect().eval("return math.random(1e6)", 0), seed) for seed in (0, 0, 1)]
    assert numbers[0] == numbers[1] != numbers[2]
