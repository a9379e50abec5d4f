"""Probes of thread objects, their hooks, their local state, and pools."""

import _thread
import asyncio
import atexit
import contextvars
import decimal
import functools
import logging
import logging.handlers
import queue
import sched
import sys
import threading
import time
import weakref
from concurrent import futures
from multiprocessing.pool import ThreadPool
from threading import Event, Thread, current_thread, main_thread
from unittest import mock

from tests.sim.helpers import together
from tests.sim.probes.table import attempt, in_thread, probe, refused

CONDITION = threading.Condition()


class PlannedError(Exception):
    """Ends a thread on purpose."""


def fail():
    raise PlannedError("planned")


def finish(thread):
    thread.start()
    thread.join()
    return thread


@probe
def the_main_thread():
    def look():
        main = main_thread()
        return main.is_alive(), main.name, main.daemon, current_thread() is main, main.ident == threading.get_ident()

    return look(), in_thread(look), in_thread(main_thread().join, 0.01), attempt(main_thread().join), look()


@probe
def the_text_of_a_thread():
    def show(thread):
        return repr(thread).replace(str(thread.ident), "ID")

    seen = []
    thread = Thread(target=lambda: seen.append(show(thread)), name="stopped clock", daemon=True)
    return show(thread), show(finish(thread)), seen, show(main_thread())


@probe
def counting_threads():
    before = set(threading.enumerate())
    go = Event()
    workers = [Thread(target=go.wait, name=name) for name in "ab"]
    for worker in workers:
        worker.start()
    names = [thread.name for thread in threading.enumerate() if thread not in before]
    identities = {worker.ident for worker in workers}, {worker.native_id for worker in workers}
    go.set()
    return names, list(map(len, identities)), [worker.join() for worker in workers], set(threading.enumerate()) - before


@probe
def daemons():
    seen = []
    parent = finish(Thread(target=lambda: seen.append(Thread().daemon), daemon=True))
    return seen, Thread().daemon, attempt(setattr, parent, "daemon", False), in_thread(lambda: Thread().daemon)


@probe
def a_subclass_with_a_method_called_handle():
    class Worker(Thread):
        def _handle(self):
            return "mine"

        def run(self):
            self.seen = attempt(self._handle)

    return finish(Worker()).seen


@probe
def a_subclass_with_an_event_called_stop():
    worker = Thread(daemon=True)
    worker._stop = Event()
    worker.start()
    seen = attempt(worker.join)
    del worker._stop
    return seen


@probe
def a_subclass_with_a_flag_called_is_stopped():
    class Worker(Thread):
        def run(self):
            self.seen = self._is_stopped

    worker = Worker()
    worker._is_stopped = False
    return finish(worker).seen


@probe
def a_subclass_without_init():
    class Worker(Thread):
        def __init__(self):
            pass

    return attempt(Worker().start), attempt(Worker().join), attempt(Worker().is_alive)


@probe
def the_hook_for_exceptions():
    seen = []

    def hook(raised):
        seen.append((raised.exc_type, str(raised.exc_value), raised.thread is current_thread(), raised.thread.name))

    with mock.patch("threading.excepthook", hook):
        finish(Thread(target=fail, name="failing"))
        finish(Thread(target=sys.exit, args=[3], name="leaving"))
    return seen


def watch_thread(install):
    seen = set()
    install(lambda frame, event, argument: seen.add(frame.f_code.co_name))
    finish(Thread())
    install(None)
    return "run" in seen


probe(lambda: watch_thread(threading.settrace), "threading.settrace", "tracing new threads")
probe(lambda: watch_thread(threading.setprofile), "threading.setprofile", "profiling new threads")
probe(lambda: in_thread(watch_thread, sys.settrace), "sys.settrace", "tracing one thread")
probe(lambda: watch_thread(sys.setprofile), "sys.setprofile", "profiling the main thread")


@probe
def the_frames_of_all_threads():
    return in_thread(lambda: {threading.get_ident(), main_thread().ident} <= set(sys._current_frames()))


@probe
def functions_for_the_exit():
    seen = []
    return (
        attempt(atexit.register, 1),
        in_thread(atexit.register, seen.clear) == seen.clear,
        atexit.unregister(seen.clear),
    )


@probe
def low_level_threads():
    done = _thread.allocate_lock()
    done.acquire()
    _thread.start_new_thread(done.release, ())
    return done.acquire(), attempt(_thread.start_new_thread, 1, ()), attempt(_thread.start_new_thread, int, [])


@probe
def bad_timeouts():
    lock = threading.Lock()
    waits = lambda seconds: lock.acquire(timeout=seconds), Event().wait, time.sleep
    return [attempt(wait, seconds) for wait in waits for seconds in (float("inf"), "1", -2)]


@probe
def the_lock_of_a_module_s_condition():
    with CONDITION:
        return attempt(lambda: CONDITION.locked()), in_thread(CONDITION.acquire, False)


@probe
def timers():
    fired = queue.Queue()
    timer = threading.Timer(0.01, lambda *args, **kwargs: fired.put((args, kwargs)), [1], {"b": 2})
    return finish(timer).finished.is_set(), fired.get(), timer.cancel(), attempt(timer.start)


@probe
def local_data_ends_with_its_thread():
    local = threading.local()

    def store():
        local.event = Event()
        return weakref.ref(local.event)

    return in_thread(store)(), attempt(setattr, local, "__dict__", {}), attempt(threading.local, 1)


@probe
def each_thread_has_its_exception_and_precision():
    with decimal.localcontext(prec=3):
        try:
            fail()
        except PlannedError:
            return in_thread(lambda: (sys.exception(), decimal.getcontext().prec)), type(sys.exception())


@probe
def contexts_of_jobs():
    variable = contextvars.ContextVar("variable", default="unset")

    async def main():
        variable.set("set")
        plain = await asyncio.get_running_loop().run_in_executor(None, variable.get)
        return plain, await asyncio.to_thread(variable.get), in_thread(contextvars.copy_context().run, variable.get)

    return asyncio.run(main())


@probe
def a_pool_with_an_initializer():
    local = threading.local()
    with futures.ThreadPoolExecutor(1, "crew", setattr, (local, "value", 7)) as pool:
        return pool.submit(lambda: (local.value, current_thread().name)).result(), list(pool.map(abs, [-1, -2]))


@probe
def a_pool_whose_initializer_fails():
    with futures.ThreadPoolExecutor(1, initializer=fail) as pool:
        return attempt(lambda: pool.submit(int).result()), attempt(pool.submit, int)


@probe
def cancelling_the_jobs_of_a_pool():
    began = Event()
    go = Event()
    seen = []
    with futures.ThreadPoolExecutor(1) as pool:
        jobs = [pool.submit(lambda: (began.set(), go.wait())), pool.submit(int)]
        jobs[0].add_done_callback(lambda job: seen.append(current_thread() is main_thread()))
        began.wait()
        seen += [len(futures.wait(jobs, 0.01).not_done), jobs[0].running()]
        pool.shutdown(wait=False, cancel_futures=True)
        go.set()
    return seen, [job.cancelled() for job in jobs]


@probe
def a_job_that_is_no_function_or_exits():
    with futures.ThreadPoolExecutor(1) as pool:
        return [type(pool.submit(function).exception()) for function in (None, sys.exit)]


@probe
def a_dropped_pool_ends_its_threads():
    worker = futures.ThreadPoolExecutor(1).submit(current_thread).result()
    worker.join(50)
    return worker.is_alive()


@refused("multiprocessing")
def the_thread_pool_of_multiprocessing():
    with ThreadPool(2) as pool:
        seen = pool.map(abs, [-1, -2, -3]), attempt(pool.apply, fail)
        pool.close()
        pool.join()
    return seen


@probe
def ordered_and_closed_queues():
    seen = []
    for items in (queue.LifoQueue(), queue.PriorityQueue()):
        seen += [items.put(1), items.put(2), in_thread(items.get), items.get()]
        if hasattr(items, "shutdown"):
            seen += together(items.get, items.shutdown)
    return seen


@probe
def a_scheduler_and_a_log_queue():
    records = queue.SimpleQueue()
    kept = logging.handlers.BufferingHandler(9)
    logger = logging.Logger("queued")
    logger.addHandler(logging.handlers.QueueHandler(records))
    listener = logging.handlers.QueueListener(records, kept)
    listener.start()
    plan = sched.scheduler()
    plan.enter(0.01, 0, logger.error, ["due"])
    finish(Thread(target=plan.run, name="planner"))
    listener.stop()
    return [(record.message, record.threadName) for record in kept.buffer]


@probe
def a_cached_function_can_run_twice():
    barrier = threading.Barrier(2)
    meet = functools.cache(barrier.wait)
    return sorted(together(meet, meet))


@refused("pthread_getcpuclockid")
def the_clock_of_a_thread():
    return type(time.pthread_getcpuclockid(threading.get_ident()))
