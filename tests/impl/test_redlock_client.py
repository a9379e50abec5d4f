"""The parts of the Redlock client that its specification leaves out: tokens, `with`, `extend`, waiting, errors."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from redis.exceptions import LockError, LockNotOwnedError

from impl.redlock.client import Redlock
from tests.impl.mutants import edited
from tests.impl.mutants.redlock import MUTANTS
from tests.impl.redlock_rules import (
    OUTSIDE_THE_SPECIFICATION,
    Master,
    client,
    test_a_master_does_not_count_while_a_shorter_renewal_may_still_reach_it,  # noqa: F401  collected here
    test_a_renewal_survives_errors_of_one_master_in_three,  # noqa: F401  collected here
    test_acquiring_twice_is_an_error_that_keeps_the_lock,  # noqa: F401  collected here
    test_each_attempt_has_its_own_token,  # noqa: F401  collected here
    test_extend_adds_to_the_lease_or_replaces_it,
    test_the_arguments_of_acquire_override_those_of_the_lock_even_if_false_or_zero,  # noqa: F401  collected here
    test_with_raises_if_its_body_outlasts_the_lease,  # noqa: F401  collected here
    test_with_releases_the_lock_whether_or_not_its_body_raises,  # noqa: F401  collected here
)


def test_leases_are_measured_by_the_monotonic_clock():
    assert Redlock([Master()], "job", 4).clock is time.monotonic


@pytest.mark.parametrize("wrong", [{"masters": []}, {"timeout": 0}, {"drift": -0.1}, {"drift": 1}])
def test_invalid_arguments_are_refused(wrong):
    with pytest.raises(ValueError):
        Redlock(**{"masters": [Master()], "name": "job", "timeout": 1, **wrong})


def test_a_lock_that_was_never_taken_cannot_be_released_or_renewed():
    lock = client(Master())
    for method in (lock.release, lock.reacquire):
        with pytest.raises(LockNotOwnedError):
            method()
    assert not lock.validity()


def test_a_given_token_is_used_and_the_lease_ends_before_the_key():
    master = Master()
    lock = client(master)
    assert lock.acquire(token="given")
    assert master.token == "given"
    assert lock.valid_until <= 0.99 * master.until


def test_another_thread_does_not_own_the_lock():
    lock = client(Master())
    assert lock.acquire()
    with ThreadPoolExecutor(1) as other:
        assert not other.submit(lock.owned).result()
        assert isinstance(other.submit(lock.release).exception(), LockNotOwnedError)
    assert lock.owned()


def test_with_does_not_run_its_body_without_the_lock():
    with pytest.raises(LockError), client(Master(until=9), blocking=False):
        pytest.fail("the body ran")


BUGS = [
    *((one, OUTSIDE_THE_SPECIFICATION[one.name]) for one in MUTANTS if one.name in OUTSIDE_THE_SPECIFICATION),
    (
        edited("never_shortens", Redlock, "_lease", "started + seconds", "started + max(seconds, 4)"),
        test_extend_adds_to_the_lease_or_replaces_it,
    ),
]


@pytest.mark.parametrize(("mutant", "case"), BUGS, ids=[mutant.name for mutant, _ in BUGS])
def test_each_case_fails_with_its_bug(mutant, case):
    with mutant.planted(), pytest.raises((AssertionError, pytest.fail.Exception)):
        case()
