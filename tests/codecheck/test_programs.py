"""Programs without a specification: assertions, exceptions, nondeterminism and the time scale."""

import asyncio
import itertools
import os
import socket
from types import SimpleNamespace

import pytest

from pyspec.codecheck.adapter import prepare
from pyspec.codecheck.searching.timescale import Probe
from tests.codecheck.conftest import checked, error_of, line_of, plain
from tests.codecheck.gossip import Gossip, gossip


class Refused(Exception):
    pass


def test_finish_runs_after_all_faults_have_ended():
    assert checked(gossip(), runs=10).verdict == "passed"
    found = checked(gossip({"resends": False}), runs=20).counterexample
    assert found.kind == "assertion" and "the nodes differ" in found.reason[0]
    assert len(found.schedule.events) <= 3


def test_check_runs_after_each_step_on_a_new_instance_for_each_run():
    closed = []

    def check(self, nodes):
        for name, node in nodes.items():
            assert node.value >= self.seen.get(name, 0), "a value went back"
            self.seen[name] = node.value

    members = {"__init__": lambda self: setattr(self, "seen", {}), "check": check, "finish": None}
    members["close"] = lambda self: closed.append(self)
    assert checked(gossip(members, faults={"crash": False})).verdict == "passed"
    assert len(closed) == len(set(closed)) > 5
    found = checked(gossip(members, faults=["crash"])).counterexample
    assert [event.action for event in found.schedule.events] == ["client", "kill", "restart"]


def test_pytest_fail_counts_as_an_assertion():
    found = checked(gossip({"finish": lambda self, nodes: pytest.fail("no good")})).counterexample
    assert found.kind == "assertion" and "no good" in found.reason[0]


def raising(problem):
    def receive(self, node, value):
        if value and not hasattr(self, "raised"):
            self.raised = True
            raise problem()

    return {"receive": receive, "finish": lambda self, nodes: None}


def test_an_unhandled_exception_fails_with_its_line():
    found = checked(gossip(raising(KeyError))).counterexample
    assert found.kind == "exception" and found.reason[-1].endswith("in receive: raise problem()")


def test_network_errors_and_ignored_exceptions_are_no_failure():
    assert checked(gossip(raising(ConnectionResetError))).verdict == "passed"
    assert checked(gossip(raising(KeyError), ignore=[LookupError])).verdict == "passed"


def test_an_exception_in_a_task_that_the_program_holds_fails():
    def start(self, me):
        async def run():
            await asyncio.sleep(1)
            raise ValueError("late")

        return SimpleNamespace(task=asyncio.create_task(run()))

    found = checked(gossip({"start": start, "client": None, "finish": None})).counterexample
    assert (found.reason[0], found.time, found.schedule.events) == ("ValueError: late", 1, ())


def test_a_refused_client_call_is_a_warning():
    def spread(self, node):
        raise Refused

    result = checked(gossip({"spread": spread, "resends": False, "finish": lambda self, nodes: None}))
    assert [claim.claim for claim in result.scope.unexcused] == ["requests"] and result.counterexample is None
    assert [(one.code, line_of(one)) for one in result.warnings] == [("W0872", "raise Refused")]


def test_a_node_that_cannot_restart_after_a_crash_in_a_write_fails():
    def start(self, me):
        path = os.path.join(me.folder, "value")
        if os.path.exists(path):
            with open(path) as file:
                int(file.read())
        return path

    def client(self, path, random):
        with open(path, "w") as file:
            file.write("1")

    found = checked(
        gossip({"start": start, "client": client, "finish": None}, faults=["crash_in_write"]), 20
    ).counterexample
    assert found.reason[0].startswith("ValueError") and "file operation" in "".join(map(str, found.schedule.events))


def test_nondeterminism_is_reported_with_its_line():
    counter = itertools.count()

    def client(self, node, random):
        step = next(counter)
        node.value += step

    found = error_of(gossip({"client": client, "view": lambda self, node: {"value": node.value}}))
    assert (found.code, line_of(found)) == ("E0875", "step = next(counter)")


def test_what_cannot_be_simulated_is_reported_with_its_line():
    def client(self, node, random):
        socket.socketpair(type=socket.SOCK_DGRAM)

    found = error_of(gossip({"client": client}))
    assert found.code == "E0876" and "socketpair" in line_of(found)


@pytest.mark.parametrize("timeout", [0.05, 5.0])
def test_the_time_scale_is_the_timeout_and_not_the_heartbeat(timeout):
    def start(self, me):
        loop = asyncio.get_running_loop()
        node = SimpleNamespace(heard=loop.time(), suspicions=0)

        def tick():
            me.send(me.peers[0], "alive")
            me.send(me.peers[1], "alive")
            if loop.time() - node.heard > timeout:
                node.heard, node.suspicions = loop.time(), node.suspicions + 1

        me.on_message = lambda sender, message: setattr(node, "heard", loop.time())
        me.every(timeout / 10, tick)
        return node

    cls = gossip({"start": start, "client": None, "view": lambda self, node: {"suspicions": node.suspicions}})
    assert Probe(prepare(cls)).timescales() == pytest.approx((timeout,), rel=0.25)


def test_requests_that_change_nothing_do_not_shorten_the_time_scale():
    def start(self, me):
        node = SimpleNamespace(me=me, term=0)
        me.on_message = lambda sender, message: None
        me.every(3, lambda: setattr(node, "term", node.term + 1))
        return node

    def client(self, node, random):
        node.me.send(node.me.name, "request")

    cls = gossip({"start": start, "client": client, "view": lambda self, node: {"term": node.term}})
    assert Probe(prepare(cls)).timescale() == 3


@pytest.mark.parametrize("delay", [1, 30])
def test_runs_last_until_the_timer_of_a_call_fires(delay):
    def start(self, me):
        return SimpleNamespace(calls=0, repeats=0)

    def client(self, node, random):
        node.calls += 1
        asyncio.get_running_loop().call_later(delay, lambda: setattr(node, "repeats", node.repeats + 1))

    def check(self, nodes):
        assert all(node.repeats == 0 and node.calls >= 0 for node in nodes.values()), "a call was repeated"

    def view(self, node):
        return {"done": node.calls + node.repeats}

    cls = plain({"start": start, "client": client, "check": check, "view": view}, timescale=None)
    assert checked(cls, runs=4).verdict == "failed"


def test_a_slow_timer_that_only_sends_gets_a_time_scale_of_its_own():
    def client(self, node, random):
        asyncio.get_running_loop().call_later(0.01, setattr, node, "value", node.value + 1)
        node.value += 1

    def start(self, me):
        node = Gossip.start(self, me)
        me.on_message = None
        return node

    cls = gossip({"period": 1, "start": start, "client": client, "view": lambda self, node: {"value": node.value}})
    short, long = Probe(prepare(cls)).timescales()
    assert short <= 0.01 and long == 1


@pytest.mark.parametrize(
    ("synced", "lost"),
    [("folder", "writes to value, which has 0 bytes instead of 1"), ("file", "the renaming of value~ to value")],
)
def test_the_report_names_what_a_power_loss_undid(synced, lost):
    def start(self, me):
        path = os.path.join(me.folder, "value")
        assert not hasattr(self, "saved") or (os.path.exists(path) and os.path.getsize(path))
        return SimpleNamespace(path=path, folder=me.folder)

    def client(self, node, random):
        if not hasattr(self, "saved"):
            with open(node.path + "~", "wb", buffering=0) as file:
                file.write(b"1")
                if synced == "file":
                    os.fsync(file.fileno())
            os.rename(node.path + "~", node.path)
            if synced == "folder":
                os.fsync(os.open(node.folder, os.O_RDONLY))
            self.saved = True

    cls = gossip({"start": start, "client": client, "finish": None}, nodes=1, faults=["power_loss"])
    *_, head, line = checked(cls, 20).counterexample.reason
    assert head.startswith("the power loss at n1") and line.startswith(f"  {lost}")
