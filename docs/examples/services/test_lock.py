import time

import redis

import pyspec
from pyspec.services import Redis


@pyspec.implements(nodes=2, services={"cache": "redis"})
class TestLock:
    def __init__(self):
        self.invoices = []  # stands for the storage that the lock protects

    def start(self, me):
        return redis.Redis.from_url(me.services["cache"].url)

    def client(self, cache, random):
        if cache.set("lock", "taken", nx=True, ex=2):
            number = len(self.invoices) + 1
            time.sleep(0.2)
            self.invoices.append(number)

    def check(self, nodes):
        assert len(set(self.invoices)) == len(self.invoices), "two invoices have one number"


@pyspec.implements(nodes=2, services={"cache": Redis(replicas=0, appendfsync="always")})
class TestFencedLock(TestLock):
    highest = 0  # the storage refuses a token below the highest that it has seen

    def client(self, cache, random):
        if cache.set("lock", "taken", nx=True, ex=2):
            token = cache.incr("token")
            self.highest = max(self.highest, token)
            number = len(self.invoices) + 1
            time.sleep(0.2)
            if token == self.highest:
                self.invoices.append(number)
