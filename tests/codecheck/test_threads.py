"""Checking programs with threads: races and deadlocks are found, shrunk and replayed; correct programs pass."""

import threading
import time
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

import pyspec
from pyspec.base.user_modules import Reference
from pyspec.codecheck import campaign
from pyspec.codecheck.recording.execution import Run
from pyspec.codecheck.schedule import Event, Schedule, read_schedule
from pyspec.codecheck.searching.search import prepared
from tests.codecheck.conftest import checked, plain
from tests.codecheck.latch import adapter as latch
from tests.codecheck.planted import EXAMPLE
from tests.codecheck.programs import threaded_election, threaded_replica


class Bank:
    """Its bugs were written by a model."""

    def __init__(self, bug):
        self.bug = bug
        self.lock = nullcontext() if bug == "no lock" else threading.Lock()
        self.audit = threading.Lock()
        self.left = 100
        self.right = 0

    def move(self):
        if self.bug == "two sections":
            with self.lock:
                left = self.left
            with self.lock:
                self.left = left - 1
                self.right += 1
            return
        with self.lock:
            left = self.left
            self.left = left - 1
            self.right += 1

    def inspect(self):
        while self.bug == "order":
            time.sleep(0.1)
            with self.audit, self.lock:
                pass

    def serve(self):
        self.move()
        with self.lock, self.audit:
            pass


def bank(bug, **options):
    @pyspec.implements(nodes=["bank", "a", "b"], timescale=1, **options)
    class Adapter:
        def start(self, me):
            node = Bank(bug)
            me.on_message = lambda sender, message: threading.Thread(target=node.serve).start()
            if me.name == "bank":
                threading.Thread(target=node.inspect).start()
            else:
                me.every(0.5, lambda: me.send("bank", "move"))
            return node

        def view(self, node):
            return {"left": node.left}

        def check(self, nodes):
            assert all(node.left + node.right == 100 for node in nodes.values())

    return Adapter


@pytest.mark.parametrize(
    ("bug", "faults", "kind"),
    [("no lock", ["preemption"], "assertion"), ("two sections", [], "assertion"), ("order", [], "deadlock")],
)
def test_a_planted_bug_is_found_and_replayed(bug, faults, kind):
    cls = bank(bug, faults=faults)
    found = checked(cls, runs=100).counterexample
    assert found.kind == kind and [event.action for event in found.schedule.events] == faults
    again = campaign.replay(prepared(cls), found.schedule).counterexample
    assert (again.kind, again.step) == (kind, found.step)


@pytest.mark.parametrize(
    ("bug", "schedule", "failure"),
    [
        ("no lock", Schedule(891047768, 1, 2.03, (Event(1e-07, "preemption", (0.1,)),), form=2), ("assertion", 22)),
        ("order", Schedule(6, 1, 1.02, form=2), ("deadlock", 25)),
    ],
)
def test_a_schedule_of_release_3b0d4e04_fails_at_the_same_step(bug, schedule, failure):
    found = campaign.replay(prepared(bank(bug)), schedule).counterexample
    assert (found.kind, found.step) == failure


def test_the_events_for_threads_replay_from_a_file(tmp_path):
    adapter = prepared(bank(None))
    schedule = Schedule(1, 1.0, 5.0, (Event(0.1, "preemption", (0.5,)), Event(0.2, "stall", (0.3,))))
    (tmp_path / "saved.json").write_text(schedule.to_text())
    saved = read_schedule(str(tmp_path / "saved.json"), adapter.nodes)
    first, second = (Run(adapter, one).execute() for one in (schedule, saved))
    assert first.steps == second.steps and first.sim.effects["preemption"] > 0


def asker(is_correct):
    """It notes a request before or after sending it, and changes the view in two parts that no action allows."""

    def start(self, me):
        node = SimpleNamespace(done=False, lamp=False, me=me, asked=set())
        me.on_message = lambda peer, m: me.send(peer, -m) if m > 0 else node.asked.remove(-m)
        return node

    def ask(node, number):
        if is_correct:
            node.asked.add(number)
        node.done = True
        node.me.send(node.me.peers[0], number)
        node.done = False
        node.done = True
        if not is_correct:
            node.asked.add(number)

    def client(self, node, random):
        threading.Thread(target=ask, args=(node, random.randint(1, 2**60))).start()

    return latch(members={"start": start, "client": client}, nodes=2, timescale=1, faults=["preemption", "pause"])


@pytest.mark.parametrize("is_correct", [True, False])
def test_a_stall_after_a_send_finds_a_race_and_is_not_compared_with_the_specification(is_correct):
    calls = (Event(float(time), "client", ("n1", time)) for time in range(1, 39))
    events = (Event(0.1, "preemption", (1.0,)), Event(0.2, "late_stall", (0.5,)), *calls)
    result = campaign.replay(prepared(asker(is_correct)), Schedule(0, 1.0, 40.0, events))
    assert result.verdict == ("passed" if is_correct else "failed")
    assert is_correct or "KeyError" in result.counterexample.reason[0]


def test_the_search_makes_such_stalls():
    found = checked(asker(False), runs=100).counterexample
    assert found.kind == "exception" and "late_stall" in [event.action for event in found.schedule.events]


def test_a_change_under_a_lock_is_never_seen_half_done():
    assert checked(bank(None), runs=6).verdict == "passed"


@pytest.mark.parametrize("runs", [3, pytest.param(1000, marks=pytest.mark.slow)])
def test_the_threaded_twin_of_the_example_passes(runs):
    assert checked(threaded_replica.TestThreads, runs).verdict == "passed"


@pytest.mark.slow
@pytest.mark.parametrize("is_correct", [True, False])
def test_the_http_example(monkeypatch, is_correct):
    folder = EXAMPLE.parent / "http_store"
    monkeypatch.syspath_prepend(folder)
    cls = Reference("test_store", "TestStore").load()
    if not is_correct:
        unlocked = property(lambda store: nullcontext(), lambda store, lock: None)
        monkeypatch.setattr(Reference("store", "Store").load(), "lock", unlocked, raising=False)
    assert checked(cls, runs=2 if is_correct else 300).verdict == ("passed" if is_correct else "failed")


@pytest.mark.slow
def test_an_election_over_xmlrpc_and_sqlite_passes():
    assert checked(threaded_election.TestElection, runs=20).verdict == "passed"


class Lazy:
    names = None

    def read(self):
        if self.names is None:
            self.names = []
            self.names.append("first")
        return self.names[0]

    def race_threads(self):
        for _ in range(2):
            threading.Thread(target=self.read).start()
        return self

    def race_own_thread(self):
        names = []
        threading.Thread(target=lambda: 1 / (len(names) - 1)).start()
        names.append("first")
        names.append("second")
        return self


@pytest.mark.parametrize("race", [Lazy.race_threads, Lazy.race_own_thread])
@pytest.mark.parametrize("method", ["start", "client"])
def test_the_step_that_starts_the_first_threads_is_preempted(method, race):
    def client(self, pending, random):
        if pending:
            race(pending.pop())

    members = {"start": lambda self, me: [Lazy()], "client": client}
    if method == "start":
        members = {"start": lambda self, me: race(Lazy())}
    cls = plain(members, faults=["preemption"])
    found = checked(cls, runs=100).counterexample
    assert found.kind == "exception"
    assert campaign.replay(prepared(cls), found.schedule).counterexample.step == found.step
