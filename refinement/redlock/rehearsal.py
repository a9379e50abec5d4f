"""What one Redlock client does by itself, which its world leaves out: tokens, `with`, `extend`, waits, timeouts."""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import permutations, product
from typing import Any

from redis import exceptions
from redis.exceptions import LockError, LockNotOwnedError

from impl.redlock.client import Redlock
from pyspec.runtime.fronts.scripts import RENEW

CALLS = ((None, None), (False, None), (True, None), (None, 0), (True, 0), (True, 1))
"""Of `acquire`: `blocking` and `blocking_timeout`."""


@dataclass
class Master:
    """One that answers unless it has an `error`, and is the clock as well: each request takes an eighth of a second."""

    now: float = 0.0
    token: str | None = None
    until: float = 0.0
    tried: tuple[str, ...] = ()
    error: type[Exception] | None = None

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
        if self.error:
            raise self.error
        if owns := token == self.token and self.now < self.until:
            self.until = self.now + milliseconds / 1000 if script == RENEW else 0.0
        return owns


def problems() -> Iterator[str]:
    """What is wrong."""
    yield from one_master()
    yield from late_renewals()
    yield from waiting()
    yield from misuse()


def waiting() -> Iterator[str]:
    """At a master that is taken for 1.5 s: the arguments of a call go before those of the lock, also False and 0."""
    for (blocking, patience), (waits, limit) in product(product((True, False), (None, 0, 1)), CALLS):
        master = Master(until=1.5)
        lock = Redlock([master], "job", 4, 0, blocking, patience, clock=master.clock)
        most = (patience if limit is None else limit) if (blocking if waits is None else waits) else 0
        wanted = 1.5 if most is None else most
        if lock.acquire(waits, limit) != (most is None) or not wanted <= master.now < wanted + 0.6:
            yield f"with {blocking=}, {patience=}, acquire({waits}, {limit}) waits {master.now} s: {lock.owned()=}"


def raises(kind: type[Exception], call: Callable[..., object], *arguments: object) -> bool:
    """Whether a call ends with such an error."""
    with contextlib.suppress(kind):
        call(*arguments)
        return False
    return True


def misuse() -> Iterator[str]:
    """What has no lock, or no sense, gets an error and changes nothing."""
    master, seen = Master(), list[bool]()
    for wrong in (([], "job", 1), ([master], "job", 0), *(([master], "job", 1, 0, True, None, d) for d in (-0.1, 1))):
        if not raises(ValueError, Redlock, *wrong):
            yield f"a Redlock is made with {wrong}"
    lock = Redlock([master], "job", 4, sleep=0, blocking=False, clock=master.clock)
    if not all(raises(LockNotOwnedError, call) for call in (lock.release, lock.reacquire)) or lock.validity():
        yield "a lock that was never taken is released, renewed, or has time left"
    if not lock.acquire(token="given") or master.token != "given" or lock.valid_until > 0.99 * master.until:
        yield f"acquire with a token gives {master}, and a lease until {lock.valid_until}"
    other = threading.Thread(target=lambda: seen.extend((lock.owned(), not raises(LockNotOwnedError, lock.release))))
    other.start()
    other.join()
    if any(seen) or not raises(LockError, lock.acquire) or (lock.extend(1), lock.reacquire()) != (True, True):
        yield "another thread has the lock too, or its holder acquires it again, or cannot renew it after that"
    lock.release()

    def holding(seconds: float, error: type[Exception] | None) -> None:
        with lock as entered:
            master.now += seconds
            if error and entered is lock:
                raise error

    if not raises(KeyError, holding, 0, KeyError) or master.until:
        yield "an error in a `with` is swallowed, or leaves the lock taken"
    if not raises(LockNotOwnedError, holding, 5, None):
        yield "a `with` that outlasts its lease ends as if all were well"


def late_renewals() -> Iterator[str]:
    """Of three masters one misses each renewal. That may still arrive, and cut a longer one of its token short."""
    masters = [Master() for _ in range(3)]
    lock = Redlock(masters, "job", 4, clock=masters[0].clock)
    for lengths, failing in product((*permutations((2, 3, 4)), (3, 3, 3)), ((0, 0, 1), (1, 2, 1))):
        renewals = tuple(zip(failing, lengths, strict=True))
        lock.acquire()
        for place, (slow, seconds) in enumerate(renewals):
            masters[slow].error = exceptions.TimeoutError
            with contextlib.suppress(LockError):
                lock.extend(seconds, replace_ttl=True)
            masters[slow].error = None
            doubtful = {slow} | {master for master, earlier in renewals[:place] if earlier < seconds}
            if lock.owned() != (len(doubtful) < 2):
                yield f"after the renewals {renewals[: place + 1]} (master that times out, seconds): {lock.owned()=}"
            if not lock.owned():
                break
        raises(LockError, lock.release)
        for master in masters:
            master.until = 0.0
    lock.acquire()
    for place, error in enumerate((exceptions.ConnectionError, exceptions.ResponseError, exceptions.ConnectionError)):
        masters[place - 1].error, masters[place].error = None, error
        if raises(Exception, lock.extend, 2 + place, True):
            yield f"one master of three fails with {error.__name__}, and a renewal fails"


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
