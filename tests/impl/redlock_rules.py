"""Rules of the Redlock client that its specification does not state.

test_redlock_client.py runs these tests on the client, and tests/refinement runs them on its mutants.
"""

from contextlib import suppress
from dataclasses import dataclass
from itertools import permutations, product

import pytest
from redis import exceptions
from redis.exceptions import LockError, LockNotOwnedError

from impl.redlock.client import Redlock
from pyspec.runtime.fronts.scripts import RENEW


@dataclass
class Master:
    """A fake Redis server that is also the clock: each request takes an eighth of a second."""

    now: float = 0.0
    token: str | None = None
    until: float = 0.0
    tried: tuple[str, ...] = ()
    error: type[Exception] | None = None

    def clock(self):
        self.now += 1 / 256  # so that a client that only polls the clock makes progress
        assert self.now < 30, "the client waits forever"
        return self.now

    def set(self, name, token, nx, px):
        self.now += 0.125
        self.tried += (token,)
        free = self.now >= self.until
        if free:
            self.token, self.until = token, self.now + px / 1000
        return free

    def eval(self, script, count, name, token, milliseconds=0):
        self.now += 0.125
        if self.error:
            raise self.error
        owns = token == self.token and self.now < self.until
        if owns:
            self.until = self.now + milliseconds / 1000 if script == RENEW else 0.0
        return owns


def client(master, **options):
    return Redlock([master], "job", 4, sleep=0, clock=master.clock, **options)


def test_the_arguments_of_acquire_override_those_of_the_lock_even_if_false_or_zero():
    calls = ((None, None), (False, None), (True, None), (None, 0), (True, 0), (True, 1))
    for default_blocking, default_limit, (blocking, limit) in product((True, False), (None, 0, 1), calls):
        master = Master(until=1.5)
        lock = client(master, blocking=default_blocking, blocking_timeout=default_limit)
        acquired = lock.acquire(blocking, limit)
        if not (default_blocking if blocking is None else blocking):
            limit = 0
        elif limit is None:
            limit = default_limit
        waited = 1.5 if limit is None else limit
        assert acquired == (limit is None)
        assert waited <= master.now < waited + 0.6


def test_each_attempt_has_its_own_token():
    """Otherwise a late request to delete one attempt's key would delete the key of the next."""
    master = Master(until=0.5)
    lock = client(master)
    for _ in range(2):
        with lock:
            pass
    assert len(set(master.tried)) == len(master.tried) > 2
    assert all(master.tried)


def test_acquiring_twice_is_an_error_that_keeps_the_lock():
    lock = client(Master(), blocking=False)
    assert lock.acquire()
    with pytest.raises(LockError):
        lock.acquire()
    assert lock.extend(1) and lock.reacquire()


def test_with_releases_the_lock_whether_or_not_its_body_raises():
    master = Master()
    lock = client(master)
    with lock as entered:
        assert entered is lock and lock.owned()
    assert not master.until and not lock.owned()
    with pytest.raises(KeyError), lock:
        raise KeyError
    assert not master.until


def test_with_raises_if_its_body_outlasts_the_lease():
    master = Master()
    with pytest.raises(LockNotOwnedError), client(master):
        master.now += 5


def test_extend_adds_to_the_lease_or_replaces_it():
    master = Master()
    lock = client(master, drift=0.25)
    assert lock.acquire()
    before = lock.valid_until
    lock.extend(8)
    assert before + 4 < lock.valid_until <= master.now + 0.75 * (master.until - master.now)
    lock.extend(2, replace_ttl=True)
    assert lock.valid_until <= master.until


def test_a_master_does_not_count_while_a_shorter_renewal_may_still_reach_it():
    """A renewal that timed out may arrive later and shorten a longer one."""
    for lengths, slow_masters in product((*permutations((2, 3, 4)), (3, 3, 3)), ((0, 0, 1), (1, 2, 1))):
        masters = [Master() for _ in range(3)]
        lock = Redlock(masters, "job", 4, clock=masters[0].clock)
        assert lock.acquire()
        renewals = list(zip(slow_masters, lengths))
        for index, (slow, seconds) in enumerate(renewals):
            masters[slow].error = exceptions.TimeoutError
            with suppress(LockError):
                lock.extend(seconds, replace_ttl=True)
            masters[slow].error = None
            doubtful = {slow} | {master for master, earlier in renewals[:index] if earlier < seconds}
            assert lock.owned() == (len(doubtful) < 2), renewals[: index + 1]
            if not lock.owned():
                break


def test_a_renewal_survives_errors_of_one_master_in_three():
    masters = [Master() for _ in range(3)]
    lock = Redlock(masters, "job", 4, clock=masters[0].clock)
    assert lock.acquire()
    for index, error in enumerate((exceptions.ConnectionError, exceptions.ResponseError, exceptions.ConnectionError)):
        masters[index].error = error
        try:
            lock.extend(2 + index, replace_ttl=True)
        except exceptions.RedisError as problem:
            pytest.fail(f"the renewal failed: {problem!r}")
        masters[index].error = None


#: The mutants of the client that random walks do not find, each with the test that does.
OUTSIDE_THE_SPECIFICATION = {
    "forgets_late_renewals": test_a_master_does_not_count_while_a_shorter_renewal_may_still_reach_it,
    "waits_though_told_not_to": test_the_arguments_of_acquire_override_those_of_the_lock_even_if_false_or_zero,
    "with_keeps_quiet": test_with_raises_if_its_body_outlasts_the_lease,
    "acquires_twice": test_acquiring_twice_is_an_error_that_keeps_the_lock,
    "stands_timeouts_only": test_a_renewal_survives_errors_of_one_master_in_three,
    "one_token_for_all": test_each_attempt_has_its_own_token,
    "with_keeps_the_lock": test_with_releases_the_lock_whether_or_not_its_body_raises,
    "extends_from_now": test_extend_adds_to_the_lease_or_replaces_it,
}
