"""A counterexample can be understood from its text, and drawn without another search."""

import shlex

import pytest

from pyspec.base.library import library
from pyspec.run.reports import untried
from pyspec.run.verbs.diagrams import maker

VOTES = """protocol votes
sort Option
role Voter:
    vote: Option? = none
    action cast(option in Option): vote = option
def named() -> set[Option]: {o in Option where exists v in Voter: v.vote == o}
invariant unanimous: len(named()) <= 1
model ci: Voter = 2, Option = 2
"""
PINGS = """protocol pings
network fifo lossy
message Ping(n: 0..3) from Client to Server
role Client:
    sent: 0..2 = 0
    action go:
        when sent < 2
        sent += 1
        send Ping(sent) to Server
role Server:
    first: 0..3 = 0
    on Ping(n):
        when first == 0
        first = n
invariant in_order: all s in Server: s.first != 2
model ci: Client = 1, Server = 1
"""
CERTIFIED = """protocol certified
network set
signed message Vote from Node
message Proof(votes: set[Vote]) from Node
role Node:
    kept: set[Vote] = {}
    action vote: send Vote
    action collect:
        when len(network.Vote) == 2
        send Proof(network.Vote)
    on Proof(votes): kept = votes
invariant nothing_kept: all n in Node: n.kept == {}
model ci: Node = 2
"""
SAFE = """protocol safe
var time: 0..50 = 0
var is_near: bool = false
var code: 0..12 = 0
var is_open: bool = false
action tick:
    when time < 50 and not is_near
    time += 1
action approach:
    when not is_near
    is_near = true
action dial:
    when is_near and code == 0
    any x in 1..12
    code = x
action open:
    when code == 12
    is_open = true
invariant shut: not is_open
"""


def test_it_has_the_place_of_the_claim_and_the_elements_that_it_counts(pyspec_command):
    out = pyspec_command("check spec.pspec --engine python", VOTES).out
    assert "  spec.pspec:7: unanimous is false:" in out
    assert "named() = {Option1, Option2}" in out


def test_a_count_lists_what_it_counts(pyspec_command):
    text = VOTES.replace("len(named()) <= 1", "count(o in Option where exists v in Voter: v.vote == o) <= 1")
    assert "= 2: {Option1, Option2}" in pyspec_command("check spec.pspec --engine python", text).out


def test_a_goal_that_is_never_reached_has_the_values_that_keep_it_false(pyspec_command):
    claim = "liveness both_arrive: eventually all c in Client: c.sent == 2"
    text = PINGS.replace("invariant in_order: all s in Server: s.first != 2", claim)
    reason = pyspec_command("check spec.pspec --engine python", text).out.partition("is false:")[2]
    assert "with c = Client1:" in reason
    assert "Client1.sent = 0" in reason


def test_a_step_in_a_queue_names_its_message(pyspec_command):
    out = pyspec_command("check spec.pspec --engine python", PINGS).out
    assert "Ping(n=1) from Client1 to Server1 is lost" in out
    assert "Server1 receives Ping(n=2) from Client1" in out
    assert "queue from Client1 to Server1 += [Ping(n=2)]" in out
    assert "queue from Client1 to Server1 -= [Ping(n=2)]" in out
    assert "network." not in out


@pytest.mark.parametrize("seed", range(3))
def test_a_needless_step_before_a_wide_choice_is_removed(pyspec_command, seed):
    out = pyspec_command(f"simulate spec.pspec --engine python --seed {seed}", SAFE).out
    assert "  2  dial" in out
    assert "tick" not in out


def test_a_certificate_is_spelled_out_once(pyspec_command):
    out = pyspec_command("check spec.pspec --engine python", CERTIFIED).out
    steps = out.partition("is false")[0]
    assert steps.count("{Vote(from=Node1), Vote(from=Node2)}") == 1
    assert "where cert1 = {Vote(from=Node1), Vote(from=Node2)}" in steps
    assert "kept: {} -> cert1" in steps


def test_a_long_certificate_is_named_even_if_it_occurs_once(pyspec_command):
    text = CERTIFIED.replace("invariant nothing_kept: all n in Node: n.kept == {}", "invariant no: network.Proof == {}")
    out = pyspec_command("check spec.pspec --engine python -c Node=4", text.replace("== 2", "== 4")).out
    assert "network.Proof += Proof(votes=cert1, from=" in out


def test_the_initial_state_leaves_out_the_empty_network(pyspec_command):
    out = pyspec_command("check spec.pspec --engine python", CERTIFIED).out
    assert "Node.kept = {} for all" in out
    assert "network.Vote = {}" not in out


def test_it_begins_with_what_the_enabled_flaw_means(pyspec_command):
    out = pyspec_command("check two_phase_commit --flaw commits_early --engine python").out
    first = out.partition("Counterexample to consistent\n")[2].splitlines()[0]
    assert first == "  flaw commits_early: The coordinator commits before every participant has prepared."


def test_a_command_names_a_file_of_the_library_that_is_installed_in_the_working_folder(monkeypatch):
    file = library()["paxos"]
    monkeypatch.chdir(file.parents[2])
    monkeypatch.setattr(untried, "is_installed", lambda: True)
    assert untried.write_command("diagram", str(file), []) == "pyspec diagram paxos"


def test_the_printed_command_draws_it_without_a_search(pyspec_command, monkeypatch):
    out = pyspec_command("check spec.pspec --engine python -c Voter=3", VOTES).out
    monkeypatch.delattr(maker, "find_run")
    _, *words = shlex.split(out.partition("to draw it: ")[2].splitlines()[0])
    drawn = pyspec_command(" ".join([*words, "--format", "mermaid", "-o", "-"]))
    assert drawn.code == 0
    assert "unanimous is false" in drawn.out


def test_an_initial_state_with_nothing_to_show_is_no_idle_step(pyspec_command):
    text = "protocol p\nnetwork set\nmessage Hi\naction greet: send Hi\ninvariant silent: Hi not in network\n"
    out = pyspec_command("check spec.pspec --engine python", text).out
    assert "  0  initial state\n  1  greet\n" in out
