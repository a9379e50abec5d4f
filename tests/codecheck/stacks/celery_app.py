"""A task that may be sent twice, and must send one mail."""

import redis
from celery import Celery

app = Celery("celery_app", broker="redis://cache:6379/0")
cache = redis.Redis("cache", db=1)


@app.task
def welcome(user, repaired):
    is_first = cache.sadd("welcomed", user) if repaired else not cache.sismember("welcomed", user)
    if is_first:
        cache.rpush("mails", user)
        cache.sadd("welcomed", user)


def work(name):
    app.worker_main(["worker", "--pool=solo", f"--hostname={name}"])


def send(user, repaired):
    welcome.delay(user, repaired)
