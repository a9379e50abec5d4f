"""A refinement evaluates the claims of its abstract protocol under the mapping, and fails at a false one."""

import re
from pathlib import Path

import pytest

from pyspec import run
from pyspec.check.plan import watching
from pyspec.lang.desugar import watched_claims

GATE = """const NEED: int = 2
var knocks: 0..4 = 0
var is_open: bool = false
var asked: int = NEED
action knock:
    when knocks < 4
    knocks += 1
action admit:
    when knocks >= NEED
    is_open = true
"""
SAFE = "is_open implies knocks > 1"
INVARIANT = f"invariant safe: {SAFE}\n"
#: Each holds if NEED is 2, and not if it is 1.
CLAIMS = {
    "invariant": INVARIANT,
    "lemma": f"lemma safe: {SAFE}",
    "always": f"liveness safe: always ({SAFE})",
    "initially": "initially safe: asked > 1",
    "constant": "invariant safe: NEED > 1",
    "step": "step safe: is_open' != is_open implies knocks > 1",
    "taken": "step safe: taken(admit) implies knocks > 1",
    "enabled": "invariant safe: enabled(admit) implies knocks > 1",
    "assertion": f"action audit:\n    assert {SAFE}\n    when knocks > 3",
    "error": "invariant safe: is_open implies 6 // (knocks - 1) > 0",
    "error in a step": "step safe: is_open' implies 6 // (knocks' - 1) > 0",
    "law": "law safe(n: 0..4): n >= NEED implies n > 1",
    "omitted ghost": "    seen = knocks\nghost var seen: 0..4 = 4\ninvariant safe: seen > 1",
    "scenario": "scenario early is impossible:\n    knock\n    admit",
}
#: The models of the abstract file, and whether a refinement with NEED = 1 fails.
MODELS = {
    "skipped everywhere": ("model ci: NEED = 1, skip safe", False),
    "skipped everywhere, with the default": ("model ci: skip safe", True),
    "expected everywhere, with the default": ("model ci: expect violated safe", True),
    "not chosen": ("invariant few: knocks < 9\nmodel ci: NEED = 1, check few", True),
    "skipped with that value": ("model ci: NEED = 2\nmodel low: NEED = 1, skip safe", False),
    "skipped by a base": ("model ci: NEED = 2\nmodel zero: NEED = 0, skip safe\nmodel low from zero: NEED = 1", False),
    "expected with that value": ("model ci: NEED = 2\nmodel low: NEED = 1, expect violated safe", False),
    "skipped with another value": ("model ci: NEED = 2\nmodel high: NEED = 3, skip safe", True),
    "expected with another value": ("model ci: NEED = 2\nmodel zero: NEED = 0, expect violated safe", True),
    "skipped to save time": ("model ci: NEED = 2\nmodel quick from ci: skip safe", True),
    "checked again": ("model ci: NEED = 2, skip safe\nmodel low from ci: NEED = 1, check safe", True),
}
VOTES = """sort Node, Value
var voted: map[Node, Value?] = {n: none for n in Node}
action cast(n: Node, v: Value):
    when voted[n] == none
    voted[n] = v
"""
CHOSEN = "def is_chosen(v: Value) -> bool: count(n in Node where voted[n] == v) >= 2\n"
AGREED = "invariant agreed: all v, w in Value: is_chosen(v) and is_chosen(w) implies v == w\n"


def write_chain(folder: Path, *texts: str) -> Path:
    """Writes p0, p1, ..., of which each refines the one before it, and returns the last."""
    for at, text in enumerate(texts):
        refinement = f"refines p{at - 1}" if at and "refines p" not in text else ""
        (folder / f"p{at}.pspec").write_text(f"protocol p{at}\n{text}\n{refinement}\n")
    return folder / f"p{len(texts) - 1}.pspec"


def gate(need: int, more: str = "") -> str:
    return GATE.replace("= 2", f"= {need}") + more


def check(path: Path, **options: object) -> dict:
    return run.check(path, **{"engine": "python", "cache": False, **options}).to_json()


def list_false(report: dict) -> list[str]:
    """The abstract claims that a report calls false."""
    runs = (prop["trace"]["text"] for prop in report["properties"] if prop["verdict"] == "violated")
    messages = [*runs, *(failure["message"] for failure in report["failures"] if failure["rule"] == "U0804")]
    names = [
        name for message in messages for name in re.findall(r"(\S*p\d\S*)(?: \(line \d+\))? is false", message)[-1:]
    ]
    return names + ["evaluation"] * len(report["errors"])


def list_claims(report: dict, key: str) -> list[str]:
    return [entry["claim"] for entry in report[key]]


@pytest.mark.parametrize("between", [(), (gate(2),)], ids=["direct", "chain"])
@pytest.mark.parametrize("name", CLAIMS)
def test_a_false_claim_is_no_pass(tmp_path: Path, name: str, between: tuple) -> None:
    report = check(write_chain(tmp_path, gate(2, CLAIMS[name]), *between, gate(1)))
    has_only_an_abstract_run = name in ("omitted ghost", "scenario")
    assert report["exit_code"] == (3 if has_only_an_abstract_run else 1)
    assert len(list_false(report)) == 1


@pytest.mark.parametrize("claim", CLAIMS.values(), ids=CLAIMS)
def test_a_true_claim_passes(tmp_path: Path, claim: str) -> None:
    assert check(write_chain(tmp_path, gate(2, claim), gate(3)))["exit_code"] == 0


@pytest.mark.parametrize("between", [(), (gate(2),)], ids=["direct", "chain"])
@pytest.mark.parametrize("name", ["invariant", "always", "step", "law", "omitted ghost", "scenario"])
def test_a_model_can_skip_a_claim(tmp_path: Path, name: str, between: tuple) -> None:
    skipped = "p0.early" if name == "scenario" else "p0.safe"
    report = check(write_chain(tmp_path, gate(2, CLAIMS[name]), *between, gate(1, f"model ci: skip {skipped}")))
    assert report["exit_code"] == 0
    assert skipped in list_claims(report, "skipped")


def test_a_false_claim_violates_the_refinement_with_a_run(tmp_path: Path) -> None:
    report = check(write_chain(tmp_path, gate(2, INVARIANT), gate(1)))
    assert [step["action"] for step in report["properties"][0]["trace"]["steps"][1:]] == ["knock", "admit"]
    assert "the claims of p0" not in list_claims(report, "checked")


def test_true_claims_are_listed_as_checked(tmp_path: Path) -> None:
    report = check(write_chain(tmp_path, gate(2, CLAIMS["assertion"]), gate(2)))
    assert "the claims of p0" in list_claims(report, "checked")
    assert report["skipped"] == []


@pytest.mark.parametrize(("models", "fails"), MODELS.values(), ids=MODELS)
@pytest.mark.parametrize("between", [(), (gate(2),)], ids=["direct", "chain"])
def test_the_models_of_the_abstract_file_are_heeded(tmp_path: Path, models: str, fails: bool, between: tuple) -> None:
    report = check(write_chain(tmp_path, gate(2, INVARIANT + models), *between, gate(1)))
    assert bool(list_false(report)) == fails


def test_a_skipped_claim_hides_no_other(tmp_path: Path) -> None:
    abstract = gate(2, f"initially early: asked > 1\n{INVARIANT}model ci: NEED = 1, skip early")
    report = check(write_chain(tmp_path, abstract, gate(1)))
    assert list_false(report) == ["p0.safe"]


def test_the_refinement_of_the_abstract_protocol_is_one_of_its_claims(tmp_path: Path) -> None:
    middle = gate(2, "refines p0 with NEED = 2, asked = 2")
    report = check(write_chain(tmp_path, gate(2), middle, gate(1)))
    assert list_false(report) == ["refines_p1.p0"]


def test_a_claim_above_a_departure_is_evaluated(tmp_path: Path) -> None:
    middle = GATE.replace("const NEED: int = 2", "const ONE: int = 1\nconst NEED: int = ONE + 1")
    report = check(write_chain(tmp_path, gate(2, INVARIANT), middle, gate(1)))
    assert len(list_false(report)) == 1


def test_a_claim_that_the_abstract_file_imports_is_evaluated(tmp_path: Path) -> None:
    (tmp_path / "base.pspec").write_text(f"protocol base\n{gate(2, INVARIANT)}")
    assert len(list_false(check(write_chain(tmp_path, "import base", gate(1))))) == 1


def test_a_constant_from_the_command_line_counts(tmp_path: Path) -> None:
    path = write_chain(tmp_path, gate(2, INVARIANT), gate(2))
    assert len(list_false(check(path, consts={"NEED": 1}))) == 1


@pytest.mark.parametrize(("nodes", "false"), [(3, 0), (4, 1)])
def test_a_size_can_break_a_claim(tmp_path: Path, nodes: int, false: int) -> None:
    abstract = f"{VOTES}{CHOSEN}{AGREED}model ci: Node = 3, Value = 2"
    report = check(write_chain(tmp_path, abstract, f"{VOTES}model ci: Node = {nodes}, Value = 2"))
    assert len(list_false(report)) == false


@pytest.mark.parametrize("denial", ["skip agreed", "expect violated agreed"])
@pytest.mark.parametrize(("needed", "false", "skipped"), [(2, 0, ["p0.agreed"]), (1, 1, None)])
def test_a_denial_at_some_size_excuses_only_its_constants(
    tmp_path: Path, denial: str, needed: int, false: int, skipped: list[str] | None
) -> None:
    models = f"model ci: Node = 3, Value = 2\nmodel crowd: Node = 4, Value = 2, {denial}"
    abstract = f"const NEEDED: int = 2\n{VOTES}{CHOSEN.replace('2', 'NEEDED')}{AGREED}{models}"
    concrete = f"{VOTES}refines p0 with NEEDED = {needed}\nmodel ci: Node = 4, Value = 2"
    report = check(write_chain(tmp_path, abstract, concrete))
    assert len(list_false(report)) == false
    assert skipped is None or list_claims(report, "skipped") == skipped


@pytest.mark.parametrize("default", ["2", "len(Node) // 2 + 1"], ids=["plain", "computed"])
@pytest.mark.parametrize(("size", "nodes", "false"), [(2, 3, 0), (1, 3, 1), (2, 4, 1)])
def test_a_law_is_evaluated_with_a_mapped_literal(
    tmp_path: Path, default: str, size: int, nodes: int, false: int
) -> None:
    law = "law overlap(a, b: set[Node]): len(a) >= SIZE and len(b) >= SIZE implies a & b != {}\n"
    abstract = f"{VOTES}const SIZE: int = {default}\n{law}model ci: Node = 3, Value = 1"
    concrete = f"{VOTES}refines p0 with SIZE = {size}\nmodel ci: Node = {nodes}, Value = 1"
    report = check(write_chain(tmp_path, abstract, concrete))
    assert report["exit_code"] == false
    assert len(list_false(report)) == false


def test_a_claim_that_a_mapped_flaw_violates_is_listed_as_skipped(tmp_path: Path) -> None:
    abstract = gate(2, f"{INVARIANT}flaw low violates safe\n    in admit: NEED becomes 1")
    report = check(write_chain(tmp_path, abstract, gate(1, "refines p0 with NEED = 2, asked = 2, low = true")))
    assert list_false(report) == []
    assert list_claims(report, "skipped") == ["p0.safe"]


def test_a_claim_that_breaks_symmetry_changes_no_count(tmp_path: Path) -> None:
    concrete = f"{VOTES}model ci: Node = 3, Value = 2"
    without = check(write_chain(tmp_path, VOTES, concrete))
    report = check(write_chain(tmp_path, f"{VOTES}invariant idle: voted[choose n in Node] == none", concrete))
    assert report["distinct"] == without["distinct"]
    assert len(list_false(report)) == 1


def test_a_broken_refinement_is_still_violated(tmp_path: Path) -> None:
    concrete = gate(2, "action slam:\n    when knocks == 4\n    is_open = false")
    report = check(write_chain(tmp_path, gate(2, INVARIANT), concrete))
    assert report["exit_code"] == 1
    assert report["properties"][0]["trace"]["steps"][-1]["action"] == "slam"


def test_a_refinement_that_is_not_asked_for_has_no_claims(tmp_path: Path) -> None:
    path = write_chain(tmp_path, gate(2, INVARIANT), gate(1, "invariant few: knocks < 4 or asked > 0"))
    assert list_false(check(path, only="few")) == []


def test_a_small_model_affords_all_claims(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watched_claims, "CHEAP_CLAIMS", 0)
    abstract = gate(2, f"invariant few: knocks < 5\nlemma safe: {SAFE}")
    right = check(write_chain(tmp_path, abstract, gate(2)))
    assert list_claims(right, "skipped") == []
    assert "the claims of p0" in list_claims(right, "checked")
    wrong = check(write_chain(tmp_path, abstract.replace("knocks > 1", "knocks > 2"), gate(2)))
    assert len(list_false(wrong)) == 1


def test_costly_claims_are_left_out_only_with_the_usual_constants(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watched_claims, "CHEAP_CLAIMS", 0)
    monkeypatch.setattr(watching, "FEW_STATES", 3)
    abstract = gate(2, f"invariant few: knocks < 5\nlemma safe: {SAFE}")
    usual = check(write_chain(tmp_path, abstract, gate(2)))
    assert list_claims(usual, "skipped") == ["1 further claim of p0"]
    assert "some claims of p0" in list_claims(usual, "checked")
    assert len(list_false(check(write_chain(tmp_path, abstract, gate(1))))) == 1


@pytest.mark.compiler
@pytest.mark.parametrize("option", ["checkpoint", "partial_order", "recheck", "flaws"])
def test_the_native_engine_finds_it_too(tmp_path: Path, option: str) -> None:
    concrete = gate(
        1,
        "invariant few: knocks < 4 or asked > 0\nflaw wide violates refines_p0\n    in admit: drop when knocks >= NEED",
    )
    path = write_chain(tmp_path, gate(2, INVARIANT), concrete)
    given = {"checkpoint": {"checkpoint": str(tmp_path / "saved")}, "flaws": {"with_flaws": True}}.get(
        option, {option: True}
    )
    report = check(path, engine="native", **given)
    assert report["exit_code"] == 1
    assert list_false(report.get("results", [report])[0]) == ["p0.safe"]


@pytest.mark.solver
def test_a_proof_fails_at_a_false_claim(tmp_path: Path) -> None:
    path = write_chain(tmp_path, gate(2, INVARIANT), gate(1, "model ci: NEED = 1"))
    report = run.prove(path, cache=False).to_json()
    assert report["exit_code"] == 1
    unsearched = run.prove(path, cache=False, search=False).to_json()
    assert "the search for a false claim of p0" in list_claims(unsearched, "skipped")
