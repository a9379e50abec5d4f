"""What a program leaves in the interpreter does not reach other nodes or runs."""

import functools
import os
import sched
import signal
import sqlite3
import threading
import time
from contextlib import closing

import pytest

from pyspec.sim import Simulation
from tests.codecheck.conftest import checked, plain
from tests.sim.helpers import simulated, together


def look_up(key):
    if key != "at import":
        time.sleep(0.1)
    return object()


unbounded = functools.cache(look_up)
bounded = functools.lru_cache(4)(look_up)
filled = functools.lru_cache(100_000)(look_up)
overfilled = functools.lru_cache(2)(look_up)
overfilled("at import")
SINGLETON = filled("at import")


class Settings:
    read = staticmethod(functools.cache(look_up))


def calling(function):
    return plain({"client": lambda self, node, random: together(lambda: function(random.random()))})


@pytest.mark.parametrize("function", [unbounded, bounded, filled, overfilled, Settings.read])
def test_each_run_meets_a_cache_as_the_import_left_it(function):
    assert checked(calling(function), 2).verdict == "passed"
    assert filled("at import") is SINGLETON


def test_each_node_has_its_own_hook_and_the_exception_still_counts():
    def start(me):
        seen = []
        threading.excepthook = lambda raised: seen.append(raised.exc_value.args)
        threading.Timer(1, {}.pop, [me.name]).start()
        return seen

    hook = threading.excepthook
    with Simulation(["a", "b"], start) as sim:
        sim.run(2)
        assert [sim.program(node) for node in "ab"] == [[("a",)], [("b",)]] and len(sim.errors) == 2
    assert threading.excepthook is hook


def test_the_pipes_of_a_node_are_closed():
    for end in simulated(lambda me: os.pipe()):
        with pytest.raises(OSError, match="Bad file"):
            os.fstat(end)


def test_a_client_call_may_do_what_start_may():
    def start(self, me):
        together(int)
        return sqlite3.connect(":memory:")

    def client(self, database, random):
        signal.signal(signal.SIGTERM, print)
        assert database.execute("select 1") and threading.current_thread().is_alive()

    found = checked(plain({"start": start, "client": client}))
    assert found.verdict == "passed"


@pytest.mark.parametrize(("version", "is_refused"), [(2, False), (3, True)])
def test_a_connection_from_before_the_simulation_belongs_to_the_main_thread(version, is_refused):
    with closing(sqlite3.connect(":memory:")) as database:
        seen = simulated(lambda me: (together(database.commit), database.commit()), version=version)
    assert (seen == ([sqlite3.ProgrammingError], None)) == is_refused


@pytest.mark.parametrize("version", [1, 2, 3])
def test_released_versions_leave_the_defaults_of_the_standard_library_real(version):
    is_virtual = simulated(lambda me: sched.scheduler().timefunc is time.monotonic, version=version)
    assert is_virtual == (version == 3)


@pytest.mark.parametrize("has_threads", [False, True])
def test_client_calls_are_the_main_thread_and_those_that_overlap_stay_apart(has_threads):
    class Stack(threading.local):
        def __init__(self):
            self.items = []

    def start(me):
        local = threading.local()
        local.caller = None
        local.stack = together(Stack)[0] if has_threads else Stack()
        return local

    def client(local):
        assert threading.current_thread() is threading.main_thread() and not threading.Thread().daemon
        assert local.caller is None and local.stack.items == []
        local.caller = threading.get_ident()
        time.sleep(1)
        callers.append(local.caller)
        local.caller = None

    callers = []
    with Simulation(["a"], start) as sim:
        for seconds in (1, 1.5, 4):
            sim.at(seconds, lambda: sim.call("a", client))
        sim.run(6)
        assert not sim.errors, sim.errors[0].traceback
    assert [caller == threading.get_ident() for caller in callers] == [True, False, True]
