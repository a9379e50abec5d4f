"""`prove --suggest` prints no false lemma, searches only what a proof covers, and refuses early."""

from __future__ import annotations

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.prove import suggest
from pyspec.run.verbs.prove import suggesting
from pyspec.run.verbs.prove.request import Asked

pytestmark = pytest.mark.solver

STAIRS = """protocol stairs
const TOP: int = 4
var height: 0..TOP = 0
var moved: bool = false
action climb:
    when height + 2 <= TOP
    height += 2
    moved = true
invariant skips_five: height != 5
model low: TOP = 6
model high: TOP = 40
"""
GUESSES = """lemma stays_low: height < 30
lemma skips_three: height != 3
lemma has_moved: height > 0 implies moved
"""
SIGNERS = """protocol signers
sort Block
quorum Enough of Signer: byzantine
message Signature(block: Block) from Signer
byzantine role Signer:
    stable signed_for: set[Block] = {}
    action sign(b: Block):
        when signed_for == {}
        signed_for += {b}
        send Signature(b)
def final(b: Block): exists q in Enough: all s in q: Signature(b, from = s) in network
invariant no_fork: all a, b in Block: final(a) and final(b) implies a == b
model ci: Signer = 4, Block = 2, byzantine = 1
"""
FOLDED = "(fold n = 0, x in Item: 2 * n + 1)"


@pytest.fixture
def report_on(tmp_path):
    def run(text):
        path = tmp_path / "spec.pspec"
        path.write_text(text)
        return suggesting.suggest_file(str(path), Asked(threads=1, no_cache=True), 100, lambda line: None)

    return run


@pytest.mark.parametrize(("states", "printed"), [(1000, ["skips_three", "has_moved"]), (5, ["has_moved"])])
def test_a_printed_lemma_is_proved_or_holds_in_every_model(states, printed, report_on, monkeypatch):
    guesses = load_text(STAIRS + GUESSES).properties[-3:]
    monkeypatch.setattr(suggest, "suggest", lambda *_: suggest.Suggestions("partial", guesses, None, (), 1, 0.0))
    monkeypatch.setattr(suggesting, "EXPLORE_STATES", states)
    report = report_on(STAIRS)
    assert [lemma["name"] for lemma in report["lemmas"]] == printed
    assert [step["property"] for step in report["left"]] in (["skips_three"], ["skips_five"])


@pytest.mark.slow
def test_sizes_with_too_many_byzantine_nodes_are_not_searched(report_on):
    assert report_on(SIGNERS)["status"] == "inductive"


def test_no_search_starts_without_an_encoding(report_on, monkeypatch):
    monkeypatch.delattr(suggest, "_in_turn")
    head = "protocol folded\nordered sort Item\nvar total: int = 0\nmodel ci: Item = 2\n"
    with pytest.raises(SpecError, match="E0881"):
        report_on(f"{head}action add: total = {FOLDED}\ninvariant positive: total >= 0\n")
    report = report_on(f"{head}action add: total = 1\ninvariant small: total <= {FOLDED}\n")
    assert (report["status"], report["exit_code"]) == ("nothing", 3)
    assert "small has no encoding" in report["reason"]


def test_an_invariant_without_an_encoding_does_not_stop_the_proof_of_another(report_on):
    report = report_on(f"""protocol mixed
ordered sort Item
var armed, fired, hit: bool = false
action arm: armed = true
action fire: fired = armed
action land: hit = fired
invariant was_armed: hit implies armed
invariant odd: hit implies {FOLDED} > 0
model ci: Item = 2
""")
    assert (report["status"], report["exit_code"]) == ("partial", 3)
    assert "was_armed" in report["proved"]
    assert "odd has no encoding" in report["reason"]
