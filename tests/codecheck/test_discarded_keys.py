"""A log with one promise for all slots discards its closed slots."""

import pytest

import pyspec
from tests.codecheck.voting import read_reason, replay

SLOT = """protocol slot
bound BALLOTS: int = 2
message Prepare(ballot: 0..BALLOTS) from Node to Node
role Node:
    promised: 0..BALLOTS = 0
    closed: bool = false
    action campaign:
        when promised < BALLOTS
        promised += 1
        send Prepare(promised) to others
    on Prepare(b):
        when b > promised
        promised = b
    action close: closed = true
invariant closed_early: all n in Node: not (n.closed and n.promised > 5)
"""


class Log:
    """Its calls close slot 0, discard it, and then begin ballots."""

    def __init__(self, me):
        self.me, self.promised, self.calls = me, 0, 0
        self.slots = {0: {"promised": 0, "closed": False}}
        me.on_message = self.receive

    def call(self):
        self.calls += 1
        if self.calls == 1:
            self.slots[0]["closed"] = True
        elif self.calls == 2:
            self.slots[0] = ...
        else:
            self.promised += 1
            self.me.send("n2", self.promised)

    def receive(self, sender, ballot):
        self.promised = self.slots[0]["promised"] = ballot


class DamagesSlot(Log):
    def receive(self, sender, ballot):
        super().receive(sender, ballot)
        self.slots[0] = {"promised": 6, "closed": True}


class SkipsBallot(Log):
    def receive(self, sender, ballot):
        super().receive(sender, ballot + 1)


@pytest.fixture
def run(tmp_path):
    def replay_log(program):
        (tmp_path / "slot.pspec").write_text(SLOT)

        @pyspec.implements(tmp_path / "slot.pspec", nodes=2, then=[], timescale=1, faults={"unreliable_send": False})
        class Adapter:
            def start(self, me):
                return program(me)

            def view_by_key(self, node):
                return {**node.slots, ...: {"promised": node.promised, "closed": False}}

            def view_message(self, sender, receiver, data):
                return {"_": "Prepare", "_key": ..., "ballot": data}

            def client(self, node, random):
                node.call()

        return replay(Adapter, "n1", "n1", "n1")

    return replay_log


def test_a_message_for_all_keys_is_not_compared_with_a_discarded_one(run):
    assert run(Log).counterexample is None


def test_the_views_of_a_discarded_key_must_keep_the_invariants(run):
    assert read_reason(run(DamagesSlot)).startswith("key 0: the invariant closed_early is false")


def test_the_other_keys_are_still_checked(run):
    assert read_reason(run(SkipsBallot)).startswith("any key that no view lists: ")
