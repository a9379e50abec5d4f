"""Exceptions that nobody has looked at, and waits that never end. The bugs were written by a model."""

import asyncio
import queue
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from types import SimpleNamespace

import pytest

from pyspec.codecheck import campaign
from pyspec.codecheck.schedule import Event, Schedule
from pyspec.codecheck.searching.search import prepared
from tests.codecheck.conftest import LATCH, checked, plain
from tests.codecheck.latch import adapter

CALL = Event(0.5, "client", ("n1", 0))


def replayed(cls, *events, until=1, **options):
    return campaign.replay(prepared(cls), Schedule(0, 1, until, events, **options))


def codes(findings):
    return [warning.code for warning in findings.warnings]


def throw(kind):
    raise kind


def holder_of_task(seconds):
    async def client(self, me, random):
        async def fail():
            throw(KeyError)

        task = asyncio.create_task(fail())
        await asyncio.sleep(seconds)
        with suppress(KeyError):
            await task

    return plain({"client": client})


@pytest.mark.parametrize("events", [(), (Event(0.5001, "kill", ("n1", None)),), (Event(0.6, "pause", ("n1",)),)])
def test_a_task_may_be_awaited_after_a_crash_or_the_end_would_have_come(events):
    assert replayed(holder_of_task(3), CALL, *events).verdict == "passed"


def test_a_task_that_is_not_awaited_in_a_long_quiet_period_fails():
    found = checked(holder_of_task(1000)).counterexample
    assert found.kind == "exception" and "KeyError" in found.reason[0] and len(found.schedule.events) == 1


def test_a_released_schedule_judges_a_held_task_as_it_did():
    assert replayed(holder_of_task(3), CALL, form=1).verdict == "failed"


def discard(pool, kind, kept):
    pool.submit(throw, kind)


def keep(pool, kind, kept):
    kept.append(pool.submit(throw, kind))


def drop_later(pool, kind, kept):
    future = pool.submit(throw, kind)
    time.sleep(2)
    del future


def read_later(pool, kind, kept):
    future = pool.submit(throw, kind)
    time.sleep(2)
    with suppress(kind):
        future.result()


def read_in_callback(pool, kind, kept):
    pool.submit(throw, kind).add_done_callback(lambda future: future.exception())


@pytest.mark.parametrize(
    ("use", "kind", "verdict", "warnings"),
    [
        (discard, TypeError, "failed", []),
        (discard, KeyError, "failed", []),
        (discard, RuntimeError, "passed", ["W0872"]),
        (discard, ConnectionError, "passed", []),
        (keep, TypeError, "failed", []),
        (keep, KeyError, "passed", ["W0872"]),
        (drop_later, TypeError, "failed", []),
        (drop_later, KeyError, "passed", ["W0872"]),
        (read_later, TypeError, "passed", []),
        (read_in_callback, TypeError, "passed", []),
    ],
)
def test_an_exception_that_a_pool_swallows(use, kind, verdict, warnings):
    def start(self, me):
        return SimpleNamespace(pool=ThreadPoolExecutor(2), kept=[])

    cls = plain({"start": start, "client": lambda self, node, random: use(node.pool, kind, node.kept)})
    result = replayed(cls, CALL)
    assert (result.verdict, codes(result)) == (verdict, warnings)
    if result.counterexample:
        assert campaign.replay(prepared(cls), result.counterexample.schedule).verdict == "failed"


@pytest.mark.parametrize(
    ("workers", "jobs", "timeout", "is_deadlock"),
    [(1, 1, None, True), (2, 2, None, True), (3, 2, None, False), (2, 2, 5, False)],
)
def test_jobs_that_wait_for_jobs_behind_them_are_a_deadlock(workers, jobs, timeout, is_deadlock):
    def client(self, me, random):
        pool = ThreadPoolExecutor(workers)

        def outer():
            time.sleep(0.2)
            pool.submit(int).result(timeout)

        for _ in range(jobs):
            pool.submit(outer)

    found = replayed(plain({"client": client}), CALL, until=9).counterexample
    assert (found is not None) == is_deadlock
    assert not found or (found.kind == "deadlock" and "".join(found.reason).count("result(timeout)") == jobs)


def test_waiting_for_a_job_that_needs_ones_lock_is_a_deadlock():
    def client(self, me, random):
        with (lock := threading.Lock()):
            ThreadPoolExecutor().submit(lambda: lock.acquire()).result()

    assert replayed(plain({"client": client}), CALL).counterexample.kind == "deadlock"


def leak(lock, items):
    lock.acquire()
    if items.empty():
        return
    lock.release()


def overfill(lock, items):
    with lock:
        items.put(1)
        items.put(2)


def consume(lock, items):
    time.sleep(0.1)
    with lock:
        items.get()


@pytest.mark.parametrize(("first", "warnings"), [(leak, ["U0878"]), (overfill, ["U0878"]), (consume, [])])
def test_a_long_wait_for_a_lock_whose_holder_cannot_go_on_is_named(first, warnings):
    def client(self, me, random):
        shared = threading.Lock(), queue.Queue(1)
        for function in (first, consume):
            threading.Thread(target=function, args=shared).start()

    assert codes(replayed(plain({"client": client}), CALL, until=9)) == warnings


def test_an_action_that_only_sounds_like_a_crash_is_named(tmp_path):
    spec = tmp_path / "latch.pspec"
    spec.write_text(LATCH.read_text().replace("action blink", "action crash_and_blink"))
    assert "U0879" in codes(checked(adapter(spec), runs=1))
    assert "U0879" not in codes(checked(adapter(), runs=1))
