"""Tickets. A lock of one process does not protect a counter of all."""

import threading
from contextlib import asynccontextmanager

import redis
from fastapi import FastAPI, Request
from pydantic import BaseModel


@asynccontextmanager
async def lifespan(app):
    yield {"cache": redis.Redis("cache")}


app = FastAPI(lifespan=lifespan)
lock = threading.Lock()


class Ticket(BaseModel):
    number: int


@app.post("/ticket")
def issue(repaired: bool, request: Request) -> Ticket:
    cache = request.state.cache
    if repaired:
        return Ticket(number=cache.incr("tickets"))
    with lock:
        number = int(cache.get("tickets") or 0) + 1
        cache.set("tickets", number)
    return Ticket(number=number)
