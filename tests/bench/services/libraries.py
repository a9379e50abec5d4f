"""An adapter for each library, with all default faults. It counts the work that the library gets done."""

import asyncio
import time
from collections import Counter

import pyspec
from tests.bench.services.bugs import ArqWorkers, connect, make_broker, start_rq

WORK = Counter()


def work():
    WORK["done"] += 1
    time.sleep(0.1)


def work_under(lock):
    if lock.acquire(blocking=False):
        work()
        lock.release()


@pyspec.implements(nodes=2, services={"cache": "redis"})
class OnRedis:
    def start(self, me):
        return connect()


class RedisLock(OnRedis):
    def client(self, cache, random):
        from redis_lock import Lock

        with Lock(cache, "lock", expire=3, auto_renewal=True):
            work()


@pyspec.implements(nodes=2, services=dict.fromkeys("abc", "redis"))
class Pottery:
    def start(self, me):
        import redis

        return [redis.Redis.from_url(service.url) for service in me.services.values()]

    def client(self, masters, random):
        from pottery import Redlock

        work_under(Redlock(key="lock", masters=masters))


class Walrus(OnRedis):
    def start(self, me):
        from walrus import Database

        return Database("cache")

    def client(self, database, random):
        if not database.rate_limit("calls", 5, 2).limit("key"):
            with database.lock("lock", ttl=2000):
                work()


@pyspec.implements(nodes=2, services={"zk": "zookeeper"})
class Kazoo:
    def start(self, me):
        from kazoo.client import KazooClient

        zk = KazooClient("zk")
        zk.start()
        return zk

    def client(self, zk, random):
        work_under(random.choice((zk.Lock, zk.ReadLock))("/lock"))


class Arq(ArqWorkers, OnRedis):
    async def work(self, context):
        WORK["done"] += 1

    async def client(self, pool, random):
        await pool.enqueue_job("work")


class Saq(OnRedis):
    async def start(self, me):
        from saq import Queue, Worker

        queue = Queue.from_url(me.services["cache"].url)
        me.task = asyncio.create_task(Worker(queue, [("work", self.work)], concurrency=2).start())
        return queue

    async def work(self, context):
        WORK["done"] += 1

    async def client(self, queue, random):
        await queue.enqueue("work")


class Rq(OnRedis):
    def start(self, me):
        return start_rq(me)

    def client(self, queue, random):
        queue.enqueue(work)


class Limits(OnRedis):
    def start(self, me):
        from limits.storage import storage_from_string

        return storage_from_string(me.services["cache"].url)

    def client(self, storage, random):
        from limits import parse, strategies

        name, strategy = random.choice(list(strategies.STRATEGIES.items()))
        if strategy(storage).hit(parse("2/second"), name):
            work()


@pyspec.implements(nodes=1, services={"db": "mongodb"})
class ApScheduler:
    def start(self, me):
        from apscheduler.jobstores.mongodb import MongoDBJobStore
        from apscheduler.schedulers.background import BackgroundScheduler

        scheduler = BackgroundScheduler(jobstores={"default": MongoDBJobStore(host="db")}, timezone="UTC")
        scheduler.start()
        return scheduler

    def client(self, scheduler, random):
        scheduler.add_job(work)


class Dramatiq(OnRedis):
    def start(self, me):
        import dramatiq

        broker = make_broker()
        actor = dramatiq.actor(work, broker=broker)
        dramatiq.Worker(broker, worker_threads=1).start()
        return actor

    def client(self, actor, random):
        actor.send()


@pyspec.implements(nodes=2, services={"db": "mongodb"})
class MongoLock:
    def start(self, me):
        from mongolock import MongoLock

        return MongoLock("db")

    def client(self, lock, random):
        with lock("lock", str(random.random()), expire=2):
            work()


class Tooz(Kazoo):
    def start(self, me):
        from tooz.coordination import get_coordinator

        coordinator = get_coordinator("kazoo://zk:2181", me.name.encode())
        coordinator.start()
        return coordinator

    def client(self, coordinator, random):
        work_under(coordinator.get_lock(b"lock"))
