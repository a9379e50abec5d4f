"""A proof begins with the ordinary check of its small model, and that verdict counts."""

from dataclasses import replace
from pathlib import Path

import pytest

from pyspec import run
from pyspec.run.verbs.prove import checking

pytestmark = pytest.mark.solver

LOCK = """protocol lock
sort Client
var holder: Client? = none
var served: set[Client] = {}
fair action acquire(c: Client):
    when holder == none
    holder = c
    served += {c}
invariant holder_served: holder != none implies holder! in served
"""
MODEL = "model ci: Client = 2\n"
TRUE_GOAL = "reachable taken: holder != none\n"
#: Each fails `check`, and no proof covers it.
FAILURES = {
    "liveness": "liveness all_served: eventually served == Client\n" + MODEL,
    "deadlock": "deadlock free\n" + MODEL,
    "goal": "reachable both: served == Client\n" + MODEL,
    "scenario": "scenario twice:\n    acquire\n    acquire\n" + MODEL,
    "count": "model ci: Client = 2, expect 99 states\n",
}


def write(folder: Path, text: str) -> Path:
    (folder / "lock.pspec").write_text(LOCK + text)
    return folder / "lock.pspec"


@pytest.mark.parametrize("text", FAILURES.values(), ids=FAILURES)
def test_what_fails_the_check_fails_the_proof(tmp_path: Path, text: str) -> None:
    path = write(tmp_path, text)
    done = run.prove(path, threads=1)
    assert done.exit_code == 1
    assert "PROVED" not in done.text
    assert run.prove(path, threads=1, search=False).exit_code == 0


def test_the_check_shares_its_record_with_the_command(tmp_path: Path) -> None:
    path = write(tmp_path, TRUE_GOAL + MODEL)
    assert run.prove(path, threads=1).text.rstrip().endswith("; only searched in model ci: taken")
    assert run.check(path).to_json()["cached"]


@pytest.mark.parametrize(("text", "code"), [("", 0), ("liveness used: eventually holder != none\n", 3)])
def test_a_model_that_is_too_large_matters_only_to_what_the_proof_does_not_cover(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, text: str, code: int
) -> None:
    usual = checking._make_request
    monkeypatch.setattr(checking, "_make_request", lambda *given: replace(usual(*given), max_states=1, engine="python"))
    done = run.prove(write(tmp_path, text + MODEL), threads=1, cache=False)
    assert done.exit_code == code
    assert "the rest of model ci" in [omission.claim for omission in done.skipped]


def test_a_claim_that_only_a_search_decides_needs_a_model(tmp_path: Path) -> None:
    assert run.prove(write(tmp_path, TRUE_GOAL), threads=1).exit_code == 3


def test_a_doubt_of_the_check_is_one_of_the_proof(tmp_path: Path) -> None:
    (tmp_path / "Field.cfg").write_text("INIT Init NEXT Next INVARIANT Funded")
    (path := tmp_path / "Field.tla").write_text(
        "---- MODULE Field ----\nEXTENDS Naturals\nVARIABLES x, y\nInit == x = 1 /\\ y = 0\n"
        "Next == y' = 1 - y /\\ UNCHANGED x\nFunded == x > 0\n====\n"
    )
    assert run.prove(path, threads=1).exit_code == 3


def test_what_holds_only_because_a_flaw_is_off_is_not_called_proved(tmp_path: Path) -> None:
    belief = "invariant idle: claims_idle implies holder == none\nflaw claims_idle violates idle\n"
    belief += "guarantee step grows: served <= served'\n"
    done = run.prove(write(tmp_path, belief + MODEL), threads=1)
    assert "idle" not in [claim.claim for claim in done.checked]
    assert "only the properties listed as checked" in done.text


@pytest.mark.parametrize(("other", "code"), [("", 3), ("model pair: Client = 2\n", 0)])
def test_a_vacuous_claim_needs_a_model_that_tests_it(tmp_path: Path, other: str, code: int) -> None:
    claim = "invariant known: all a, b in Client: a != b and holder == a implies a in served\n"
    assert run.prove(write(tmp_path, f"{claim}model ci: Client = 1\n{other}"), threads=1).exit_code == code


@pytest.mark.parametrize(
    ("claim", "settings"),
    [
        ("Client == served leads to holder == none", "Client = 2"),
        ("eventually holder != none", "Client = 2, limit holder == none"),
    ],
    ids=["vacuous", "cut short"],
)
def test_a_doubt_in_the_model_for_liveness_is_no_pass(tmp_path: Path, claim: str, settings: str) -> None:
    models = f"model ci: Client = 2, skip goal\nmodel live: {settings}\n"
    assert run.prove(write(tmp_path, f"liveness goal: {claim}\n{models}"), threads=1).exit_code == 3


ARGUED = """protocol argued
var x: 0..9 = 0
action grow: x = min(x + 1, 2)
lemma low: x <= 2
model ci
"""
NEVER_FAR = "invariant never_far from low: x > 5 implies x == 0\n"


@pytest.mark.parametrize(
    ("claims", "code"),
    [
        (NEVER_FAR + "guarantee invariant small from low, never_far: x < 5\n", 0),
        (NEVER_FAR + "guarantee invariant small from low: x < 5\n", 3),
        ("guarantee " + NEVER_FAR + "invariant small from low, never_far: x < 5\n", 3),
    ],
)
def test_a_step_of_an_argument_may_be_vacuous_as_a_lemma_may(tmp_path: Path, claims: str, code: int) -> None:
    (tmp_path / "argued.pspec").write_text(ARGUED + claims)
    assert run.prove(tmp_path / "argued.pspec", threads=1).exit_code == code


def test_so_may_a_step_in_a_proof_file(tmp_path: Path) -> None:
    (tmp_path / "argued.pspec").write_text(ARGUED + "invariant small: x < 5\n")
    text = "protocol proof\nimport argued\nlemma argued.low\n" + NEVER_FAR + "invariant argued.small from never_far\n"
    (tmp_path / "proof.pspec").write_text(text)
    assert run.prove(tmp_path / "proof.pspec", threads=1).ok
