"""A search forges by steps only what it needs, and says what makes it do so."""

from dataclasses import replace
from pathlib import Path

import pytest

from pyspec import run
from pyspec.check.sizing import coverage
from pyspec.lang import load_text

ACKS = """protocol acks
const ROUNDS: int = 2
message Ack(round: 1..ROUNDS) from Peer
byzantine role Peer:
    round: 0..ROUNDS = 0
    fair action advance:
        when round < ROUNDS and (round == 0 or exists p in others: Ack(round, from = p) in network)
        round += 1
        send Ack(round)
def acked(p: Peer): Ack(1, from = p) in network
invariant bounded: all p in Peer: p.round <= ROUNDS
model ci: Peer = 2, byzantine = 1
"""
UNSENT = "invariant all_acked: all p in Peer: p.round == 0 or all q in Peer: acked(q)\n"
READ = "`Ack(1, from = p) in network` (line 10)"
#: Declarations that `bounded` does not need, and what the note says of each.
CAUSES = [
    (UNSENT, f"in invariant all_acked (line 13), {READ} may be satisfied"),
    ("invariant second: network.Ack != {} implies exists p in Peer: acked(p)\n", READ),
    ("reachable calm: network.Ack == {}\n", "`network.Ack` (line 13) may need that none is forged"),
    ("reachable odd: exists p in Peer: acked(p) or 1 // (p.round - 9) == 0\n", "`1 // (p.round - 9"),
    ("model few from ci:\n    limit all p in Peer: not acked(p)\n", f"in the limit at line 14, {READ}"),
    ("scenario lie:\n    forge_Ack\n", "in a scenario"),
    ("assume busy: always enabled(advance)\nliveness ends: eventually false\n", "`enabled(advance)` (line 13)"),
    ("terminal quiet: network.Ack == {}\n", "in terminal quiet"),
]
PROOFS = """protocol proofs
signed message Share(slot: 0..19) from Peer
message Proof(slot: 0..19, shares: set[Share]) from Peer
const PARTNER: map[0..19, 0..19] = {slot: 19 - slot for slot in 0..19}
byzantine role Peer:
    log: seq[0..19, 1] = [3]
    done: bool = false
    on Proof(slot, shares):
        GUARDS
        done = shares != {}
reachable convinced: exists p in Peer: p.done
model ci: Peer = 2, byzantine = 1
"""


def check(folder: Path, text: str, **options):
    path = folder / "spec.pspec"
    path.write_text(text)
    return run.check(path, engine="python", **options)


@pytest.mark.parametrize(("declaration", "note"), CAUSES)
def test_a_cause_is_named_and_costs_other_properties_nothing(tmp_path: Path, declaration: str, note: str) -> None:
    assert note in " ".join(check(tmp_path, ACKS + declaration).reports[0]["notes"])
    named = check(tmp_path, ACKS + declaration, only=["bounded"])
    assert (named.reports[0]["distinct"], "is a step" in named.text) == (3, False)


@pytest.mark.parametrize(
    ("declarations", "name"),
    [
        (UNSENT, "all_acked"),
        (UNSENT + "lemma helped: all p in byzantine(Peer): acked(p)\n", "helped"),
    ],
)
def test_naming_a_property_hides_no_violation(tmp_path: Path, declarations: str, name: str) -> None:
    assert check(tmp_path, ACKS + declarations + CAUSES[2][0], only=[name]).exit_code == 1


def test_the_limit_of_the_searched_model_counts(tmp_path: Path) -> None:
    text = ACKS + CAUSES[4][0] + UNSENT + "model heir from few: ROUNDS = 1\n"
    assert "in the limit" in check(tmp_path, text, model="heir", only=["bounded"]).text


def test_a_changed_specification_is_not_read_from_the_text_again() -> None:
    spec = load_text(ACKS + UNSENT)
    assert spec.reforge is not None and replace(spec, actions=()).reforge is None


@pytest.mark.parametrize(("budget", "advice"), [(1, []), (coverage.PYTHON_STATES, ["-c Peer=4"])])
def test_an_unfinished_search_warns_and_its_advice_keeps_the_attack(
    tmp_path: Path, monkeypatch, budget, advice
) -> None:
    monkeypatch.setattr(coverage, "PYTHON_STATES", budget)
    text = ACKS.replace("Peer = 2", "Peer = 5") + "reachable far: exists p in Peer: p.round == 2\n" + CAUSES[4][0]
    report = check(tmp_path, text, max_states=12).reports[0]
    assert [warning["line"] for warning in report["warnings"] if warning["code"] == "W0711"] == [10]
    shrinking = [hint["line"] for hint in report["growth"]["suggestions"] if hint["kind"] in ("constants", "limit")]
    assert shrinking == advice


@pytest.mark.parametrize(
    ("guards", "obstacle"),
    [
        ("when all s in shares: s.slot == PARTNER[slot]", None),
        ("when all s in shares: PARTNER[s.slot] == slot", None),
        ("when slot > 0; when all s in shares: s.slot == PARTNER[slot - 1]", None),
        ("when all s in shares: s.slot < len(log) and log[s.slot] == slot", None),
        ("when all s in shares: s.slot == log[0]", "`log[0]` (line 9) may fail"),
        ("when len(shares) < log[0]; when all s in shares: s.slot == slot", "`log[0]` (line 9) may fail"),
        ("log = []; when all s in shares: s.slot == slot", "`log = []` (line 9) comes before"),
        ("when all s in shares: s.slot == len(shares)", "reads more than one vote"),
    ],
)
def test_a_guard_filters_votes_or_the_error_says_why_not(tmp_path: Path, guards: str, obstacle: str | None) -> None:
    result = check(tmp_path, PROOFS.replace("GUARDS", guards.replace("; ", "\n        ")))
    if obstacle is None:
        assert result.ok, result.text
    else:
        assert obstacle in result.reports[0]["errors"][0]["hint"]


def test_a_handler_without_a_guard_on_each_vote_is_named(tmp_path: Path) -> None:
    text = PROOFS.replace("19", "3").replace("GUARDS", "when done or all s in shares: s.slot == slot")
    assert "`Proof` (line 8) is read without a guard on each vote" in check(tmp_path, text).text
