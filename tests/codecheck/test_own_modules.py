"""A node that uses `me.load` has its own modules, and a pass says what nodes still share."""

import importlib
import os
import platform
import signal
import socket
import sys
import threading
import time
from importlib.machinery import EXTENSION_SUFFIXES
from textwrap import dedent

import pytest

import pyspec.run
from pyspec.codecheck.recording.tracing import read_attributes
from pyspec.codecheck.schedule import Schedule
from pyspec.sim import Simulation
from tests.codecheck.conftest import checked, plain


def list_programs(start, **options):
    """Returns what `start` gives on two nodes, and on the first after a crash."""
    with Simulation(["a", "b"], start, **options) as sim:
        sim.run(1)
        programs = [sim.program("a"), sim.program("b")]
        sim.kill("a")
        sim.restart("a")
        sim.run(2)
        assert not sim.errors, sim.errors[0].traceback
        return [*programs, sim.program("a")]


@pytest.mark.parametrize("module", ["ledger", "lib_ledger"])
@pytest.mark.parametrize("source", ["import NAME\ndef get(): return NAME", "def get(): return __import__('NAME')"])
@pytest.mark.parametrize(("version", "copies"), [(4, 1), (5, 3)])
def test_each_incarnation_has_all_that_its_program_imports(write, module, source, version, copies):
    write(**{"shop": source.replace("NAME", module), module: ""})
    for _ in range(2):
        assert len(set(list_programs(lambda me: me.load("shop").get(), version=version))) == copies
    assert "shop" not in sys.modules


def test_what_stays_shared(write, tmp_path):
    write(
        shop="import early, lib_compiled\nparts = early, lib_compiled, lib_compiled.lib_below, lib_compiled.get()",
        early="",
        lib_compiled="import lib_below\ndef get():\n    import lib_lazy\n    return lib_lazy",
        lib_below="",
        lib_lazy="",
    )
    (tmp_path / f"lib_compiled/fast{EXTENSION_SUFFIXES[0]}").touch()
    importlib.import_module("early")
    assert len(set(list_programs(lambda me: me.load("shop").parts))) == 1


@pytest.mark.parametrize("module", ["ledger", "lib_ledger"])
def test_an_import_between_runs_does_not_make_a_module_shared(write, module):
    write(**{"shop": f"import {module} as ledger", module: ""})
    for _ in range(2):
        assert len(set(list_programs(lambda me: me.load("shop").ledger))) == 3
        importlib.import_module(module)


@pytest.mark.parametrize("loaded", ["shop", "lib_broker"])
def test_a_set_of_objects_and_functions_has_one_order(write, loaded):
    library = """
        import dataclasses
        class Channel: pass
        class Name(Channel, str): pass
        @dataclasses.dataclass(frozen=True)
        class Key(Channel):
            number: int
        def list_order():
            channels = [Channel() for _ in range(50)] + [lambda: None for _ in range(50)]
            order = tuple(map(channels.index, set(channels)))
            assert Name("a") in {"a"} and Key(1) in {Key(1)} and not vars(channels[0])
            return order, channels
    """
    write(shop="from lib_broker import list_order", lib_broker=library)
    assert len({order for order, _ in list_programs(lambda me: me.load(loaded).list_order())}) == 1


def test_each_node_has_what_a_shared_library_renews_after_a_fork(write):
    library = """
        import os
        pool = []
        def renew():
            global pool
            pool = []
        os.register_at_fork(after_in_child=renew)
    """
    write(lib_pool=library)

    def start(me):
        import lib_pool

        lib_pool.pool.append(me.name)
        me.every(0.9, lambda: lib_pool.pool.append("later"))
        return lib_pool.pool

    assert list_programs(start) == [["a", "later"], ["b", "later", "later"], ["a", "later"]]
    assert sys.modules["lib_pool"].pool == []


ORM = """
    import asyncio, threading, types
    local = threading.local()
    def may_block():
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            return True
        return False
    def find_loop():
        try:
            return asyncio.get_running_loop()
        except RuntimeError:
            return None
    def has_own_connection():
        connection = vars(local).setdefault("connection", types.SimpleNamespace(thread=threading.get_ident()))
        return connection.thread == threading.get_ident()
"""


@pytest.mark.parametrize("version", [4, 5])
def test_a_library_may_block_in_plain_calls_that_overlap_and_not_in_a_task(write, version):
    write(lib_orm=ORM)
    orm = importlib.import_module("lib_orm")
    seen = []

    def call(_):
        seen.append((orm.may_block(), orm.has_own_connection(), bool(orm.find_loop())))
        time.sleep(0.1)

    async def call_in_task(_):
        seen.append(orm.may_block())

    with Simulation(["a"], lambda me: orm.has_own_connection(), version=version) as sim:
        sim.run(1)
        for function in (call, call, call_in_task):
            sim.call("a", function)
    assert seen == [(version == 5, True, True), (version == 5, version == 5, True), False]


@pytest.mark.processes
@pytest.mark.parametrize("change", ["paying.add(len(paying))", "Till.total += 1", "till.rows.append(1)"])
@pytest.mark.parametrize(("nodes", "codes"), [(1, []), (2, ["U0880"])])
def test_it_is_a_doubt_if_two_nodes_changed_an_imported_variable(write, change, nodes, codes):
    write(
        ledger=f"paying = set()\nclass Till: total = 0\ntill = Till()\ntill.rows = []\ndef pay(): {change}",
        shop="from ledger import pay",
        shop_adapter="import shop\ncalls = []\ndef client(self, me, random): calls.append(shop.pay())",
    )
    found = checked(plain({"client": importlib.import_module("shop_adapter").client}, nodes=nodes), runs=2, forks=True)
    assert [warning.code for warning in found.warnings] == codes
    assert "calls" not in str([warning.message for warning in found.warnings])


@pytest.mark.parametrize(("ignored", "verdict"), [(None, "passed"), ("shop.Gone", "passed"), ("lib.Gone", "failed")])
def test_ignore_covers_each_nodes_copy_of_a_class(write, ignored, verdict):
    write(shop="class Gone(IndexError): pass\nclass SoldOut(Gone): pass\ndef buy(): raise SoldOut")
    members = {"start": lambda self, me: [me.every(1, me.load("shop").buy)]}
    assert checked(plain(members, ignore=[ignored or importlib.import_module("shop").Gone]), 1).verdict == verdict


@pytest.mark.parametrize(("version", "expected"), [(4, ["-b", "ab", "ba"]), (5, ["-a", "-b", "-a"])])
def test_each_incarnation_has_its_own_environment(monkeypatch, version, expected):
    def start(me):
        seen = [os.environ.pop("WORKER")]
        os.environ["WORKER"] = me.name
        me.every(0.9, lambda: seen.append(os.getenv("WORKER")))
        return seen

    monkeypatch.setenv("WORKER", "-")
    assert ["".join(seen[:2]) for seen in list_programs(start, version=version)] == expected


def test_a_pass_names_the_functions_that_were_not_seen_to_run(write):
    write(shop="def order(): pass\nclass Worker:\n    async def ship(self): pass")
    members = {"start": lambda self, me: me.load("shop"), "client": lambda self, shop, random: shop.order()}
    (skipped,) = checked(plain(members), runs=2).scope.skipped
    assert skipped.claim == "the function ship" and skipped.excused


@pytest.mark.parametrize(("lease", "reason"), [(40, "too late"), (9999, "AttributeError")])
def test_a_librarys_own_bug_after_a_fault_gives_way_to_one_of_the_program(write, lease, reason):
    write(shop="from lib_broker import send", lib_broker="def send(channel): channel.real")

    def start(self, me):
        me.began = time.time()
        me.shop = me.load("shop")
        return me

    def client(self, me, random):
        me.shop.send(None if me.incarnation else 1)
        assert time.time() < me.began + lease, "too late"

    found = checked(plain({"start": start, "client": client}, faults=["crash", "pause"]), runs=20)
    assert reason in found.counterexample.reason[0]
    assert "AttributeError" in str([found.warnings, found.counterexample.reason])


def test_a_worker_without_other_threads_does_not_stall_at_its_locks():
    def work():
        for _ in range(500):
            with threading.Lock():
                pass

    with Simulation(["a"], lambda me: [me.run_as_main(work)]) as sim:
        sim.run(9)
        assert sim.steps == 1


def test_a_function_that_never_ran_is_told_apart_from_one_of_its_name_that_did(write):
    write(shop="class Base:\n    def order(self): pass\nclass Shop(Base):\n    def order(self): pass")
    members = {"start": lambda self, me: me.load("shop"), "client": lambda self, shop, random: shop.Shop().order()}
    (skipped,) = checked(plain(members), runs=2).scope.skipped
    assert skipped.claim == "the function order at __init__.py:2"


def test_reading_a_proxy_runs_none_of_its_code():
    class Proxy:
        __dict__ = property(lambda self: 1 / 0)

    assert read_attributes(Proxy()) == {}


@pytest.mark.processes
def test_a_clock_that_an_import_has_put_out_of_sight_is_simulated(tmp_path):
    source = """
        import datetime, pyspec
        clock = iter(datetime.datetime.now, None)
        @pyspec.implements(nodes=1, timescale=1, faults=[])
        class TestClock:
            def start(self, me):
                return next(clock) <= datetime.datetime.now()
            def check(self, nodes):
                assert all(nodes.values())
    """
    (tmp_path / "clock.py").write_text(dedent(source))
    (tmp_path / "old.json").write_text(Schedule(0, 1, 1, form=4).to_text())
    assert pyspec.run.refine(tmp_path / "clock.py", runs=1).exit_code == 0
    assert pyspec.run.refine(tmp_path / "clock.py", replay=tmp_path / "old.json").exit_code == 1


def test_a_node_may_describe_its_platform(monkeypatch):
    monkeypatch.setattr(platform, "_uname_cache", None)
    assert list_programs(lambda me: [platform.processor()]) == [[platform.processor()]] * 3


def read_for(seconds):
    one, _other = socket.socketpair()
    one.settimeout(seconds)
    with pytest.raises(TimeoutError):
        one.recv(1)


@pytest.mark.parametrize("wait", [lambda seconds: time.sleep(seconds), read_for])
def test_the_alarm_of_a_worker_interrupts_its_wait(wait):
    times = []

    def work():
        signal.signal(signal.SIGALRM, lambda *_: times.append(round(sim.now)))
        assert (signal.alarm(9), signal.alarm(2)) == (0, 9)
        wait(5)
        signal.signal(signal.SIGALRM, lambda *_: 1 / 0)
        signal.alarm(1)
        signal.alarm(0)
        wait(5)
        signal.alarm(1)
        with pytest.raises(ZeroDivisionError):
            wait(5)
        times.append(round(sim.now))
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(1)
        wait(5)

    with Simulation(["a"], lambda me: [me.run_as_main(work)]) as sim:
        sim.run(30)
        assert (times, sim.errors, sim.is_up("a")) == ([2, 11], [], False)
