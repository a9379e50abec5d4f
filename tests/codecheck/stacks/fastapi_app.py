"""Tickets. A lock of one process does not protect a counter of all."""

import threading

import redis
from fastapi import FastAPI
from pydantic import BaseModel

app = FastAPI()
cache = redis.Redis("cache")
lock = threading.Lock()


class Ticket(BaseModel):
    number: int


@app.post("/ticket")
def issue(repaired: bool) -> Ticket:
    if repaired:
        return Ticket(number=cache.incr("tickets"))
    with lock:
        number = int(cache.get("tickets") or 0) + 1
        cache.set("tickets", number)
    return Ticket(number=number)
