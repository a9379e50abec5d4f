"""Optional ballots only grow, and a report names the ballot that has votes."""

import pytest

from pyspec.inference import Checker, Observation

NODES = ["n1", "n2", "n3"]
EMPTY = dict.fromkeys(["max_ballot", "voted_ballot", "voted_value", "ballot", "proposal", "learned"])
ROUNDS = """protocol rounds
sort Node
network set
message Vote(round: 0..9) from Node
role Peer of Node:
    voted: 0..9 = 0
    learned: bool = false
    action vote(r: 1..9):
        when r > voted
        voted = r
        send Vote(r)
    action learn(r: 0..9):
        when count(n in Node where Vote(r, from = n) in network) >= 3
        learned = true
"""


def observe(checker, views):
    return [Observation(node, checker.snapshot(node, view)) for node, view in views]


@pytest.fixture(scope="module")
def paxos():
    return Checker("paxos_nodes", {"Node": NODES}, {"Value": ["x"], "LIBERTIES": True}, then=["raise_promise"])


@pytest.mark.parametrize("lower", [2, None])
@pytest.mark.parametrize("crashes", [False, True])
def test_a_promise_that_falls_is_rejected_without_a_search(paxos, lower, crashes):
    run = observe(paxos, [*((node, EMPTY) for node in NODES), ("n1", EMPTY | {"max_ballot": 5})])
    run += [Observation("n1", None, "crash", sent=True)] * crashes
    run += observe(paxos, [("n1", EMPTY | {"max_ballot": lower})])
    assert paxos.check(run, effort=1).verdict == "rejected"


def test_views_show_a_vote_that_is_no_promise(paxos):
    run = observe(paxos, [*((node, EMPTY) for node in NODES), ("n1", EMPTY | {"voted_ballot": 5, "voted_value": "x"})])
    assert paxos.check_views(run, 0).invariant == "vote_is_a_promise"


def test_a_report_shows_the_attempt_with_the_most_votes(tmp_path):
    (tmp_path / "rounds.pspec").write_text(ROUNDS)
    checker = Checker(tmp_path / "rounds.pspec", {"Node": NODES}, then=[])
    start = {"voted": 0, "learned": False}
    views = [*((node, start) for node in NODES), ("n1", start | {"voted": 2})]
    views += [("n1", start | {"voted": 5}), ("n2", start | {"voted": 5}), ("n3", start | {"learned": True})]
    reason = "\n".join(checker.check(observe(checker, views)).reason)
    assert "learn(n3, 5) would make this change" in reason


TERMS = """protocol terms
role Node:
    term: 0..9 = 0
    leads: bool = false
    votes: 0..9 = 0
    action stand:
        when not leads
        term += 1
        leads = true
        votes = 1
    action stand_again:
        when leads
        term += 1
        votes = 1
    action adopt(peer in others, t in term + 1..peer.term): term = t
"""


def explain_terms(tmp_path, last):
    (tmp_path / "terms.pspec").write_text(TERMS)
    checker = Checker(tmp_path / "terms.pspec", {"Node": NODES}, then=[])
    start, leading = {"term": 0, "leads": False, "votes": 0}, {"term": 1, "leads": True, "votes": 1}
    views = [*((node, start) for node in NODES), ("n2", leading), ("n1", leading), ("n2", leading | last)]
    return "\n".join(checker.check(observe(checker, views)).reason)


def test_of_two_equally_near_steps_a_report_shows_the_enabled_one(tmp_path):
    assert "the nearest step is stand_again(n2)" in explain_terms(tmp_path, {"term": 2, "votes": 2})


def test_no_peer_is_blamed_for_a_field_that_the_node_changes_itself(tmp_path):
    reason = explain_terms(tmp_path, {"term": 0})
    assert "term: was 1, the code made it 0" in reason
    assert "another node" not in reason
