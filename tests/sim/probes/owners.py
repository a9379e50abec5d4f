"""Probes of what only the main thread may do, or the thread that made an object."""

import _thread
import asyncio
import signal
import sqlite3
from contextlib import closing, contextmanager
from functools import partial
from types import SimpleNamespace

from tests.sim.probes.table import attempt, cross, in_thread, probe, refused


@probe
def signals_in_a_thread():
    calls = (
        (signal.signal, signal.SIGUSR2, signal.SIG_DFL),
        (signal.set_wakeup_fd, -1),
        (signal.getsignal, signal.SIGUSR2),
    )
    return [in_thread(*call) for call in calls]


@probe
def handlers_are_remembered():
    first = signal.signal(signal.SIGUSR2, print)
    return first, signal.getsignal(signal.SIGUSR2), signal.signal(signal.SIGUSR2, first)


@probe
def bad_handlers():
    cases = (signal.SIGKILL, print), (0, print), (1000, print), (signal.SIGUSR2, None), ("x", print)
    return [attempt(signal.signal, *case) for case in cases]


@probe
def waiting_for_a_signal():
    return in_thread(signal.sigtimedwait, [signal.SIGUSR2], 0.01)


@refused("signal")
def interrupting_the_main_thread():
    return _thread.interrupt_main(signal.SIGUSR2)  # without a handler, this does nothing


@probe
def signals_of_an_event_loop():
    async def main():
        loop = asyncio.get_running_loop()
        cases = (signal.SIGUSR2, print), (signal.SIGUSR2, main), (signal.SIGKILL, print), (1000, print)
        return [attempt(loop.add_signal_handler, *case) for case in cases], loop.remove_signal_handler(signal.SIGUSR2)

    return asyncio.run(main()), in_thread(asyncio.run, main())


@probe
def each_thread_has_its_event_loop():
    def own():
        with closing(asyncio.new_event_loop()) as loop:
            asyncio.set_event_loop(loop)
            return asyncio.get_event_loop() is loop, in_thread(asyncio.get_event_loop)

    return in_thread(own), in_thread(asyncio.current_task), in_thread(asyncio.Future)


@probe
def a_running_loop_from_another_thread():
    async def main():
        loop = asyncio.get_running_loop()
        seen = [in_thread(call) for call in (loop.close, loop.is_running)]
        return seen, await asyncio.to_thread(attempt, asyncio.current_task), len(asyncio.all_tasks())

    return asyncio.run(main())


@probe
def a_closed_loop():
    loop = asyncio.new_event_loop()
    loop.close()
    return attempt(loop.call_soon_threadsafe, int), attempt(loop.run_forever), attempt(loop.run_in_executor, None, int)


@probe
def a_loop_in_debug_mode_checks_the_thread():
    async def main():
        loop = asyncio.get_running_loop()
        calls = loop.call_soon, partial(loop.call_later, 0), loop.call_soon_threadsafe
        return [in_thread(lambda call=call: bool(call(int))) for call in calls]

    return asyncio.run(main(), debug=True)


@probe
def a_runner_in_the_main_thread():
    with asyncio.Runner() as runner:
        return runner.run(asyncio.sleep(0.001, "slept"))


@contextmanager
def database(**options):
    with closing(sqlite3.connect(":memory:", **options)) as db:
        db.executescript("create table t(x); insert into t values (x'01'), (x'02')")
        yield SimpleNamespace(db=db, rows=db.execute("select x from t"), blob=db.blobopen("t", "x", 1, readonly=True))


def shared_database():
    return database(check_same_thread=False)


def derived_database():
    return database(factory=type("Derived", (sqlite3.Connection,), {}))


def transact(opened):
    with opened.db:
        return "committed"


USES = {
    "execute": lambda opened: opened.db.execute("select 1").fetchall(),
    "executemany": lambda opened: opened.db.executemany("insert into t values (?)", [[1]]).rowcount,
    "executescript": lambda opened: opened.rows.executescript("select 1").fetchall(),
    "cursor": lambda opened: type(opened.db.cursor()),
    "commit": lambda opened: opened.db.commit(),
    "rollback": lambda opened: opened.db.rollback(),
    "close": lambda opened: opened.db.close(),
    "with": transact,
    "create_function": lambda opened: opened.db.create_function("f", 0, int),
    "iterdump": lambda opened: list(opened.db.iterdump()),
    "interrupt": lambda opened: opened.db.interrupt(),
    "attributes": lambda opened: (opened.db.in_transaction, opened.db.total_changes, opened.rows.description),
    "fetchone": lambda opened: opened.rows.fetchone(),
    "fetchall": lambda opened: opened.rows.fetchall(),
    "iterate": lambda opened: list(opened.rows),
    "close a cursor": lambda opened: opened.rows.close(),
    "read a blob": lambda opened: opened.blob.read(),
}
cross([database, shared_database, derived_database], {name: partial(in_thread, use) for name, use in USES.items()})


@probe
def the_connection_of_a_job():
    def work():
        with database() as opened:
            return USES["execute"](opened), in_thread(USES["execute"], opened)

    return asyncio.run(asyncio.to_thread(work))
