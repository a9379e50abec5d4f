"""What one Redlock client does by itself, which its world leaves out: tokens, `with`, `extend`, waits, timeouts."""

import contextlib
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from redis import exceptions
from redis.exceptions import LockError

from impl.redlock.client import Redlock
from impl.runtime.fronts.scripts import RENEW


@dataclass
class Master:
    """One that answers unless it is `slow`, and is the clock as well: each request takes an eighth of a second."""

    now: float = 0.0
    token: str | None = None
    until: float = 0.0
    tried: tuple[str, ...] = ()
    slow: bool = False

    def clock(self) -> float:
        """Time passes for a client that asks nobody, too."""
        self.now += 1 / 256
        if self.now > 30:
            raise TimeoutError("the client waits for ever")
        return self.now

    def set(self, name: str, token: str, nx: bool, px: int) -> bool:
        """Take the key if it is free."""
        self.now, self.tried = self.now + 0.125, (*self.tried, token)
        if free := self.now >= self.until:
            self.token, self.until = token, self.now + px / 1000
        return free

    def eval(self, script: Any, count: int, name: str, token: str, milliseconds: int = 0) -> bool:
        """Renew or delete the key of an owner."""
        self.now += 0.125
        if self.slow:
            raise exceptions.TimeoutError
        if owns := token == self.token and self.now < self.until:
            self.until = self.now + milliseconds / 1000 if script == RENEW else 0.0
        return owns


def problems() -> Iterator[str]:
    """What is wrong."""
    yield from one_master()
    yield from late_renewals()


def late_renewals() -> Iterator[str]:
    """Of three masters one misses each renewal. That may still arrive, and cut a longer one of its token short."""
    masters = [Master() for _ in range(3)]
    lock = Redlock(masters, "job", 4, clock=masters[0].clock)
    for renewals in (((0, 2), (1, 2), (0, 3), (1, 3)), ((0, 3), (1, 4)), ((2, 5), (0, 5), (1, 6))):
        lock.acquire()
        for place, (slow, seconds) in enumerate(renewals):
            masters[slow].slow = True
            with contextlib.suppress(LockError):
                lock.extend(seconds, replace_ttl=True)
            masters[slow].slow = False
            doubtful = {slow} | {master for master, earlier in renewals[:place] if earlier < seconds}
            if lock.owned() != (len(doubtful) < 2):
                yield f"after the renewals {renewals[: place + 1]} (master that times out, seconds): {lock.owned()=}"
            if not lock.owned():
                break
        for master in masters:
            master.until = 0.0


def one_master() -> Iterator[str]:
    """Two leases one after the other, and a rival that waits."""
    master = Master()
    if Redlock([master], "job", 4).clock is not time.monotonic:
        yield "leases are measured by a clock that can be set"
    lock, rival = (Redlock([master], "job", 4, sleep=0, drift=0.25, clock=master.clock) for _ in range(2))
    for _ in range(2):
        with lock:
            before = lock.valid_until
            lock.extend(8)
            if not before + 4 < lock.valid_until <= master.now + 0.75 * (master.until - master.now):
                yield f"a lease until {before} is extended by 8 s to {lock.valid_until}; the key ends at {master.until}"
            lock.extend(2, replace_ttl=True)
            if not lock.valid_until <= master.until:
                yield f"a lease that is cut to 2 s lasts until {lock.valid_until}; the key ends at {master.until}"
            lock.reacquire()
            began = master.now
            if rival.acquire(blocking_timeout=1) or not 1 <= master.now - began < 2:
                yield f"a rival that is to wait for 1 s comes back after {master.now - began} s, with {rival.token}"
        if master.until or lock.owned():
            yield "the lock is still held after its `with`"
    if len({*master.tried} - {None, ""}) != len(master.tried):
        yield f"attempts have the tokens {master.tried}: a late request to delete one would take the key of another"
    lock.acquire()
    rival.blocking = False
    try:
        with rival:
            yield "a rival enters its `with` without the lock"
    except LockError:
        return
