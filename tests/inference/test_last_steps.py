"""A node that dies within a step may have sent messages from states that no view shows."""

import pytest

from pyspec.inference import Checker, Observation
from tests.inference.raft_runs import make_checker

RELAY = """protocol relay
network {network}
message Ask(n: 0..3) from Node to Node
message Tell(n: 0..3) from Node to Node
role Node:
    stable round: 0..3 = 0
    asked: 0..3 = 0
    told: 0..3 = 0
    action ask(peer in others):
        when round < 3
        round += 1
        send Ask(round) to peer
    on Ask(n):
        asked = n
        reply Tell(n)
    on Tell(n): told = n
"""


def check(checker, *steps, **limits):
    """Check steps (node, view, causes); a view None is a crash in a step that sent something."""
    run = [
        Observation(node, checker.snapshot(node, view), "step" if view else "crash", tuple(causes), view is None)
        for node, view, *causes in steps
    ]
    return checker.check(run, **limits).verdict


def relay(round=0, asked=0, told=0):
    return {"round": round, "asked": asked, "told": told}


@pytest.fixture(params=["set", "bag", "fifo"])
def checker(request, tmp_path):
    (tmp_path / "relay.pspec").write_text(RELAY.format(network=request.param))
    return Checker(tmp_path / "relay.pspec", {"Node": ["a", "b"]})


ASKED = [("a", relay()), ("b", relay()), ("a", relay(1))]


@pytest.mark.parametrize("restart", [[], [("b", relay())]], ids=["down", "restarted"])
def test_a_reply_before_a_crash(checker, restart):
    assert check(checker, *ASKED, ("b", None, 2), *restart, ("a", relay(1, told=1), 3), effort=0) == "accepted"


def test_a_reply_needs_its_request(checker):
    crashed = [*ASKED, ("b", None, 2), ("b", relay())]
    assert check(checker, *crashed, ("a", relay(1, told=2), 3)) == "rejected"
    # The second request is sent only after the crash.
    assert check(checker, *crashed, ("a", relay(2)), ("a", relay(2, told=2), 3), effort=0) == "unknown"


def test_a_message_before_a_crash_needs_its_write(checker):
    sent = [*ASKED[:2], ("a", None), ("b", relay(asked=1), 2)]
    assert check(checker, *sent, effort=0) == "accepted"
    assert check(checker, *sent, ("a", relay(1)), effort=0) == "accepted"
    assert check(checker, *sent, ("a", relay(0))) == "rejected"


def raft(mode, log="", commit=0):
    return {"term": 1, "mode": mode, "voted_for": "n0", "log": [(1, value) for value in log], "commit": commit}


NEW = {"term": 0, "mode": "follower", "voted_for": None, "log": [], "commit": 0}
VOTED = [("n0", NEW), ("n1", NEW), ("n2", NEW), ("n0", raft("candidate")), ("n1", raft("follower"), 3)]
STORED = [*VOTED, ("n0", raft("leader", "x"), 4), ("n1", raft("follower", "x"), 5)]
#: The steps before the crash of n0, the causes of its last step, and what n1 shows after a message of that step.
LAST_STEPS = {
    "commits": (STORED, [6], raft("follower", "x", 1)),
    "appends": (STORED, [], raft("follower", "xy")),
    "is elected and appends": (VOTED, [4], raft("follower", "y")),
}


@pytest.mark.parametrize("restarts", [False, True], ids=["down", "restarted"])
@pytest.mark.parametrize("name", LAST_STEPS)
def test_several_actions_before_a_crash(name, restarts):
    before, causes, view = LAST_STEPS[name]
    restart = [("n0", raft("follower", "x" if before is STORED else ""))] if restarts else []
    steps = [*before, ("n0", None, *causes), *restart, ("n1", view, len(before))]
    assert check(make_checker(values="xy"), *steps, effort=0) == "accepted"


def test_a_second_receiver_needs_more_of_the_last_step():
    steps = [*STORED, ("n0", None, 6), ("n1", raft("follower", "x", 1), 7)]
    later = {**raft("follower", "xy", 1), "voted_for": None}
    assert check(make_checker(values="xy"), *steps, ("n2", later, 7), effort=0) == "accepted"


def test_two_receivers_cannot_have_different_last_steps():
    steps = [*STORED, ("n0", None), ("n1", raft("follower", "xx"), 7)]
    other = {**raft("follower", "xy"), "voted_for": None}
    assert check(make_checker(values="xy"), *steps, ("n2", other, 7), effort=0) == "unknown"


def test_a_commit_that_only_the_restart_shows():
    """The reply moves `match_index` away from the view after the restart, and so does the commit before a crash."""

    def shown(mode, length, commit, match):
        return {**raft(mode, "x" * length, commit), "match_index": {"n1": match, "n2": 0}}

    steps = [*VOTED, ("n0", shown("leader", 30, 0, 0), 4), ("n1", raft("follower", "x" * 29), 5)]
    steps += [("n0", shown("leader", 30, 29, 29), 6), ("n1", raft("follower", "x" * 30), 5)]
    steps += [("n0", None, 8), ("n0", shown("follower", 30, 30, 0))]
    assert check(make_checker(values="x"), *steps, effort=0) == "accepted"
