"""A long search gives turns to one that skips covered states. Here the first turn comes at once, and has no end."""

import math
from pathlib import Path

import pytest

from pyspec import run
from pyspec.check import plan
from pyspec.check.covering.reduction import Covering
from pyspec.check.driver import EngineChoice
from pyspec.check.larger import hunt
from pyspec.check.options import SearchOptions
from pyspec.check.plan import covering
from pyspec.check.plan import covering_attempts as attempts
from pyspec.lang import load_spec, load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.search import engine
from pyspec.run.search import further
from tests.native.thread_ranks import run_on_ranks

#: Any subset of 40 messages may have been sent, so the full search never ends. Nor does it get beyond a few steps.
CHATTER = """protocol chatter
message Note(n: 1..40)
var heard, last: 0..40 = 0
action speak(n in 1..40):
    send Note(n)
action hear:
    when heard < 40 and Note(heard + 1) in network
    heard += 1
    last = heard
"""
SAFE = CHATTER + "invariant in_order: heard > 0 implies last == heard\nreachable hears_all: heard == 40\n"
#: With 2 ** 12 sets of old messages for each term. No set grows, since `beat` asks for a message to be absent.
BEATS = """protocol beats
message Beat(term: 0..9, n: 1..12) from Node to Node
role Node:
    term: 0..9 = 0
    seen: 0..9 = 0
    action beat(n in 1..12):
        when Beat(term, n, from = self, to = self) not in network
        send Beat(term, n) to self
    action advance:
        when term < 9
        term += 1
    on Beat(t, _):
        when t == term
        seen = t
invariant bounded: all n in Node: n.seen <= n.term
model ci: Node = 1
"""


@pytest.fixture(autouse=True)
def at_once(monkeypatch):
    monkeypatch.setattr(covering, "FIRST_TURN", 0)
    monkeypatch.setattr(covering, "SHORT_SEARCH", 0)
    monkeypatch.setattr(covering, "SHORT_TURN", math.inf)
    monkeypatch.setattr(covering, "LONG_TURN", math.inf)


def check(folder: Path, text: str, **options):
    path = folder / "protocol.pspec"
    path.write_text(text)
    return run.check(path, **{"engine": "native", "threads": 1, "max_seconds": 120, **options})


def list_verdicts(report):
    return {prop["name"]: prop["verdict"] for prop in report["properties"]}


@pytest.mark.compiler
@pytest.mark.parametrize("threads", [1, 3])
def test_the_fullest_states_decide_a_model_that_no_full_search_finishes(tmp_path, threads):
    result = check(tmp_path, SAFE, threads=threads)
    report = result.to_json()
    assert result.exit_code == 0
    assert report["distinct"] == 41
    assert report["reduction"]["covered"] == ["network.Note"]
    assert "in all 41 states of the model after its reduction" in result.text


@pytest.mark.compiler
def test_a_counterexample_has_only_the_sends_that_it_needs(tmp_path):
    result = check(tmp_path, CHATTER + "invariant few: heard < 9\n")
    assert result.exit_code == 1
    assert result.to_json()["properties"][0]["trace"]["length"] == 2 * 9
    assert "a reduced search found the counterexample" in result.text


@pytest.mark.compiler
def test_a_set_that_may_hide_an_error_is_left_to_the_full_search():
    """Note(10) decides the quantifier in the fullest state, so only an emptier one divides by zero."""
    look = "action look:\n    when heard == 9 and exists m in network.Note: 1 // (40 - m.n) >= 0 and m.n >= 10\n"
    searches = attempts.CoveringAttempts(instantiate(load_text(SAFE + look)), ("in_order",))
    assert searches.decide(EngineChoice(engine.check).search, SearchOptions(threads=1)) is None
    assert "more elements may hide an evaluation error" in searches.explain_failure()[0]


@pytest.mark.compiler
@pytest.mark.parametrize("failing", ["    assert heard < 9", "invariant divides: 90 // (9 - heard) > 0"])
def test_an_evaluation_error_is_reported_with_a_short_run(tmp_path, failing):
    report = check(tmp_path, f"{CHATTER}{failing}\n").to_json()
    assert report["verdict"] == "violated"
    assert report["error_trace"]["length"] == 2 * 9


@pytest.mark.compiler
def test_a_vacuous_invariant_is_still_in_doubt(tmp_path):
    text = SAFE.replace("when heard < 40", "when heard < 30") + "invariant late: heard > 35 implies last == 36\n"
    report = check(tmp_path, text).to_json()
    assert list_verdicts(report) == {"in_order": "holds", "hears_all": "violated", "late": "unknown"}


@pytest.mark.compiler
def test_guessed_rules_finish_a_model_in_which_no_set_grows(tmp_path):
    result = check(tmp_path, BEATS)
    assert result.exit_code == 0
    assert result.to_json()["reduction"] == {"covered": [], "guessed": ["forget m in network.Beat: m.to.term > m.term"]}


@pytest.mark.compiler
@pytest.mark.parametrize("since", [0, 30], ids=["refuted by the full search", "refuted by the reduced search"])
def test_a_wrong_rule_keeps_its_warning(tmp_path, since):
    pings = f"""message Ping(n: 0..40)
var is_pinged: bool = false
action ping:
    send Ping(heard)
on Ping(n):
    when n >= {since}
    is_pinged = true
model ci:
    forget m in network.Ping: heard > m.n
"""
    report = check(tmp_path, SAFE + pings).to_json()
    assert "reduction" in report
    assert "W0803" in [warning["code"] for warning in report["warnings"]]


@pytest.mark.compiler
def test_the_result_names_the_line_that_keeps_a_set_exact(tmp_path):
    text = SAFE + "var told: set[1..2] = {}\naction tell(n in 1..2):\n    when n not in told\n    told += {n}\n"
    note = "all values of told are kept apart, because of line 14: more elements may disable a step"
    assert note in check(tmp_path, text).to_json()["notes"]


@pytest.mark.compiler
def test_deadlock_needs_all_states_but_the_invariants_are_decided(tmp_path):
    result = check(tmp_path, SAFE + "deadlock free\n", max_states=2_000_000)
    assert result.exit_code == 3
    assert list_verdicts(result.to_json()) == {"in_order": "holds", "hears_all": "holds", "deadlock_free": "incomplete"}


@pytest.mark.compiler
def test_the_full_search_goes_on_after_a_turn_that_decides_nothing(tmp_path, monkeypatch):
    text = SAFE.replace("40", "19")
    monkeypatch.setattr(attempts.CoveringAttempts, "_confirm", lambda *_: None)
    report = check(tmp_path, text, cache=False).to_json()
    assert report["verdict"] == "holds"
    assert report["distinct"] == 2**20 - 1


@pytest.mark.compiler
@pytest.mark.parametrize("pinned", ["hunt", "snapshot", "expect"])
def test_whoever_compares_counts_gets_those_of_the_full_search(tmp_path, pinned):
    text = SAFE.replace("40", "19") + f"model ci: expect {2**20 - 1} states\n" * (pinned == "expect")
    options = {"hunt": {"hunt": False}, "snapshot": {"snapshot": tmp_path / "counts", "update_snapshot": True}}
    check(tmp_path, text)  # fills the cache
    assert check(tmp_path, text, **options.get(pinned, {})).to_json()["distinct"] == 2**20 - 1


@pytest.mark.compiler
def test_a_recheck_compares_the_values_of_the_other_variables(tmp_path, monkeypatch):
    monkeypatch.setattr(attempts, "PLAIN_STATES", 500)
    monkeypatch.setattr("pyspec.check.plan.recheck.PLAIN_STATES", 500)
    result = check(tmp_path, SAFE, recheck=True, max_seconds=None)
    assert "the states apart from covered sets" in [claim.claim for claim in result.checked]


@pytest.mark.compiler
@pytest.mark.parametrize("text", [SAFE, BEATS], ids=["covered", "forgotten"])
def test_ranks_share_the_reduced_search(tmp_path, text):
    path = tmp_path / "protocol.pspec"
    path.write_text(text)
    instance = instantiate(load_spec(path))
    saved = tmp_path / "saved"

    def decide(rank):
        options = SearchOptions(ranks=rank, hunt=True, draft=True, checkpoint=str(saved), max_states=5_000_000)
        return plan.decide(instance, options, EngineChoice(engine.check)).result

    first, second = run_on_ranks(2, decide)
    assert first.verdict == second.verdict == "holds"
    assert first.reduction is not None
    assert not list(saved.iterdir())


@pytest.mark.compiler
def test_a_saved_search_is_removed_once_the_reduced_one_has_the_verdict(tmp_path):
    saved = tmp_path / "saved"
    result = check(tmp_path, SAFE, checkpoint=saved)
    assert result.exit_code == 0
    assert not list(saved.iterdir())


@pytest.mark.compiler
def test_a_saved_search_resumes_after_a_turn_that_decides_nothing(tmp_path, monkeypatch, unoptimized):
    text = SAFE.replace("40", "18")
    saved = tmp_path / "saved"
    monkeypatch.setattr(attempts.CoveringAttempts, "_confirm", lambda *_: None)
    assert check(tmp_path, text, checkpoint=saved, max_states=300_000).exit_code == 3
    assert check(tmp_path, text, resume=saved).to_json()["distinct"] == 2**19 - 1


@pytest.mark.compiler
@pytest.mark.parametrize(("rates", "exit_code"), [("", 0), (" at 1..2", 3)], ids=["exact", "drifting"])
def test_a_timed_model_is_reduced_if_ticks_decide_it(tmp_path, rates, exit_code):
    timed = f"""clocks tick{rates}
role Node:
    timer alarm: 3 = 3
    has_rung: bool = false
    on timeout alarm: has_rung = true
reachable rings: exists n in Node: n.has_rung
model ci: Node = 1
"""
    result = check(tmp_path, SAFE + timed, model="ci", max_states=1_000_000)
    assert result.exit_code == exit_code
    assert ("reduction" in result.to_json()) == (exit_code == 0)


#: By default it has a few states.
GROWING = SAFE.replace("40", "NOTES").replace("chatter", "chatter\nconst NOTES: int = 2")


@pytest.mark.compiler
@pytest.mark.parametrize(("may_reduce", "evidence"), [(True, "exhaustive"), (False, "sampled")])
def test_a_further_model_is_reduced_before_it_is_left_to_a_sample(tmp_path, monkeypatch, may_reduce, evidence):
    monkeypatch.setattr(further, "WORK", 1.0)
    result = check(tmp_path, GROWING + "model ci\nmodel large: NOTES = 40\n", hunt=may_reduce, engine="auto")
    (row,) = result.to_json()["further"]
    assert row["evidence"] == evidence
    assert ("holds in all 41 states after its reduction" in result.text) == may_reduce


@pytest.mark.compiler
def test_a_hunt_decides_a_larger_model_without_its_covered_states(tmp_path, monkeypatch, unoptimized):
    monkeypatch.setattr(hunt, "USUAL_WORK", 60_000_000)
    text = SAFE.replace("1..40", "1..40 * SIZE - 38").replace("chatter", "chatter\nbound SIZE: int = 1")
    text = text.replace("reachable hears_all: heard == 40", "").replace("heard < 40", "heard < 2")
    larger = check(tmp_path, text, larger=True, max_seconds=None).to_json()["larger"]
    decided = [model["sizes"] for model in larger["sampled"] if model["evidence"] == "exhaustive"]
    assert {"SIZE": 2} in decided


@pytest.mark.parametrize(
    ("guard", "grows"),
    [
        ("majority({m.from for m in network.Vote})", True),
        ("{m.from for m in network.Vote} in Quorum", True),
        ("{m.from for m in network.Vote} == Node", True),
        ("network.Vote != {}", True),
        ("exists q in Quorum: all n in q: Vote(round + 1, from = n) in network", True),
        ("network.Vote == {}", False),
        ("len(network.Vote) == 2", False),
        ("max({0} | {m.round for m in network.Vote}) == 1", False),
    ],
)
def test_which_guards_let_a_set_grow(guard, grows):
    text = f"""protocol voting
quorum Quorum of Node: majority
message Vote(round: 0..2) from Node
var round: 0..2 = 0
role Node:
    action vote:
        send Vote(round)
action decide:
    when round < 2 and ({guard})
    round += 1
model ci: Node = 3
"""
    assert bool(Covering(())(instantiate(load_text(text))).covered) == grows
