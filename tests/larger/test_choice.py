"""Which models a hunt chooses, when it begins, and what it says about them."""

import json
import shlex

import pytest

from pyspec.base.source import Source
from pyspec.check.larger.ladder import plan_ladder
from pyspec.check.larger.starts import list_starts
from pyspec.cli import main
from pyspec.lang import load
from pyspec.run.search import larger
from tests.larger.examples import COUNTS, FORGETS, HALVES, WIDE

pytestmark = pytest.mark.compiler

ROUNDS = """protocol rounds
sort Value
bound ROUNDS: int = 1
var round: 0..ROUNDS = 0
role Node:
    vote: Value? = none
    action cast(v: Value):
        when round < ROUNDS
        round += 1
        vote = v
invariant fine: {claim}
model ci: Node = 2, Value = 2
"""
#: It has no last state, and its bug needs a higher bound.
ENDLESS = COUNTS + "var ticks: int = 0\naction advance: ticks += 1\n"
ASSERTS = COUNTS.replace("n < 3", "n <= N").replace("n += 1", "n += 1\n    assert n < 3")
OWN_RESTART = """protocol own_restart
role Voter:
    stable restarts: 0..1 = 0
    stable votes: 0..2 = 0
    may_vote: bool = true
    action vote:
        when may_vote
        may_vote = false
        votes += 1
    restart action reboot:
        when restarts == 0
        restarts = 1
        may_vote = false
invariant once: all v in Voter: v.votes <= 1
model ci: Voter = 2
"""


@pytest.fixture
def short_first_search(monkeypatch):
    monkeypatch.setattr(larger, "FIRST_STATES", 50)


def test_one_setting_changes_before_several_do():
    starts = list_starts(load(Source("p.pspec", ROUNDS.format(claim="true"))), None, {})
    rungs = [model.describe() for model in plan_ladder(starts)]
    assert rungs[:6] == ["ROUNDS = 2", "Value = 3", "Node = 3", "ROUNDS = 3", "Node = 4", "Value = 1, ROUNDS = 3"]


def test_a_search_without_an_end_does_not_keep_it_from_hunting(check, short_first_search):
    result = check(ENDLESS + "model ci: expect 1000 states\n")
    assert result.exit_code == 1
    assert result.text.splitlines()[-1].startswith("violated: small, ")
    assert "budget" not in result.text
    assert "NOT MET" not in result.text


def test_the_unfinished_model_is_hunted_too(check, short_first_search):
    result = check(WIDE + "bound UNUSED: int = 1\nvar k: 0..UNUSED = 0\naction top: k = UNUSED\n")
    assert result.exit_code == 1
    assert "Found by a hunt in model" in result.text


def test_the_first_search_goes_on_after_a_clean_hunt(check, short_first_search):
    text = COUNTS.replace("= 2", "= 99").replace("n < 3", "n <= N") + "model ci: expect 100 states\n"
    result = check(text)
    assert result.exit_code == 0, result.text
    assert result.to_json()["distinct"] == 100
    assert result.to_json()["larger"]["sampled"]


def test_a_violation_in_one_model_ends_the_search_of_another(check, short_first_search):
    result = check(ENDLESS + "model ci_endless\nmodel ci_wrong: N = 3\n", model="ci*")
    assert result.exit_code == 1


@pytest.mark.parametrize("values", ["2", "{a, b}"])
def test_a_violation_that_needs_fewer_values_than_the_file_has_is_only_noted(check, values):
    text = ROUNDS.format(claim="len(Value) > 1 or round < 2").replace("Value = 2", f"Value = {values}")
    result = check(text)
    assert result.exit_code == 0
    assert "fine is violated with Value = 1, ROUNDS = 3, but" in result.text


def test_a_constant_that_names_a_value_keeps_it(check):
    text = ROUNDS.format(claim="round <= ROUNDS or LAST in Value") + "const LAST: Value\n"
    result = check(text.replace("Value = 2", "Value = {a, b}, LAST = b"))
    assert result.exit_code == 0, result.text
    assert "more of Value" not in result.text


def test_fewer_nodes_are_tried_with_other_settings(check):
    """The first rung that shows it has three nodes, and no run of that size has a like one with two."""
    result = check(ROUNDS.format(claim="round < (3 if len(Node) == 2 else 1)"))
    assert result.to_json()["larger"]["found"]["needs"] == {"ROUNDS": "ROUNDS = 3"}
    assert "Smaller models may have it too" in result.text
    assert "`keep ROUNDS`" not in result.text


def test_only_a_setting_whose_lower_values_are_ruled_out_is_called_necessary(check):
    result = check(HALVES)
    assert "and only with: Node = 4" in result.text
    assert "add `keep Node` to model ci" in result.text


def test_a_sample_rules_nothing_out(check, nothing_is_small):
    result = check(HALVES)
    assert "Found with Node = 4," in result.text
    assert "keep Node" not in result.text


def test_a_clean_hunt_is_a_few_lines(check):
    result = check(ROUNDS.format(claim="round <= ROUNDS"))
    assert result.text.count("also") == 1
    assert "some combinations of Node = 3..4, ROUNDS = 2..3, Value = 1 or 3..4)" in " ".join(result.text.split())
    assert len(result.to_json()["larger"]["sampled"]) > 5


@pytest.mark.parametrize("other", ["", "sort Key\nvar key: Key? = none\nmodel ci: Key = 1\n"], ids=["alone", "beside"])
def test_a_number_that_stayed_is_named(check, other):
    text = COUNTS.replace("bound", "const") + "const DOUBLE: int = 2 * N\nvar d: 0..DOUBLE = 0\n" + other
    skipped = check(text).to_json()["larger"]["skipped"]
    (line,) = (f"{one['claim']} {one['reason']}" for one in skipped if "a `bound` would grow" in one["reason"])
    assert " N" in line
    assert "DOUBLE" not in line


@pytest.mark.parametrize(
    ("edit", "code"),
    [
        (("", ""), 0),
        (("    restart action reboot:\n        when restarts == 0\n        restarts = 1\n        may_vote = false\n",
          "restart action reboot(v: Voter): v.may_vote = false\n"), 0),
        (("role Voter:\n", "role Voter:\n    restart later\n"), 1),
        (("Voter = 2\n", "Voter = 2\nmodel crashing: Voter = 2, crashes <= 1\n"), 1),
    ],
    ids=["its own", "outside the role", "restart later", "a budget"],
)  # fmt: skip
def test_a_role_with_only_its_own_restart_gets_no_other_crash(check, edit, code):
    assert check(OWN_RESTART.replace(*edit)).exit_code == code


@pytest.mark.parametrize("text", [FORGETS, ASSERTS], ids=["property", "error"])
def test_the_printed_command_draws_the_counterexample(check, text, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    report = check(text, seed=3, save_runs=True).text
    drawing = shlex.split(report.partition("to draw it: pyspec ")[2].splitlines()[0])
    assert json.loads((tmp_path / drawing[-1]).read_text())["larger"]["seed"] == 3
    assert main.guarded(drawing) == 0
    assert list(tmp_path.glob("*.svg"))


def test_a_further_fault_is_tried_alone_and_with_two_more_nodes():
    text = FORGETS.replace("Clerk = 1", "Clerk = 3, crashes <= 1")
    rungs = {model.describe() for model in plan_ladder(list_starts(load(Source("p.pspec", text)), None, {}))}
    assert "crashes <= 2" in rungs
    assert "Clerk = 5, crashes <= 2" in rungs


def test_a_large_model_gets_the_same_hunt_once_its_result_is_cached(check, short_first_search):
    text = COUNTS.replace("= 2", "= 99").replace("n < 3", "n <= N")
    first, second = (check(text, cache=True).to_json()["larger"] for _ in range(2))
    assert first["sampled"] == second["sampled"]
    assert second["cached"]


def test_no_setting_is_offered_to_keep_while_another_is_in_doubt(check):
    text = """protocol sums
bound ROUNDS: int = 1
role Node:
    n: 0..ROUNDS = 0
    action go:
        when n < ROUNDS
        n += 1
invariant room: sum(x.n for x in Node) < 8
model ci: Node = 2
"""
    assert "`keep Node`" not in check(text).text


def test_a_violation_is_reported_with_the_model_that_it_was_found_from(check):
    text = COUNTS + "const K: int = 0\nvar k: 0..K = 0\nmodel ci\nmodel ci_other: N = 0, K = 1\n"
    (failure,) = check(text, model="ci*").failures
    assert failure.suite == "counts.ci"
