"""A pass claims only what was checked, and a correct program is not accused. The bugs were written by a model."""

import asyncio
import ctypes
import json
import logging
import mmap
import sqlite3
import sys
import threading
import traceback
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from pyspec import run
from pyspec.codecheck import campaign
from pyspec.codecheck.reporting.excerpts import describe_change, excerpt_message
from pyspec.codecheck.schedule import Event, Schedule, read_schedule
from pyspec.codecheck.searching.search import prepared
from pyspec.codecheck.verbs.code_findings import AdapterCheck
from pyspec.inference.copies import copied
from tests.codecheck.conftest import LATCH, checked, error_of, plain
from tests.codecheck.latch import adapter


def exit_code(findings):
    return AdapterCheck("Plain", "mine.py", 0, findings).outcome().exit_code


def skipped(findings):
    return {claim.claim: claim.excused for claim in findings.scope.skipped}


def append(self, me, random):
    with open(f"{me.folder}/state", "ab") as file:
        file.write(b"x")


def write_through_memory(self, me, random):
    Path(me.folder, "state").write_bytes(b"old")
    with open(f"{me.folder}/state", "r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[:] = b"new"


def write_in_c(self, me, random):
    library = ctypes.CDLL(None)
    number = library.creat(f"{me.folder}/state".encode(), 0o600)
    library.write(number, b"new", 3)
    library.close(number)


def test_a_fault_is_checked_with_its_count_only_if_it_took_effect():
    result = checked(plain({"client": append}, faults=None), 20)
    assert {"crash", "crash_in_write", "power_loss"} <= set(result.faults) and exit_code(result) == 0
    assert all(skipped(result)[fault] for fault in ("delay", "loss", "partition", "reset"))
    extents = {claim.claim: claim.extent for claim in result.scope.checked}
    assert extents["crash"] == f"took effect {result.fault_counts['crash']} times" and "loss" not in extents


def test_every_fault_of_the_network_can_take_effect():
    def start(self, me):
        me.on_message = lambda sender, message: None
        me.every(0.1, lambda: me.send(me.peers[0], "hello"))
        return me

    faults = ["delay", "partition", "loss", "duplication", "reordering", "unreliable_send", "pause", "drift"]
    assert checked(plain({"start": start}, nodes=2, faults=faults), 15).faults == tuple(sorted(faults))


@pytest.mark.parametrize("faults", [["crash_in_write"], {"loss": True}, ["power_loss"], ["reset"]])
def test_a_named_fault_without_effect_is_no_pass(faults):
    result = checked(plain({}, faults=faults))
    assert (result.verdict, exit_code(result), skipped(result)[next(iter(faults))]) == ("unknown", 3, False)


@pytest.mark.parametrize("client", [write_through_memory, write_in_c])
@pytest.mark.parametrize("faults", [None, ["power_loss"]])
def test_files_out_of_reach_are_named(client, faults):
    result = checked(plain({"client": client}, faults=faults))
    assert exit_code(result) == 3 and not {"power_loss", "crash_in_write"} & set(result.faults)
    assert [warning.code for warning in result.warnings if "reach state" in warning.message] == ["U0876"]


def test_state_outside_the_folder_is_named_and_a_log_is_not(tmp_path):
    def client(self, me, random):
        (tmp_path / "log").write_text("x")
        (tmp_path / "state").write_text("x")
        (tmp_path / "state").read_text()

    (warning,) = checked(plain({"client": client}, faults=["power_loss"])).warnings
    assert warning.message == f"power_loss cannot reach {tmp_path}/state: outside me.folder"


def promiser(pragmas, tells_first=False, **options):
    """Tells a number to the test, and must never come back with a smaller one."""

    def start(self, me):
        database = sqlite3.connect(f"{me.folder}/db")
        database.executescript(f"{pragmas}; create table if not exists promises (n)")
        number = database.execute("select count(*) from promises").fetchone()[0]
        return SimpleNamespace(database=database, number=number)

    def client(self, node, random):
        node.number += 1
        self.told = node.number if tells_first else self.told
        with node.database:
            node.database.execute("insert into promises values (1)")
        self.told = node.number

    def check(self, nodes):
        assert all(node.number >= self.told for node in nodes.values())

    return plain({"start": start, "client": client, "check": check, "told": 0}, **{"faults": None, **options})


@pytest.mark.parametrize(
    ("cls", "verdict"),
    [
        (promiser(""), "passed"),
        (promiser("pragma journal_mode = wal"), "passed"),
        (promiser("pragma synchronous = extra", faults=["sqlite_rollback"]), "passed"),
        (promiser("", faults=["sqlite_rollback"]), "failed"),
        (promiser("", tells_first=True), "failed"),
        (promiser("pragma journal_mode = wal; pragma synchronous = normal"), "failed"),
    ],
)
def test_a_promise_in_sqlite(cls, verdict):
    assert checked(cls, 15).verdict == verdict


def test_what_sqlite_does_not_promise_by_default_is_named():
    assert skipped(checked(promiser("")))["sqlite_rollback"]
    assert "sqlite_rollback" not in skipped(checked(promiser("pragma synchronous = extra")))
    assert "sqlite_rollback" not in skipped(checked(promiser("pragma journal_mode = wal")))


def reader_of_streams(at_end, **options):
    async def start(self, me):
        async def serve(reader, writer):
            with closing(writer):
                at_end(await reader.read())

        await asyncio.start_server(serve, *me.addresses[me.name])
        return me

    async def client(self, me, random):
        _, writer = await asyncio.open_connection(*me.addresses[me.peers[0]])
        with closing(writer):
            writer.write(b"[1,")
            await asyncio.sleep(0.5)
            writer.write(b"2]")

    return plain({"start": start, "client": client}, nodes=2, **options)


def test_an_orderly_end_is_no_broken_connection():
    cls = reader_of_streams(lambda data: data + 1)
    assert checked(cls).counterexample.kind == "exception"
    schedule = Schedule(0, 1, 2, (Event(0.5, "client", ("n1", 0)),))
    assert campaign.replay(prepared(cls), schedule).verdict == "failed"
    assert campaign.replay(prepared(cls), replace(schedule, form=1)).verdict == "passed"


def test_a_message_that_a_kill_cuts_off_is_one():
    result = checked(reader_of_streams(json.loads, faults=["crash"]), 10)
    assert result.verdict == "passed" and "a broken connection" in result.warnings[0].message


def test_a_schedule_keeps_its_form(tmp_path):
    schedule = Schedule(0, 1, 2, form=1)
    (tmp_path / "s.json").write_text(schedule.up_to(2).to_text())
    assert read_schedule(str(tmp_path / "s.json"), ["n1"]) == schedule


#: It stands for a library, since its code is in no file of the user's.
FRAMEWORK = """
def serve(handler):
    try:
        handler()
    except Exception as problem:
        {}
"""
QUIET = logging.getLogger("tests.quiet")
QUIET.disabled = True


def served(report, problem, **options):
    def handle():
        raise problem()

    names = {"log": QUIET, "traceback": traceback, "own": lambda: QUIET.exception("failed")}
    exec(FRAMEWORK.format(report), names)
    return plain({"client": lambda self, me, random: names["serve"](handle)}, **options)


@pytest.mark.parametrize(
    ("report", "problem", "verdict", "warnings"),
    [
        ("log.exception('failed')", AssertionError, "failed", 1),
        ("log.log(40, 'failed', exc_info=problem)", TypeError, "failed", 1),
        ("traceback.format_exc()", NameError, "failed", 1),
        ("log.exception('failed')", ValueError, "passed", 1),
        ("log.exception('failed')", lambda: [table.pop(key) for table in [{1: 1, 2: 2}] for key in table], "failed", 1),
        ("log.exception('failed')", lambda: threading.Lock().release(), "failed", 1),
        ("log.exception('failed')", lambda: sqlite3.connect(":memory:").execute("select ?"), "failed", 1),
        ("log.exception('failed')", RuntimeError, "passed", 1),
        ("own()", TypeError, "passed", 1),
        ("log.exception('failed')", ConnectionResetError, "passed", 0),
        ("log.error('failed')", TypeError, "passed", 0),
    ],
)
def test_an_exception_that_a_framework_logs(report, problem, verdict, warnings):
    result = checked(served(report, problem), 1)
    assert (result.verdict, [warning.code for warning in result.warnings]) == (verdict, ["W0877"] * warnings)


def test_a_logged_exception_can_be_ignored():
    result = checked(served("log.exception('failed')", TypeError, ignore=TypeError), 1)
    assert (result.verdict, result.warnings, skipped(result)) == ("passed", (), {"TypeError": True})


def test_a_log_record_still_names_its_caller(caplog):
    checked(plain({"client": lambda self, me, random: logging.getLogger("tests.loud").error("hello")}), 1)
    assert {record.pathname for record in caplog.records} == {__file__}


def ticking(period, **options):
    def start(self, me):
        node = SimpleNamespace(ticks=0)
        me.every(period, lambda: setattr(node, "ticks", node.ticks + 1))
        return node

    def finish(self, nodes):
        assert nodes["n1"].ticks * period > 19

    return plain({"start": start, "view": lambda self, node: vars(node), "finish": finish}, **options)


def test_finish_is_not_blamed_before_the_program_has_settled():
    assert checked(ticking(0.1, steps=5), 1).verdict == "passed"
    result = checked(ticking(0.1, steps=1), 1)
    assert (result.counterexample, exit_code(result), skipped(result)) == (None, 3, {"finish": False})


def test_a_node_that_exited_is_up_again_for_finish():
    cls = plain({"client": lambda self, me, random: sys.exit(), "finish": lambda self, nodes: nodes["n1"]})
    assert checked(cls).verdict == "passed"


def test_a_failure_in_finish_blames_no_step():
    def finish(self, nodes):
        raise AssertionError

    def start(self, me):
        me.every(1, lambda: None)
        return me

    found = checked(plain({"start": start, "finish": finish}), 1).counterexample
    assert found.in_finish and not found.code and len(found.chart) == 1


@pytest.mark.parametrize("check", [lambda self, nodes: False, lambda self, nodes: (yield)])
def test_a_check_that_cannot_fail_is_refused(check):
    assert error_of(plain({"check": check})).code == "E0887"


@pytest.mark.parametrize("members", [{"client": None}, {"view": lambda self, node: None}])
def test_nothing_compared_is_no_pass(members):
    result = checked(adapter(members=members))
    assert (exit_code(result), skipped(result)["refinement"]) == (3, False)


def test_the_assumptions_of_the_specification_are_evaluated(tmp_path):
    (tmp_path / "p.pspec").write_text(LATCH.read_text() + "\nassume enough: len(Node) >= 3\n")
    assert "enough" in [claim.claim for claim in checked(adapter(tmp_path / "p.pspec"), 1).scope.checked]
    assert error_of(adapter(tmp_path / "p.pspec", nodes=2)).code == "E0711"


LATE = """
import pyspec

@pyspec.implements(nodes=1, runs=2, timescale=1, faults=FAULTS)
class Late:
    def start(self, me):
        me.every(100, lambda: BODY)
        return me

    def check(self, nodes):
        pass
"""


@pytest.mark.slow
@pytest.mark.processes
def test_a_failure_of_the_long_first_run_is_reported_and_replays(tmp_path):
    measured = LATE.replace("timescale=1, ", "")  # only the run that measures the time scale is long
    (tmp_path / "mine.py").write_text(measured.replace("FAULTS", "[]").replace("BODY", "1 / 0"))
    result = run.refine(tmp_path / "mine.py", jobs=1)
    assert result.exit_code == 1 and run.refine(tmp_path / "mine.py", replay=result.checks[0].saved).exit_code == 1


@pytest.mark.processes
def test_the_lists_are_in_the_type_the_json_and_the_text(tmp_path):
    (tmp_path / "mine.py").write_text(LATE.replace("FAULTS", "['loss']").replace("BODY", "None"))
    result = run.refine(tmp_path / "mine.py", jobs=1)
    data = result.to_json()
    assert result.exit_code == 3 and "SKIPPED: loss (no datagram was affected in these runs)" in result.text
    assert [claim.claim for claim in result.checked] == ["exceptions", "check"]
    assert result.skipped == result.checks[0].skipped
    assert data["skipped"] == data["checks"][0]["skipped"] == [vars(claim) for claim in result.skipped]


@dataclass
class Entry:
    text: str
    term: int


TABLE = {f"member-{number}": "online" for number in range(9)}
LONG = list(range(40))


@pytest.mark.parametrize(
    ("old", "new", "parts"),
    [
        ([1], [1, 2], ["v = [1, 2]"]),
        (TABLE, TABLE | {"member-4": "suspect"}, ["v['member-4'] = 'suspect'"]),
        ({"a": TABLE | {"x": 1}}, {"a": TABLE}, ["del v['a']['x']"]),
        (LONG, [*LONG[:20], -1, *LONG[21:]], ["v[20] = -1"]),
        (LONG, [*LONG, 7], ["v[40:] = [7]"]),
        (LONG, LONG[:20] + LONG[22:], ["v[20:22] = []"]),
        (set(LONG), set(LONG) - {20} | {99}, ["v -= {20}", "v |= {99}"]),
        (Entry("x" * 80, 1), Entry("x" * 80, 2), ["v.term = 2"]),
    ],
)
def test_a_chart_shows_the_part_of_a_value_that_changed(old, new, parts):
    assert describe_change("v", copied(old), copied(new)) == parts


def test_a_chart_shows_the_part_of_a_long_text_that_matters():
    old, new = ("a " * 200 + word + " z" * 200 for word in ("online", "suspect"))
    assert "suspect" in describe_change("v", old, new)[0]
    assert "suspect" in " ".join(excerpt_message(new, old, []))
    assert "suspect" in " ".join(excerpt_message(new.encode(), "", ["v = 'suspect'"]))
