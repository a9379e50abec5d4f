"""Logs that show only the states of nodes."""

import json

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.conform import make_mapping
from pyspec.judge.record import Objection
from tests.codecheck.conftest import LATCH
from tests.inference.programs import Program

pytestmark = pytest.mark.library

MAPPING = """
[log]
node = "node"
restart = "started"
[model]
Server = 3
PIECES = true
[state]
term = "term"
mode = "mode"
voted_for = "vote"
"len(log)" = "last"
commit = "commit"
"""
OPTIONAL_STEPS = """
[log]
node = "node"
[model]
Server = ["n1", "n2", "n3"]
PIECES = true
[after]
"self.term" = "term"
"self.mode" = "mode"
"len(self.log)" = "last"
"self.commit" = "commit"
[silent]
actions = ["send_piece", "on_Reply", "on_Append", "on_RequestVote"]
most = 1
[[event]]
name = "step"
steps = ["timeout?", "on_RequestVote?", "on_Vote?", "on_Append?", "advance_commit?", "client_request*"]
"""


def line(node, term, mode, vote, last=0, commit=0, event="step"):
    return {"event": event, "node": node, "term": term, "mode": mode, "vote": vote, "last": last, "commit": commit}


ELECTED = [line("n1", 1, "candidate", "n1"), line("n2", 1, "follower", "n1"), line("n1", 1, "leader", "n1", 1)]


def validate(tmp_path, lines, mapping=MAPPING):
    log = tmp_path / "log.jsonl"
    log.write_text("".join(json.dumps(one) + "\n" for one in lines))
    return make_mapping("raft", mapping).validate([log])


def test_a_long_log_is_judged_only_on_request(tmp_path, monkeypatch):
    def object_to_all(*_):
        raise Objection("planted")

    assert validate(tmp_path, ELECTED).rechecked
    monkeypatch.setattr("pyspec.conform.verdict.states.MOST_JUDGED", 2)
    monkeypatch.setattr("pyspec.inference.verdict.judge_run", object_to_all)
    result = validate(tmp_path, ELECTED)
    assert result.accepted and not result.rechecked
    assert any("--recheck" in skipped.reason for skipped in result.scope.skipped)
    assert make_mapping("raft", MAPPING).validate(result.files, recheck=True).verdict == "unknown"


def test_the_changes_of_a_random_run_are_accepted(tmp_path):
    program = Program("raft", {"Server": ["n1", "n2", "n3"]}, {"PIECES": True}, {"TERMS": 2, "LENGTH": 4})
    steps = program.steps(1, 120, {"timeout": 0.05})
    views = [(node, program.view(after, node), action.restarts) for node, action, _, _, after in steps if node]
    lines = [
        line(node, v["term"], v["mode"], v["voted_for"], len(v["log"]), v["commit"], "started" if restarted else "step")
        for node, v, restarted in views
    ]
    assert max(one["last"] for one in lines) > 0
    result = validate(tmp_path, lines)
    assert (result.verdict, result.events) == ("accepted", len(lines))


def test_a_second_vote_is_rejected_at_its_line_with_its_flaw(tmp_path):
    result = validate(tmp_path, [line("n3", 1, "candidate", "n3"), *ELECTED, line("n2", 1, "follower", "n3")])
    assert (result.verdict, result.events, result.rejection.line) == ("rejected", 4, 5)
    assert "voted_for: was n1, the code made it n3" in result.text()
    assert "the flaw votes_twice would explain it" in result.text()


def test_only_a_restart_may_lose_the_mode(tmp_path):
    before = [line("n3", 0, "follower", None), line("n1", 0, "follower", None), line("n2", 1, "candidate", "n2")]
    assert validate(tmp_path, [*before, line("n2", 1, "follower", "n2", event="started")]).accepted
    assert validate(tmp_path, [*before, line("n2", 1, "follower", "n2")]).verdict == "rejected"


def test_numbers_may_be_text(tmp_path):
    assert validate(tmp_path, [{name: str(value) for name, value in one.items()} for one in ELECTED]).accepted


def test_a_mapping_of_optional_steps_falls_back_to_inference(tmp_path):
    follows = [line("n2", 1, "follower", "n1", 4), line("n1", 1, "leader", "n1", 4, 4)]
    result = validate(tmp_path, [*ELECTED, line("n1", 1, "leader", "n1", 4), *follows], OPTIONAL_STEPS)
    assert result.accepted
    assert "inferred" in result.notes[-1]


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ('term = "term"', 'trem = "term"', "`trem` is not a field of Server"),
        ('term = "term"', 'term = "trem"', "no event has the field trem"),
        ('term = "term"', 'term = "mode"', "'candidate' is not an integer"),
        ('"last"', '"mode"', "'candidate' is not a length"),
        ('node = "node"', "", "[state] needs [log] node"),
        ('node = "node"', 'node = "nod"', "this line has no field `nod`"),
        ('node = "node"', 'node = "node"\norder = "clock"', "[state] needs the order"),
        ("[state]", "[silent]\nmost = 1\n[state]", "cannot have [silent]"),
        ("Server = 3", 'Server = ["n1"]', "n2 is not among the nodes"),
    ],
)
def test_a_wrong_mapping_is_an_error(tmp_path, old, new, message):
    with pytest.raises(SpecError) as caught:
        validate(tmp_path, ELECTED, MAPPING.replace(old, new))
    assert message in str(caught.value)


def test_a_log_without_any_of_the_fields_is_not_accepted(tmp_path):
    with pytest.raises(SpecError, match="nothing was validated"):
        validate(tmp_path, [{"node": "n1"}], '[log]\nnode = "node"\n[state]\nterm = "term?"')


@pytest.mark.parametrize(("claim", "accepted"), [("not n.done", True), ("n.done", False)])
def test_initially_is_evaluated_in_the_first_state_only(tmp_path, claim, accepted):
    spec, log = tmp_path / "p.pspec", tmp_path / "log.jsonl"
    later = "liveness stays: all n in Node: (n.done leads to always n.done)\n"
    spec.write_text(LATCH.read_text() + f"initially fresh: all n in Node: {claim}\n" + later)
    log.write_text('{"node": "n1", "done": true}\n')
    result = make_mapping(spec, '[log]\nnode = "node"\n[state]\ndone = "done"\n').validate([log])
    assert result.accepted == accepted
    assert ("not evaluated: stays" if accepted else "the initial condition fresh is false") in str(result)


def test_the_result_lists_the_properties_that_were_not_evaluated(tmp_path):
    spec, log = tmp_path / "p.pspec", tmp_path / "log.jsonl"
    spec.write_text(LATCH.read_text() + "liveness all_done: eventually all n in Node: n.done\n")
    log.write_text('{"node": "n1", "done": true}\n')
    result = make_mapping(spec, '[log]\nnode = "node"\n[state]\ndone = "done"\n').validate([log])
    assert result.accepted and [note.partition(" (")[0] for note in result.notes[1:]] == ["not evaluated: all_done"]
