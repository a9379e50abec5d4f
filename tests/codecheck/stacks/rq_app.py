"""A job that may be sent twice, and must send one mail."""

import redis
from rq import Queue, SimpleWorker

queue = Queue(connection=redis.Redis("cache"))
cache = redis.Redis("cache", db=1)


def welcome(user, repaired):
    is_first = cache.sadd("welcomed", user) if repaired else not cache.sismember("welcomed", user)
    if is_first:
        cache.rpush("mails", user)
        cache.sadd("welcomed", user)


def work(name):
    SimpleWorker([queue], name=name, connection=queue.connection).work()


def send(user, repaired):
    queue.enqueue(welcome, user, repaired)
