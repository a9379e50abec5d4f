"""An adapter for each fixed bug. It states what the library promises, and is the same before and after the fix.

All default faults are on, but for those that the fix does not claim to survive. Libraries are imported late, since each
adapter runs with other versions.
"""

import asyncio
import threading
import time
from collections import Counter
from contextlib import nullcontext
from types import SimpleNamespace

import pyspec
from pyspec.services import Redis

SYNCED = {"cache": Redis(replicas=0, appendfsync="always")}
NO_BREAKS = dict.fromkeys(("lost_reply", "outage", "partition", "reset", "crash"), False)


def connect():
    import redis

    return redis.StrictRedis("cache")


@pyspec.implements(nodes=2, services=SYNCED)
class RedisPyRelease:
    def __init__(self):
        self.leases = {}

    def start(self, me):
        return connect()

    def client(self, cache, random):
        from redis.lock import Lock

        lock = Lock(cache, "lock", timeout=1)
        began = time.time()
        if lock.acquire(blocking=False):
            token = lock.local.token
            self.leases[token.decode() if isinstance(token, bytes) else token] = began + 0.99
            time.sleep(0.5)
            self.leases.pop(token.decode() if isinstance(token, bytes) else token)
            lock.release()

    def check(self, nodes):
        for token, end in self.leases.items():
            assert time.time() > end or self.services["cache"].read().get("lock") == token, "a lock was stolen"


@pyspec.implements(nodes=3, services={"zk": "zookeeper"}, faults=["stale_read", "preemption"])
class KazooReadLock:
    def start(self, me):
        from kazoo.client import KazooClient

        zk = KazooClient("zk")
        zk.start()
        return SimpleNamespace(zk=zk, is_busy=False)

    def client(self, node, random):
        if not node.is_busy:
            node.is_busy = True
            with random.choice((node.zk.ReadLock, node.zk.WriteLock))("/lock"):
                time.sleep(0.2)
            node.is_busy = False

    def finish(self, nodes):
        assert not any(node.is_busy for node in nodes.values()), "deadlock"


class ArqWorkers:
    async def start(self, me):
        from arq import ArqRedis, Worker, func

        pool = ArqRedis(host="cache")
        worker = Worker([func(self.work, name="work")], redis_pool=pool, handle_signals=False)
        me.task = asyncio.create_task(worker.main())
        return pool

    async def work(self, context):
        await asyncio.sleep(0.1)


@pyspec.implements(nodes=2, services=SYNCED)
class ArqStatus(ArqWorkers):
    async def client(self, pool, random):
        if job := await pool.enqueue_job("work"):
            for _ in range(8):
                assert await job.status() != "not_found"
                await asyncio.sleep(0.1)


@pyspec.implements(nodes=2, services=SYNCED, faults=NO_BREAKS | {"pause": False, "delay": False})
class ArqRetry(ArqWorkers):
    def __init__(self):
        self.tries = {}

    async def work(self, context):
        from arq import Retry

        self.tries.setdefault(context["job_id"], []).append(time.time())
        if context["job_try"] == 1:
            raise Retry(defer=5)

    async def client(self, pool, random):
        await pool.enqueue_job("work")

    def check(self, nodes):
        assert all(times[1] > times[0] + 4.9 for times in self.tries.values() if times[1:]), "a retry came early"


def start_rq(me):
    from rq import Queue, SimpleWorker

    class ThreadWorker(SimpleWorker):
        """Signals work only in the main thread."""

        death_penalty_class = staticmethod(lambda *arguments, **options: nullcontext())

        def _install_signal_handlers(self):
            pass

    queue = Queue(connection=connect())
    if me.name == "n1":
        threading.Thread(target=ThreadWorker([queue], connection=connect()).work).start()
    return queue


@pyspec.implements(nodes=2, services=SYNCED, faults=NO_BREAKS)
class RqDependency:
    def start(self, me):
        return start_rq(me)

    def client(self, queue, random):
        first = queue.enqueue("os.getpid")
        time.sleep(random.uniform(0, 0.3))
        queue.enqueue("os.getpid", depends_on=first)

    def finish(self, nodes):
        data = self.services["cache"].read()
        jobs = {key.removeprefix("rq:job:"): job for key, job in data.items() if isinstance(job, dict)}
        for job in jobs.values():
            if job.get("status") == "deferred":
                assert jobs.get(job["dependency_id"], {}).get("status") != "finished", "a job is deferred for ever"


def make_broker(**options):
    from dramatiq.brokers.redis import RedisBroker

    return RedisBroker(host="cache", middleware=[], **options)


@pyspec.implements(nodes=2, services=SYNCED, faults=NO_BREAKS)
class DramatiqJoin:
    def __init__(self):
        self.done = set()

    def start(self, me):
        dramatiq = me.load("dramatiq")
        broker = make_broker()
        actor = dramatiq.actor(lambda job: self.done.add(job), actor_name="work", broker=broker)
        if me.name == "n1":
            dramatiq.Worker(broker, worker_threads=1).start()
        return SimpleNamespace(actor=actor, is_busy=False)

    def client(self, node, random):
        if not node.is_busy:
            node.is_busy = True
            job = random.getrandbits(30)
            node.actor.send_with_options(args=[job], delay=200)
            node.actor.broker.join("default")
            assert job in self.done, "join returned before the job ran"
            node.is_busy = False


@pyspec.implements(nodes=2, services=SYNCED, faults=NO_BREAKS)
class DramatiqRequeue:
    def start(self, me):
        me.dramatiq = me.load("dramatiq")
        me.broker = make_broker(heartbeat_timeout=2000, maintenance_chance=500_000)
        me.is_busy = False
        return me

    def client(self, me, random):
        if not me.is_busy:
            me.is_busy = True
            me.broker.enqueue(
                me.dramatiq.Message(queue_name="default", actor_name="work", args=(), kwargs={}, options={})
            )
            consumer = me.broker.consume("default", timeout=100)
            if message := next(consumer):
                time.sleep(0.2)
                consumer.requeue([message])
            me.is_busy = False

    def check(self, nodes):
        assert max(Counter(self.services["cache"].read().get("dramatiq:default")).values(), default=0) < 2


@pyspec.implements(nodes=2, services=SYNCED, faults=NO_BREAKS)
class HueyLock:
    holders = 0

    def start(self, me):
        from huey import RedisHuey

        return RedisHuey("jobs", host="cache")

    def client(self, huey, random):
        with huey.lock_task("lock"):
            self.holders += 1
            time.sleep(0.2)
            self.holders -= 1

    def check(self, nodes):
        assert self.holders < 2


@pyspec.implements(nodes=2, services=SYNCED, ignore=[IndexError])
class PotteryDeque:
    def start(self, me):
        from pottery import RedisDeque

        return RedisDeque(maxlen=2, redis=connect(), key="deque")

    def client(self, deque, random):
        if random.random() < 0.6:
            deque.insert(0, "job")
        else:
            deque.pop()

    def check(self, nodes):
        assert len(self.services["cache"].read().get("deque", ())) <= 2


@pyspec.implements(nodes=2, services=SYNCED)
class CeleryOnce:
    def __init__(self):
        self.queued = []

    def start(self, me):
        from celery_once.backends.redis import Redis

        return Redis({"url": me.services["cache"].url})

    def client(self, backend, random):
        task = f"task{int(time.time())}"
        backend.raise_or_lock(task, 86400)
        self.queued.append(task)

    def check(self, nodes):
        assert len(set(self.queued)) == len(self.queued)
