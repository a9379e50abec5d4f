"""Quorums count what has arrived, and a report points to the cause."""

import asyncio

import pytest

import pyspec
from pyspec.codecheck.recording.execution import Run
from pyspec.codecheck.schedule import Event
from pyspec.codecheck.searching.search import Totals, prepared
from tests.codecheck.conftest import checked
from tests.codecheck.voting import ManyBoxes, OneBox, Voter, adapt, make_schedule, read_reason, replay

#: n3 hears only n1, whose vote it gets after n2 has voted.
DEAF = [Event(0.5, "hold", ("n2", "n3"))]
RULED_OUT = {"rule_out": ["unarrived_messages"]}


class CountsTwice(Voter):
    """n3 does not vote, and n1 repeats its vote when n2's comes."""

    def on_ask(self, sender, key, value):
        if self.me.name != "n3":
            super().on_ask(sender, key, value)

    def on_vote(self, sender, key, value):
        if (self.me.name, sender) == ("n1", "n2"):
            self.tell(key, value)
        super().on_vote(sender, key, value)

    def tell(self, key, value):
        asyncio.get_running_loop().call_later(0.5, lambda: self.me.send("n3", ("Vote", key, value)))

    def has_majority(self, voters):
        return len(voters if self.me.name == "n3" else set(voters)) >= 2


class Announces(CountsTwice):
    def tell(self, key, value):
        asyncio.get_running_loop().call_later(0.5, lambda: self.me.send("n3", ("Decided", key, value)))

    def on_decided(self, sender, key, value):
        self.boxes[key]["learned"] = value


@pytest.mark.parametrize("base", [OneBox, ManyBoxes])
def test_a_vote_that_is_counted_twice_fails(base):
    reason = read_reason(replay(adapt(base, {"program": CountsTwice}), "n1", events=DEAF))
    assert "from=n2), which had not reached n3" in reason
    assert "when majority(" in reason


def test_a_correct_count_may_include_the_own_vote():
    assert replay(adapt(OneBox, **RULED_OUT), "n1", "n2", events=DEAF).verdict == "passed"


def test_a_decision_without_a_name_is_only_assumed():
    result = replay(adapt(OneBox, {"program": Announces}), "n1", events=DEAF)
    assert result.verdict == "passed"
    assert any("unarrived_messages: 1" in line for line in result.scope.assumed)


class QueuesDecisions(Announces):
    def on_decided(self, sender, key, value):
        asyncio.get_running_loop().call_later(0.1, super().on_decided, sender, key, value)


def test_a_decision_without_a_name_may_wait_in_a_queue():
    assert replay(adapt(OneBox, {"program": QueuesDecisions}), "n1", events=DEAF).verdict == "passed"


class CountsTwiceAfterPing(CountsTwice):
    def ask(self, key, value):
        self.me.send("n3", ("Ping", key, value))
        asyncio.get_running_loop().call_later(0.2, super().ask, key, value)

    def on_ping(self, sender, key, value):
        pass


def test_a_message_without_a_name_stands_for_no_later_vote():
    def view_message(self, sender, receiver, message):
        return None if message[0] == "Ping" else OneBox.view_message(self, sender, receiver, message)

    cls = adapt(OneBox, {"program": CountsTwiceAfterPing, "view_message": view_message})
    assert "which had not reached n3" in read_reason(replay(cls, "n1", events=DEAF))


class ForgetsVote(Voter):
    def on_ask(self, sender, key, value):
        if self.me.name == "n2":
            self.me.send("n1", ("Vote", key, value))
        elif self.me.name == "n1":
            super().on_ask(sender, key, value)


class VotesAgain(Voter):
    """n2 and n3 first vote for y among themselves."""

    def on_ask(self, sender, key, value):
        if self.me.name == "n2" and self.boxes[key]["vote"]:
            self.me.send("n1", ("Vote", key, value))
        super().on_ask(sender, key, value)

    def ask(self, key, value):
        self.boxes[key]["asked"].add("x" if self.me.name == "n1" else "y")
        for name in ["n1", "n2"] if self.me.name == "n1" else ["n2"]:
            self.me.send(name, ("Ask", key, "x" if self.me.name == "n1" else "y"))


def test_a_false_guard_is_traced_to_the_voter_that_did_not_record_its_vote():
    result = replay(adapt(OneBox, {"program": ForgetsVote, "view_message": None}), "n1")
    assert "when majority(" in read_reason(result)
    assert "n2 sends it in on_Ask(" in read_reason(result)
    assert result.counterexample.earlier_step.startswith("n2 at ")
    assert "on_ask" in [line.function for line in result.counterexample.earlier_code]


def test_a_second_vote_is_traced_to_the_condition_that_forbids_it():
    assert "if vote == none:" in read_reason(
        replay(adapt(OneBox, {"program": VotesAgain, "view_message": None}), "n3", "n1")
    )


def test_a_wrong_write_of_a_client_is_not_blamed_on_a_sender():
    def client(self, node, random):
        if node.boxes[0]["vote"]:
            node.boxes[0]["vote"] = "y"
        else:
            node.ask(0, "x")

    result = replay(adapt(OneBox, {"client": client, "view_message": None}), "n1", "n2")
    assert "sender" not in read_reason(result)
    assert result.counterexample.earlier_step is None


class RaftServer:
    """Its voters do not record their votes."""

    def __init__(self, me):
        self.me, self.term, self.voted_for, self.mode, self.votes = me, 0, None, "follower", set()
        me.on_message = self.receive

    def stand(self):
        self.term, self.voted_for, self.mode, self.votes = 1, self.me.name, "candidate", {self.me.name}
        self.me.send("n2", "ask")

    def receive(self, sender, message):
        if message == "ask":
            self.term = 1
            self.me.send(sender, "vote")
        else:
            self.mode, self.votes = "leader", set()


def test_a_handler_without_its_message_is_traced_to_the_sender():
    @pyspec.implements("raft", Value=["x"], LATE_TERMS=True, then=[], timescale=1)
    class Election:
        def start(self, me):
            return RaftServer(me)

        def view(self, node):
            return {name: getattr(node, name) for name in ("term", "voted_for", "mode", "votes")} | {"log": []}

        def client(self, node, random):
            node.stand()

    reason = read_reason(replay(Election, "n1"))
    assert "on_Vote(Vote(term=1, from=n2, to=n1)) would make this change" in reason
    assert "voted_for: it gives n1, the code has none" in reason


class EarlyReplica:
    """n4 never gets the PRE-PREPARE."""

    SLOT = (0, 1, "a")

    def __init__(self, me):
        self.me, self.accepted, self.prepared, self.votes = me, set(), set(), 0
        me.on_message = self.receive

    def receive(self, sender, message):
        if self.me.name == "n4":
            self.votes += 1
            self.prepared = {self.SLOT} if self.votes == 3 else set()
            return
        self.accepted.add(self.SLOT)
        for name in ["n2", "n3", "n4"] if sender is None else ["n4"]:
            self.me.send(name, "slot")


def adapt_early_replica(**settings):
    members = {
        "start": lambda self, me: EarlyReplica(me),
        "view": lambda self, node: {"view": 0, "accepted": node.accepted, "prepared": node.prepared, "executed": []},
        "client": lambda self, node, random: node.receive(None, "request"),
    }
    implements = pyspec.implements("pbft_nodes", nodes=4, byzantine=0, Request=["a"], then=[], timescale=1, **settings)
    return implements(type("Early", (), members))


def test_a_report_names_an_argument_that_its_parameter_excludes():
    result = replay(adapt_early_replica(), "n1")
    assert "action prepare(slot in accepted" in read_reason(result)
    assert "EARLY_COMMIT=True" in result.counterexample.settings


def test_pbft_may_commit_before_the_pre_prepare():
    assert replay(adapt_early_replica(EARLY_COMMIT=True), "n1").verdict == "passed"


def test_refinement_is_not_checked_if_the_answers_of_a_role_are_inferred():
    @pyspec.implements("redlock_nodes", roles={"Client": 1}, Master=1, then=[], timescale=1)
    class IgnoresAnswers:
        def start(self, me):
            return {"token": None, "holding": False}

        def view(self, node):
            return node

        def client(self, node, random):
            node.update(holding=bool(node["token"]), token=("client1", 1))

    result = replay(IgnoresAnswers, "client1", "client1")
    assert "refinement" not in [claim.claim for claim in result.scope.checked]
    assert "no node plays Master" in {claim.claim: claim.reason for claim in result.scope.skipped}["refinement"]


@pytest.mark.parametrize(("runs", "undecided", "is_futile"), [(2, 2, False), (3, 3, True), (20, 3, False)])
def test_a_search_is_futile_if_hardly_any_run_is_decided(runs, undecided, is_futile):
    assert Totals(runs=runs, undecided=undecided).is_futile == is_futile


def test_the_checker_gives_up_when_its_cpu_time_is_over():
    run = Run(prepared(adapt(OneBox, {"program": ForgetsVote})), make_schedule("n1")).execute()
    assert "no verdict: the time ran out" in run.check(cpu_deadline=0).failure.reason


def test_the_chart_shows_a_message_as_the_adapter_decoded_it():
    chart = "\n".join(replay(adapt(OneBox, {"program": CountsTwice}), "n1", events=DEAF).counterexample.chart)
    assert "Vote(value=y)" in chart
    assert "('Vote'," not in chart


class LearnsAtTimer(Voter):
    def on_ask(self, sender, key, value):
        asyncio.get_running_loop().call_later(0.5, self.boxes[key].update, {"vote": "x"})


def test_no_sender_is_blamed_for_the_step_of_a_timer():
    result = replay(adapt(OneBox, {"program": LearnsAtTimer}), "n1")
    assert result.verdict == "failed"
    assert "sender" not in read_reason(result)


OWN_VOTE = """protocol own_vote
message Ready from Node
role Node:
    done, ready: bool = false
    action finish:
        when not done and count(n in Node where Ready(from = n) in network) >= 3
        done = true
    action join:
        when not ready and count(n in Node where Ready(from = n) in network) >= 2
        ready = true
        send Ready
    action begin:
        when not ready
        ready = true
        send Ready
"""


def test_a_quorum_may_count_the_message_that_its_node_sends_in_the_same_event(tmp_path):
    def start(self, me):
        node = {"done": False, "ready": False, "heard": set()}

        def announce():
            node["ready"] = True
            node["heard"].add(me.name)
            for peer in me.peers:
                me.send(peer, "ready")

        def hear(sender, _):
            node["heard"].add(sender)
            if len(node["heard"]) >= 2 and not node["ready"]:
                announce()
            node["done"] = len(node["heard"]) >= 3

        me.on_message = hear
        me.every(1, lambda: me.name == "n4" or node["ready"] or announce())
        return node

    members = {
        "start": start,
        "view": lambda self, node: {"done": node["done"], "ready": node["ready"]},
        "view_message": lambda self, sender, receiver, data: {"_": "Ready"},
    }
    (tmp_path / "own_vote.pspec").write_text(OWN_VOTE)
    settings = {"nodes": 4, "then": ["join", "finish"], "faults": ["delay"], "timescale": 1}
    cls = pyspec.implements(tmp_path / "own_vote.pspec", **settings)(type("OwnVote", (), members))
    assert checked(cls, 4).counterexample is None
