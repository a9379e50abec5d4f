"""What a pass says never ran, and a team's habits: mocks, the debugger, and runs that spin or abort."""

import asyncio
import importlib
import re
import sqlite3
import subprocess
import sys
import threading
from contextlib import closing, suppress
from unittest import mock

import pytest

import pyspec.run
from pyspec.codecheck import campaign
from pyspec.codecheck.aborts import AbortedRun
from pyspec.codecheck.recording import execution
from pyspec.codecheck.schedule import Event, Schedule
from pyspec.codecheck.searching.search import prepared
from pyspec.sim import watchdog
from pyspec.sim.concurrency.preemption import SPINNING
from tests.codecheck.conftest import checked, line_of, plain

SHOP = """
LIMIT = 1
PRICES = {"tea": 1}
charges = []
class Gateway:
    def charge(self): return 1
gateway = Gateway()
def fee(): return 1
def pay(): return LIMIT * PRICES["tea"] * gateway.charge() * fee()
"""
ADAPTER = """
import os, pyspec
@pyspec.implements(nodes=1, timescale=1)
class TestMine:
    def start(self, me):
        return me
    def client(self, me, random):
        number = 41
        {}
"""


def test_lines_and_assertions_that_never_ran_are_named():
    def client(self, me, random):
        if random.random() > 1:
            return "sold out"
        return "sold"

    def check(self, nodes):
        assert nodes
        for name in nodes.keys() - {"n1"}:
            assert not name

    result = checked(plain({"client": client, "check": check}), 3)
    assert [line.text for line in result.never_ran] == ['return "sold out"', "assert not name"]
    assert [(warning.code, line_of(warning)) for warning in result.warnings] == [("U0888", "assert not name")]
    assert any("sold out" in claim.claim for claim in result.scope.skipped)


def test_a_pass_says_that_another_tool_had_the_lines():
    previous = sys.gettrace()
    sys.settrace(lambda *arguments: None)
    try:
        result = checked(plain({}), 1)
    finally:
        sys.settrace(previous)
    assert any("coverage.py" in claim.reason for claim in result.scope.skipped)


def test_an_assertion_that_only_a_late_run_reaches_has_run():
    runs = []

    def finish(self, nodes):
        runs.append(self)
        if len(runs) == 23:
            assert nodes

    assert not checked(plain({"finish": finish}), 24).never_ran


def test_the_timeout_that_the_doubt_about_a_call_offers_settles_it():
    def check_with(timeout):
        async def client(self, me, random):
            with suppress(TimeoutError):
                await asyncio.wait_for(asyncio.sleep(random.choice([0, 1e6])), timeout)

        return checked(plain({"client": client}, faults=["crash", "pause"]), 12)

    (doubt,) = check_with(1000).warnings  # no run lasts that long
    offered = re.search(r"a timeout of ([\d.]+) s", doubt.hint)
    assert check_with(float(offered[1])).verdict == "passed"


@pytest.mark.parametrize(("seconds", "codes"), [(1, []), (1e6, ["U0889"])])
def test_calls_that_never_return_are_a_doubt_with_a_schedule(seconds, codes):
    async def client(self, me, random):
        await asyncio.sleep(random.choice([0, seconds]))

    cls = plain({"client": client}, faults=["crash", "pause"])
    result = checked(cls, 12)
    assert [warning.code for warning in result.warnings] == codes
    assert all("asyncio.sleep" in line_of(warning) for warning in result.warnings)
    assert len([s for s in result.warning_schedules if campaign.replay(prepared(cls), s).calls_never_returned]) == len(
        codes
    )


def assign_limit(shop):
    shop.LIMIT = 7


@pytest.mark.parametrize(
    "patch",
    [
        lambda shop: mock.patch("shop.fee", return_value=7).start(),
        lambda shop: mock.patch("shop.LIMIT", 7).start(),
        lambda shop: mock.patch("shop.Gateway.charge", autospec=True, return_value=7).start(),
        lambda shop: mock.patch.object(shop.gateway, "charge", return_value=7).start(),
        lambda shop: mock.patch.dict(shop.PRICES, tea=7).start(),
        lambda shop: setattr(shop, "fee", lambda: 7),
        assign_limit,
    ],
)
def test_a_patch_reaches_the_copies_of_the_nodes(write, patch):
    write(shop=SHOP)
    paid = set()

    @pyspec.implements(nodes=2, timescale=1, faults=["crash"])
    class Patched:
        def __init__(self):
            patch(importlib.import_module("shop"))

        def start(self, me):
            return me.load("shop")

        def check(self, nodes):
            paid.update(node.pay() for node in nodes.values())

        def close(self):
            mock.patch.stopall()

    assert (checked(Patched, 2).warnings, paid) == ((), {7})


def test_reading_another_copy_gets_a_warning(write, monkeypatch):
    write(shop=SHOP)
    monkeypatch.setitem(globals(), "outer_shop", importlib.import_module("shop"))

    @pyspec.implements(nodes=1, timescale=1, faults=[])
    class Imported:
        def start(self, me):
            return me.load("shop")

        def check(self, nodes):
            assert not outer_shop.charges  # noqa: F821 - it is set above

    (warning,) = checked(Imported, 1).warnings
    assert warning.code == "U0890" and "shop" in warning.message


@pytest.mark.parametrize("is_shared", [False, True])
def test_a_pass_says_that_each_node_has_its_own_database(is_shared):
    def start(self, me):
        folder = vars(self).setdefault("folder", me.folder) if is_shared else me.folder
        with closing(sqlite3.connect(f"{folder}/shop.db")) as database:
            database.execute("create table if not exists orders (n)")
        return me

    claims = [claim.claim for claim in checked(plain({"start": start}, nodes=2), 1).scope.skipped]
    assert ("races between nodes on the database shop.db" in claims) != is_shared


@pytest.mark.parametrize("method", ["start", "client", "check", "view"])
def test_a_run_that_spins_has_a_line_and_a_schedule(monkeypatch, method):
    monkeypatch.setattr(execution, "STEP_SECONDS", 0.1)
    monkeypatch.setattr(SPINNING, "functions", SPINNING.functions)
    monkeypatch.setattr(watchdog, "OBSERVER_SECONDS", 0.1)

    def spin(self, *arguments):
        while self: pass  # fmt: skip  # noqa: E701 - so that it has one line

    adapter = prepared(plain({method: spin}))
    schedule = Schedule(0, 1.0, 6.0, (Event(0.5, "client", ("n1", 0)),))
    for _ in range(2):
        with pytest.raises(AbortedRun) as raised:
            execution.Run(adapter, schedule).execute()
        assert line_of(raised.value.diagnostics[0]).startswith("while self")
        schedule = raised.value.schedule


def test_a_call_that_polls_for_a_thread_is_no_error(monkeypatch):
    monkeypatch.setattr(execution, "STEP_SECONDS", 0.1)
    monkeypatch.setattr(SPINNING, "functions", SPINNING.functions)

    def client(self, me, random):
        done = []
        threading.Timer(10, done.append, [True]).start()
        while not done: pass  # fmt: skip  # noqa: E701 - so that it has one line

    schedule = Schedule(0, 1.0, 6.0, (Event(0.5, "client", ("n1", 0)),))
    result = campaign.replay(prepared(plain({"client": client})), schedule)
    (warning,) = result.warnings
    assert warning.code == "U0889" and line_of(warning).startswith("while not done")


def test_a_long_check_that_makes_progress_is_no_error(monkeypatch):
    monkeypatch.setattr(execution, "STEP_SECONDS", 0.1)
    monkeypatch.setattr(watchdog, "OBSERVER_SECONDS", 0.0)

    def finish(self, nodes):
        for number in range(5_000_000):
            assert number >= 0

    assert execution.Run(prepared(plain({"finish": finish})), Schedule(0, 1.0, 1.0, ())).execute().failure is None


@pytest.mark.processes
def test_a_run_that_aborts_has_a_line_and_a_schedule(tmp_path):
    file = tmp_path / "mine.py"
    file.write_text(ADAPTER.format("if me.incarnation: os.abort()"))
    for options in ({"jobs": 2}, None):
        result = pyspec.run.refine(file, **options or {"replay": next(tmp_path.glob(".pyspec/*.json"))})
        assert result.exit_code == 2 and "os.abort()" in result.text


@pytest.mark.processes
def test_a_replay_stops_at_a_breakpoint(tmp_path):
    (tmp_path / "mine.py").write_text(ADAPTER.format("breakpoint()\n        number += 1\n        assert not number"))
    (tmp_path / "run.json").write_text(Schedule(0, 1.0, 1.0, (Event(0.5, "client", ("n1", 0)),)).to_text())
    command = [sys.executable, "-m", "pyspec", "refine", "mine.py", "--replay", "run.json"]
    done = subprocess.run(
        command, cwd=tmp_path, input="p number\nn\np number\nc\n", text=True, capture_output=True, check=False
    )
    assert done.returncode == 1 and "(Pdb) 41" in done.stderr and "(Pdb) 42" in done.stderr
    assert "number += 1" in done.stdout
