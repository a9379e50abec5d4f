"""A plain `check` needs no view: what it reads gives the time scale, and explains its failure."""

import asyncio
import os
from enum import Enum

import pytest

import pyspec
from pyspec.codecheck import campaign
from pyspec.codecheck.recording.operands import list_operands
from pyspec.codecheck.recording.watched import WatchedAttributes
from pyspec.codecheck.searching.search import prepared
from tests.codecheck.conftest import checked, plain


class Holder:
    """Says hello each second. n2 takes the lease after 40 silent ticks, and n1 never gives it up."""

    def __init__(self, me):
        self.me, self.holds, self.missed = me, me.name == "n1", 0
        me.on_message = self.hear
        me.every(1, self.tick)

    def tick(self):
        self.missed += 1
        self.holds |= self.missed > 40 and self.me.name == "n2"
        for peer in self.me.peers:
            self.me.send(peer, self.holds)

    def hear(self, sender, holds):
        self.missed *= not holds


class Lease:
    def start(self, me):
        return Holder(me)

    def check(self, nodes):
        holders = [name for name, node in nodes.items() if node.holds]
        assert len(holders) <= 1


def lease():
    return pyspec.implements(nodes=2, faults={"crash": False})(type("TestLease", (Lease,), {}))


def test_the_timer_that_check_depends_on_gives_a_time_scale():
    short, long = campaign.timescales_of(prepared(lease()))
    assert short == 2
    assert 39 <= long <= 42


def test_a_failure_shows_the_operands_and_the_step_that_changed_them():
    found = checked(lease(), runs=20).counterexample
    assert "    holders = ['n1', 'n2']" in found.reason
    assert found.chart[-1].endswith("holds = True")
    assert not any("missed" in row for row in found.chart)


def test_an_assertion_that_the_program_turns_into_an_exit_fails_the_run():
    def tick(log=(1, 2)):
        try:
            assert len(log) < 2
        except AssertionError:
            os._exit(1)

    found = checked(plain({"start": lambda self, me: me.every(1, tick) or me}), runs=1).counterexample
    assert found.kind == "assertion"
    assert found.reason[-1].endswith("in tick: assert len(log) < 2")


def test_finish_waits_for_the_slower_of_two_time_scales():
    def start(self, me):
        node = {"quick": 0, "gossiped": 0}
        me.every(0.01, lambda: node.update(quick=min(3, node["quick"] + 1)))
        me.every(1, lambda: me.send(me.peers[0], "news"))
        me.on_message = lambda *_: node.update(gossiped=1)
        return node

    def finish(self, nodes):
        assert all(node["gossiped"] for node in nodes.values())

    members = {"start": start, "view": lambda self, node: node, "finish": finish}
    result = checked(plain(members, nodes=2, timescale=None), runs=1)
    assert len(result.timescales) == 2
    assert result.verdict == "passed"


class Corrupt(Exception):
    pass


@pytest.mark.parametrize(("is_main", "verdict"), [(True, "failed"), (False, "passed")])
def test_a_main_task_must_not_end_unnoticed(is_main, verdict):
    async def work():
        await asyncio.sleep(1)
        raise Corrupt

    async def start(self, me):
        tasks = [asyncio.create_task(work())] if is_main else []
        asyncio.get_running_loop().call_later(1, lambda: tasks.append(asyncio.create_task(work())))
        return tasks

    assert checked(plain({"start": start}), runs=1).verdict == verdict


class Mode(Enum):
    LEADER = 1


class Disk:
    __slots__ = ("log", "path", "term")

    def __init__(self):
        self.term, self.log, self.path = 3, [(1, "x")], "/data"


class Server:
    def __init__(self):
        self.disk, self._mode, self.ticks, self.peer = Disk(), Mode.LEADER, 0, self

    @property
    def is_leader(self):
        raise AssertionError("a property may have effects")

    def leads(self):
        return self._mode is Mode.LEADER


def last_entry(node):
    return node.disk.log[-1]


@pytest.mark.parametrize(
    ("check", "program", "paths"),
    [
        (lambda self, nodes: nodes["n1"].disk.term, Server(), {"disk", "disk.term"}),
        (lambda self, nodes: [node.leads() for node in nodes.values()], Server(), {"_mode"}),
        (lambda self, nodes: last_entry(nodes["n1"]), Server(), {"disk", "disk.log"}),
        (lambda self, nodes: nodes["n1"].is_leader, Server(), set()),
        (lambda self, nodes: nodes["n1"]["term"], {"term": 1, "ticks": 2}, {"term"}),
        (lambda self, nodes: nodes["n1"][1].ticks, (object(), Server()), {"1.ticks"}),
        (
            lambda self, nodes: nodes["n1"].peer,
            Server(),
            {"peer", "peer.peer", "peer.peer.peer", "peer.peer.peer.peer"},
        ),
    ],
)
def test_only_the_fields_that_check_reads_are_watched(check, program, paths):
    watch = WatchedAttributes(type("Adapter", (), {"check": check}))
    assert set(watch.read_changes("n1", program)) == paths
    assert watch.read_changes("n1", program) == {}


def test_a_list_that_grows_in_place_has_changed():
    watch, server = WatchedAttributes(type("Adapter", (), {"finish": lambda _, nodes: last_entry(nodes)})), Server()
    watch.read_changes("n1", server)
    server.disk.log.append((2, "y"))
    assert watch.read_changes("n1", server) == {"disk.log": [(1, "x"), (2, "y")]}


@pytest.mark.parametrize(
    ("test", "operands"),
    [
        ("seen.setdefault(node.disk.term, name) == name", ["seen = {3: 'n1'}", "node.disk.term = 3", "name = 'n2'"]),
        ("queue.pop() == 0", ["queue = [1]"]),
        ("sum(item for item in queue) < 3", ["sum((item for item in queue)) = 3"]),
        ("not queue and missing[0]", ["queue = [1, 2]"]),
        ("node is None", []),
    ],
)
def test_operands_are_read_without_changing_anything(test, operands, tmp_path):
    (file := tmp_path / "test.py").write_text(f"assert (\n    {test}\n), 'wrong'\n")
    variables = {"seen": {3: "n1"}, "node": Server(), "name": "n2", "queue": [1, 2]}
    with pytest.raises(AssertionError) as raised:
        exec(compile(file.read_text(), file, "exec"), variables)
    assert list_operands(raised.value) == operands
