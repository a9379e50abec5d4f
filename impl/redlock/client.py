"""Redlock: a lock held at a majority of independent Redis masters (redis.io, Distributed Locks with Redis).

The class is used like redis-py's `Lock`. See redlock.pspec for what it relies on.
"""

import math
import random
import secrets
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any, Self

from redis import exceptions
from redis.exceptions import LockError, LockNotOwnedError, RedisError

from pyspec.runtime.fronts.scripts import RELEASE, RENEW


class Redlock(threading.local):
    """A lock with a lease of `timeout` seconds. Its state is per thread.

    `masters` are redis-py clients whose timeouts are a small fraction of the lease. `drift` is the fraction by which a
    master's clock may run faster than `clock`.
    """

    def __init__(
        self,
        masters: Sequence[Any],
        name: str | bytes,
        timeout: float,
        sleep: float = 0.1,
        blocking: bool = True,
        blocking_timeout: float | None = None,
        drift: float = 0.01,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        if not masters or timeout <= 0 or not 0 <= drift < 1:
            raise ValueError("a Redlock needs a master, a timeout above 0, and a drift from 0 to below 1")
        self.masters, self.name, self.timeout, self.drift, self.clock = masters, name, timeout, drift, clock
        self.sleep, self.blocking, self.blocking_timeout = sleep, blocking, blocking_timeout
        self.token: str | None = None
        self.valid_until = -math.inf
        self._unanswered: dict[int, int] = {}  # per master: shortest timed-out renewal of this token, in ms

    def __enter__(self) -> Self:
        if not self.acquire():
            raise LockError("the lock was not acquired in time")
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    def acquire(
        self, blocking: bool | None = None, blocking_timeout: float | None = None, token: str | None = None
    ) -> bool:
        """Try to acquire the lock until `blocking_timeout`. Random pauses keep competing clients from colliding again.

        A `token` must never have been used before: a delayed release of the old one would delete the new key.
        """
        if self.owned():
            raise LockError("this thread holds the lock already")
        waits = self.blocking if blocking is None else blocking
        patience = self.blocking_timeout if blocking_timeout is None else blocking_timeout
        end = math.inf if patience is None else self.clock() + patience
        while True:
            self.token, self._unanswered = token or secrets.token_hex(20), {}
            if self._lease(self.timeout, lambda master, ms: master.set(self.name, self.token, nx=True, px=ms)):
                return True
            # Free the minority that we did get, so that others need not wait for those keys to expire.
            self._unlock()
            if not waits or self.clock() >= end:
                return False
            time.sleep(random.uniform(0, 2 * self.sleep))

    def validity(self) -> float:
        """Return the number of seconds for which the lock remains exclusive."""
        return max(self.valid_until - self.clock(), 0.0)

    def owned(self) -> bool:
        """Whether the lease is still valid by the local clock. No master is asked."""
        return self.validity() > 0

    def extend(self, additional_time: float, replace_ttl: bool = False) -> bool:
        """Extend the lease, or replace it with `replace_ttl`. Raises LockNotOwnedError if the lock is lost."""
        seconds, end = additional_time + (0 if replace_ttl else self.validity()), self.valid_until
        if not self._lease(seconds, self._renew, end):
            self._unlock()
            raise LockNotOwnedError("the lease expired before a majority of masters extended it")
        return True

    def reacquire(self) -> bool:
        """Reset the lease to its full `timeout`."""
        return self.extend(self.timeout, replace_ttl=True)

    def release(self) -> None:
        """Release the lock. Raises LockNotOwnedError if the lease had expired: others may have held it since."""
        owned = self.owned()
        self._unlock()
        if not owned:
            raise LockNotOwnedError("the lock is not held any more")

    def _lease(self, seconds: float, ask: Callable[[Any, int], object], before: float = math.inf) -> bool:
        """Ask all masters for a lease. Return whether a majority granted it, in time for it to be still valid."""
        # The lease counts from before the first request, when no master's timer can have started yet.
        started, self.valid_until = self.clock(), -math.inf
        granted = self._count(lambda master: ask(master, math.ceil(seconds * 1000) + 1))
        # Two majorities share a master, and a master grants its key to one client. An extension must also finish before
        # the old lease ends, or the lock was not held throughout.
        if 2 * granted > len(self.masters) and self.clock() < before:
            self.valid_until = started + seconds * (1 - self.drift)
        return self.owned()

    def _renew(self, master: Any, ms: int) -> bool:
        """Renew the key at one master, and return whether the renewal counts."""
        # A renewal that timed out may still arrive later. If it is shorter, it would cut this one short.
        shortest = min(ms, self._unanswered.get(id(master), ms))
        try:
            return bool(master.eval(RENEW, 1, self.name, self.token or "", ms)) and ms == shortest
        except exceptions.TimeoutError:
            self._unanswered[id(master)] = shortest
            raise

    def _unlock(self) -> None:
        """Release at every master, because one whose reply was lost may have the key too."""
        token, self.token, self.valid_until = self.token, None, -math.inf
        if token is not None:
            self._count(lambda master: master.eval(RELEASE, 1, self.name, token))

    def _count(self, ask: Callable[[Any], object]) -> int:
        agreed = 0
        for master in self.masters:
            try:
                agreed += bool(ask(master))
            except RedisError:
                continue
        return agreed
