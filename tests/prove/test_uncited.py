"""`check`, and so `prove`, searches the small model for the imported claims that a file does not cite."""

from pathlib import Path

import pytest

import pyspec
from pyspec import run
from pyspec.run.search import runner
from pyspec.run.search.imported import may_break_imported
from pyspec.run.verbs.prove import uncited

pytestmark = [pytest.mark.compiler, pytest.mark.solver]

COUNTER = """const LIMIT: int = 2
const SLACK: int = 1
var used: int = 0
action take:
    when used < LIMIT + SLACK
    used += 1
invariant not_negative: used >= 0
"""
WITHIN = "invariant within: used <= LIMIT\n"
PROOF = "import counter\ninvariant counter.not_negative\n"
MODEL = "model ci: LIMIT = 2\n"
#: Each holds only without slack.
CLAIMS = {
    "invariant": WITHIN,
    "lemma": "lemma within from not_negative: used <= LIMIT",
    "step": "step within: used' <= LIMIT",
    "initially": "initially within: used + SLACK == 0",
    "error": "invariant within: 6 // (LIMIT + 1 - used) > 0",
    "error in a step": "step within: 6 // (LIMIT + 1 - used') > 0",
}
#: The models of the imported file, and what becomes of `within` with LIMIT = 2 and SLACK = 1.
MODELS = {
    "none": ("", "false"),
    "skipped": ("model ci: skip within", "skipped"),
    "not chosen": ("model ci: check not_negative", "false"),
    "expected": ("model ci: SLACK = 0\nmodel loose: expect violated within", "skipped"),
    "skipped by default": ("model ci: skip within\nmodel tight: SLACK = 0", "skipped"),
    "skipped to save time": ("model ci: skip within\nmodel whole: LIMIT = 2", "false"),
    "expected with another limit": ("model ci: LIMIT = 2\nmodel zero: LIMIT = 0, expect violated within", "false"),
    "like neither model": ("model ci: SLACK = 0\nmodel loose: SLACK = 2, expect violated within", "false"),
}
NODES = """role Node:
    stable rounds: 0..2 = 0
    has_worked: bool = false
    action work:
        when not has_worked and rounds < 2
        has_worked = true
        rounds += 1
"""


def write(folder: Path, proof: str = PROOF + MODEL, **imported: str) -> str:
    for name, text in {**imported, "proof": proof}.items():
        header = "" if text.startswith("module") else f"protocol {name}\n"
        (folder / f"{name}.pspec").write_text(f"{header}{text}\n")
    return str(folder / "proof.pspec")


def search(path: str, **options: object) -> dict:
    return run.prove(path, threads=1, cache=False, **options).to_json()


def list_false(report: dict) -> list[str]:
    return [prop["name"] for prop in report["properties"] if prop["verdict"] == "false"]


def name_outcome(report: dict) -> str:
    is_skipped = any("." in omission["claim"] for omission in report["skipped"])
    return "false" if list_false(report) else "skipped" if is_skipped else "checked"


def list_evidence(report: dict, claim: str) -> list[str]:
    return [entry["evidence"] for entry in report["checked"] if entry["claim"] == claim]


@pytest.mark.parametrize("claim", CLAIMS.values(), ids=CLAIMS)
def test_a_false_claim_fails_the_proof(tmp_path: Path, claim: str) -> None:
    done = run.prove(write(tmp_path, counter=COUNTER + claim), cache=False)
    assert done.exit_code == 1
    assert list_false(done.to_json()) == ["evaluation" if "//" in claim else "counter.within"]


def test_a_true_claim_is_checked_and_not_called_proved(tmp_path: Path) -> None:
    done = run.prove(write(tmp_path, PROOF + "model ci: SLACK = 0", counter=COUNTER + WITHIN), cache=False)
    assert done.exit_code == 0
    assert {claim["claim"]: claim["evidence"] for claim in done.to_json()["checked"]}["counter.within"] == "exhaustive"
    assert "within of counter" not in done.text
    assert done.text.rstrip().endswith("only searched in model ci: counter.within")


@pytest.mark.parametrize(("models", "outcome"), MODELS.values(), ids=MODELS)
def test_the_models_of_the_imported_file_are_heeded(tmp_path: Path, models: str, outcome: str) -> None:
    assert name_outcome(search(write(tmp_path, counter=COUNTER + WITHIN + models))) == outcome


@pytest.mark.parametrize(
    ("settings", "outcome"),
    [("Node = 1", "checked"), ("Node = 1, Node.crashes <= 2", "skipped"), ("Node = 3", "false")],
)
def test_an_expected_violation_excuses_only_its_faults(tmp_path: Path, settings: str, outcome: str) -> None:
    claim = "invariant once: len(Node) < 3 and all n in Node: n.rounds < 2\n"
    models = "model ci: Node = 2\nmodel crashing: Node = 1, crashes <= 1, expect violated once"
    path = write(tmp_path, f"import nodes\nmodel ci: {settings}", nodes=NODES + claim + models)
    assert name_outcome(search(path)) == outcome


ONCE = NODES + "invariant once: all n in Node: n.rounds < 2\n"
#: The faults in the models of the protocol, those in the model of the proof, and what becomes of `once`.
FAULTS = {
    "omitted": (", crashes <= 1", "", "false"),
    "turned off": (", Node.crashes <= 1", ", crashes <= 0", "false"),
    "turned off for the role": (", crashes <= 1", ", crashes <= 1, Node.crashes <= 0", "false"),
    "added": ("", ", crashes <= 1", "false"),
    "added for the role": (", crashes <= 0", ", Node.crashes <= 1", "false"),
    "from another model": ("\nmodel crashing: Node = 1, crashes <= 1", ", Node.crashes <= 1", "false"),
    "more than needed": (", crashes <= 1", ", crashes <= 2", "false"),
}


@pytest.mark.parametrize(("claimed", "searched", "outcome"), FAULTS.values(), ids=FAULTS)
def test_a_claim_must_hold_under_the_faults_of_its_protocol(
    tmp_path: Path, claimed: str, searched: str, outcome: str
) -> None:
    path = write(tmp_path, f"import nodes\nmodel ci: Node = 1{searched}", nodes=f"{ONCE}model ci: Node = 1{claimed}")
    assert name_outcome(search(path)) == outcome


@pytest.mark.parametrize(
    "restriction", ["init where not is_open", "model ci: limit used < 2", "model ci: view used > 0"]
)
def test_the_importer_cannot_hide_a_violation(tmp_path: Path, restriction: str) -> None:
    counter = f"{COUNTER}var is_open: bool in {{true, false}}\ninvariant within: is_open implies used <= LIMIT\n{MODEL}"
    assert list_false(search(write(tmp_path, PROOF + restriction, counter=counter))) == ["counter.within"]


def test_a_search_that_needs_the_limit_of_the_importer_says_so(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(uncited, "UNRESTRICTED_STATES", 5)
    endless = "var used: int = 0\naction take: used += 1\ninvariant not_negative: used >= 0"
    report = search(write(tmp_path, "import endless\nmodel ci: limit used < 2", endless=endless))
    assert list_evidence(report, "endless.not_negative") == ["bounded"]
    assert "endless.not_negative without this file's restrictions" in [entry["claim"] for entry in report["skipped"]]


def test_a_claim_of_a_nested_import_is_searched(tmp_path: Path) -> None:
    path = write(tmp_path, "import middle\n" + MODEL, middle=PROOF + MODEL, counter=COUNTER + WITHIN)
    assert list_false(search(path)) == ["counter.within"]


def test_a_file_that_cites_a_claim_may_expect_its_violation(tmp_path: Path) -> None:
    middle = "import counter\ninvariant counter.within\nmodel ci: expect violated within"
    path = write(tmp_path, "import middle\n" + MODEL, middle=middle, counter=COUNTER + WITHIN + "model ci: SLACK = 0")
    assert name_outcome(search(path)) == "skipped"


def test_a_claim_of_a_module_with_arguments_is_searched(tmp_path: Path) -> None:
    module = "module gauge(TOP: int)\nvar level: 0..3 = 0\naction fill: level = 2\ninvariant low: level <= TOP"
    protocol = "import gauge(TOP = 2) as wide\nimport gauge(TOP = 1) as narrow"
    path = write(tmp_path, "import tanks", tanks=protocol, gauge=module)
    assert list_false(search(path)) == ["tanks.narrow.low"]


def test_claims_of_the_same_name_stay_apart(tmp_path: Path) -> None:
    other = "var flag: bool = false\naction flip: flag = true\ninvariant within: flag\nmodel ci: skip within"
    proof = f"import other\n{PROOF}invariant within: used >= 0\n{MODEL}"
    assert list_false(search(write(tmp_path, proof, counter=COUNTER + WITHIN, other=other))) == ["counter.within"]


def test_a_shadowed_constant_keeps_its_meaning(tmp_path: Path) -> None:
    counter = COUNTER + WITHIN + "model ci: skip within\nmodel tight: SLACK = 0"
    assert name_outcome(search(write(tmp_path, PROOF + "const SLACK: int = 0\n" + MODEL, counter=counter))) == "skipped"


def test_an_uncited_refinement_is_searched(tmp_path: Path) -> None:
    bounded = "var used: int = 0\naction take:\n    when used < 2\n    used += 1"
    path = write(tmp_path, counter=COUNTER + "refines bounded", bounded=bounded)
    assert list_false(search(path)) == ["refines_bounded"]
    assert list_false(search(path, refinement=False)) == []


def test_a_file_without_a_model_takes_that_of_its_import(tmp_path: Path) -> None:
    nodes = NODES + "invariant once: all n in Node: n.rounds < 2\nmodel ci: Node = 1, crashes <= 1"
    assert list_false(search(write(tmp_path, "import nodes", nodes=nodes))) == ["nodes.once"]


def test_the_limit_of_that_model_applies(tmp_path: Path) -> None:
    counter = COUNTER + WITHIN + "model ci: SLACK = 1 limit used < 2"
    assert list_evidence(search(write(tmp_path, PROOF, counter=counter)), "counter.within") == ["bounded"]


def test_without_any_model_the_claims_are_not_decided(tmp_path: Path) -> None:
    report = search(write(tmp_path, "import nodes", nodes=NODES + "invariant idle: all n in Node: n.rounds == 0"))
    assert report["exit_code"] == 3


GRABBING = "import counter\naction grab: used = 7\nmodel ci: SLACK = 0"


def test_an_added_action_must_keep_the_imported_claims(tmp_path: Path) -> None:
    path = write(tmp_path, GRABBING, counter=COUNTER + WITHIN)
    assert run.check(path).exit_code == 1
    assert not pyspec.load(path).check().ok
    assert list_false(search(path)) == ["counter.within"]


def test_a_model_can_skip_an_imported_claim(tmp_path: Path) -> None:
    done = run.check(write(tmp_path, GRABBING + ", skip counter.within", counter=COUNTER + WITHIN))
    assert done.exit_code == 0
    assert [omission.claim for omission in done.skipped] == ["counter.within"]


@pytest.mark.parametrize("claim", ["liveness ends: eventually x == 2", "deadlock free\nterminal done: x == 2"])
@pytest.mark.parametrize(("target", "code"), [(2, 0), (3, 1)])
def test_an_added_action_must_keep_the_imported_progress(tmp_path: Path, claim: str, target: int, code: int) -> None:
    steps = f"var x: 0..3 = 0\nfair action step:\n    when x < 2\n    x += 1\n{claim}"
    path = write(tmp_path, f"import steps\naction jump:\n    when x == 0\n    x = {target}", steps=steps)
    assert run.check(path).exit_code == code


@pytest.mark.parametrize("choice", ["check positive", "skip once", "SHORT = true, check positive"])
def test_a_small_model_for_other_claims_denies_nothing(tmp_path: Path, choice: str) -> None:
    claims = "invariant once: all n in Node: n.rounds < 1\ninvariant positive: all n in Node: n.rounds >= 0\n"
    nodes = f"const SHORT: bool = false\n{NODES}{claims}model ci: Node = 2\nmodel small: Node = 1, {choice}"
    proof = f"import nodes\nmodel ci: Node = 1, SHORT = {'true' if 'SHORT' in choice else 'false'}"
    assert run.check(write(tmp_path, proof, nodes=nodes)).exit_code == 1


@pytest.mark.parametrize(
    ("text", "is_searched"),
    [("", False), ("var x: bool = false\naction flip: x = true", True), ("model ci: SNAPSHOT_ISOLATION = 1 > 2", True)],
)
def test_the_claims_of_the_library_are_searched_only_if_the_file_changes_it(
    tmp_path: Path, text: str, is_searched: bool
) -> None:
    spec = runner.load(write(tmp_path, f"import galera\n{text}\nmodel other: Node = 2"))
    assert may_break_imported(spec, spec.models[0], (), ()) == is_searched


def test_a_flaw_is_off_unless_it_is_asked_for(tmp_path: Path) -> None:
    flaw = "flaw greedy violates within\n    in take: used += 1 becomes used += 3\n"
    proof = f"{PROOF}flaw greedy violates not_negative\nmodel ci: SLACK = 0"
    path = write(tmp_path, proof, counter=COUNTER + WITHIN + flaw)
    assert list_false(search(path)) == []
    assert list_false(search(path, flaws=("greedy",))) == ["counter.within"]


def test_a_constant_from_the_command_line_counts(tmp_path: Path) -> None:
    path = write(tmp_path, counter=COUNTER + WITHIN)
    assert name_outcome(search(path, consts=(("SLACK", "0"),))) == "checked"


@pytest.mark.parametrize("options", [{"search": False}, {"only": "not_negative"}])
def test_an_option_can_leave_the_claims_out(tmp_path: Path, options: dict) -> None:
    done = run.prove(write(tmp_path, counter=COUNTER + WITHIN), cache=False, **options)
    assert done.exit_code == 0
    assert "within of counter" in [omission["claim"] for omission in done.to_json()["skipped"]]


def test_a_cached_pass_does_not_outlive_an_edit_of_the_import(tmp_path: Path) -> None:
    path = write(tmp_path, counter=COUNTER + "invariant within: used <= LIMIT + 1")
    assert run.prove(path).exit_code == 0
    write(tmp_path, counter=COUNTER + WITHIN)
    assert run.prove(path).exit_code == 1
    assert run.prove(path).text.rstrip().endswith("refuted: counter.within (cached)")
