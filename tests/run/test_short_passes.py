"""A clean pass names each claim once and no constant that is off, and ends with its verdict."""

import pytest

from pyspec import run
from pyspec.base.scope import CheckedClaim, VerdictScope
from pyspec.refine.strategies.report import count_runs
from pyspec.run.reports.scope import write_scope
from pyspec.run.reports.text import WIDTH, Transcript

DIAL = """protocol dial
const WILD: bool = false
const TOP: int = 2
var x: 0..9 = 0
action turn:
    when x < TOP
    x = 2 if WILD else 1
invariant stays_low: x < 3
reachable moved: x == 1
scenario once:
    turn
model ci: TOP = 2    expect 2 states
"""


@pytest.fixture
def dial(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "dial.pspec").write_text(DIAL)
    return "dial.pspec"


@pytest.mark.parametrize(
    ("verb", "options", "verdict"),
    [
        (run.check, {"engine": "python"}, "holds: "),
        pytest.param(run.prove, {}, "PROVED for any size: ", marks=pytest.mark.solver),
        pytest.param(
            run.prove, {"model": "ci"}, "INDUCTIVE at TOP = 2, other constants off: ", marks=pytest.mark.solver
        ),
        pytest.param(run.prove, {"suggest": True}, "inductive: ", marks=pytest.mark.solver),
    ],
)
def test_a_pass(dial, verb, options, verdict):
    result = verb(dial, threads=1, **options)
    assert result.ok and result.text.splitlines()[-1].startswith(verdict)
    assert result.text.count("stays_low") == 1
    assert result.text.partition("only searched")[0].count("moved") == 1
    assert result.text.partition("only searched")[0].count("once") <= 1 and "WILD" not in result.text


@pytest.mark.parametrize(
    ("setting", "evidence"), [("", "(exhaustive)"), ("crashes <= 1", "(exhaustive, with crashes <= 1)")]
)
def test_the_evidence_leaves_the_count_to_the_verdict(tmp_path, setting, evidence):
    text = "protocol lamp\nrole Lamp:\n    level: 0..2 = 0\n    action switch: level = 1\n"
    text += f"invariant dim: all l in Lamp: l.level < 2\nmodel ci: Lamp = 1    {setting}\n"
    (tmp_path / "lamp.pspec").write_text(text)
    result = run.check(tmp_path / "lamp.pspec", engine="python")
    assert f"  checked: dim, no run-time error {evidence}" in result.text.splitlines()
    assert all(" states" in claim.extent for claim in result.checked)


def test_a_goal_that_was_asked_for_has_its_distance(dial):
    assert "reached (in 1 step)" in run.check(dial, only="moved", engine="python").text


def test_a_harmless_edit(dial, tmp_path):
    (tmp_path / "new.pspec").write_text(DIAL.replace("x < TOP", "x + 1 <= TOP"))
    result = run.diff(dial, "new.pspec", engine="python")
    assert result.ok and result.text.count("TOP = 2") == result.text.count("turn") == 1
    assert "nothing" not in result.text


def test_claims_with_several_kinds_of_evidence_are_named_once():
    checked = [CheckedClaim(name, "exhaustive", "3 states") for name in "abcde"]
    checked += [CheckedClaim(name, "sampled", f"{states} states") for states in (8, 9) for name in "abcd"]
    checked += [CheckedClaim(name, "sampled", "7 states") for name in "abcf"]
    write_scope(out := Transcript(), VerdictScope(tuple(checked)), kinds={})
    assert out.text.splitlines() == [
        "  checked: a, b, c, d, e (exhaustive: 3 states)",
        "  checked: 4 of the above (sampled: 8 states)",
        "    also (sampled: 9 states)",
        "  checked: a, b, c, f (sampled: 7 states)",
    ]


def test_many_lemmas_are_counted():
    scope = VerdictScope(tuple(CheckedClaim(name, "inductive", "any size") for name in "abcdef"))
    write_scope(out := Transcript(), scope, "any size", kinds=dict.fromkeys("abcd", "lemma") | {"e": "reachable"})
    assert out.text == "  checked: e, f, 4 lemmas (inductive)"


@pytest.mark.solver
def test_a_proof_names_the_imported_invariants_that_it_leaves_out(dial, tmp_path):
    (tmp_path / dial).write_text(DIAL + "".join(f"invariant untrue_{name}: x == 0\n" for name in "abcde"))
    (tmp_path / "proof.pspec").write_text("protocol proof\nimport dial\ninvariant dial.stays_low\n")
    result = run.prove("proof.pspec", search=False, threads=1)
    assert "untrue_e" in result.text and "untrue_e" in str(result.skipped)
    assert result.text.splitlines()[-1] == "PROVED for any size: only the properties listed as checked"
    assert run.prove("proof.pspec", suggest=True, threads=1).text.rstrip().endswith("except for what is skipped")


def test_an_impossible_scenario_names_the_line_that_no_run_passes(dial, tmp_path):
    (tmp_path / dial).write_text(
        DIAL + "action jump:\n    when x > 5\n    x = 0\nscenario leap is impossible:\n    jump\n"
    )
    assert "scenario leap (exhaustive: impossible from line 17 on, 1 state)" in run.check(dial, engine="python").text


@pytest.mark.processes
def test_a_campaign():
    progress = []
    lines = run.campaign("crdt_counter", seconds=0.2, jobs=1, on_progress=progress.append).text.splitlines()
    assert "\n".join(progress + lines).count("crdt_counter, seed 0") == 1 and "crdt_counter" not in progress[0]
    assert lines[-1] == "passed: every step was a step of the specification"
    assert max(map(len, lines)) <= WIDTH and any(line.startswith("  skipped: ") for line in lines)


def test_one_run_of_a_kind_is_singular():
    runs = {"drills": 1, "episodic walks": 1200, "runs judged by their end": 1, "simulations": 1}
    assert count_runs(runs) == "1 single-fault test, 1,200 phased walks, 1 unchecked pre-run, 1 simulation"


@pytest.mark.solver
@pytest.mark.parametrize(("claim", "is_hinted"), [("x < 9", True), ("x != 7", False)])
def test_a_proof_that_lacks_only_the_refinement_names_the_option(tmp_path, claim, is_hinted):
    (tmp_path / "coarse.pspec").write_text("protocol coarse\nvar y: 0..9 = 0\naction turn: y = 1\n")
    text = "protocol fine\nvar x: 0..9 = 0\naction turn: x = 7 if x == 5 else 1\nrefines coarse with y = x\n"
    (tmp_path / "fine.pspec").write_text(f"{text}invariant safe: {claim}\n")
    result = run.prove(tmp_path / "fine.pspec", threads=1)
    assert result.exit_code == 1 and ("--no-refinement" in result.text) == is_hinted


@pytest.mark.processes
def test_a_check_of_code_counts_its_runs_once(tmp_path):
    adapter = "import pyspec\n@pyspec.implements(nodes=1, timescale=1, faults=[])\nclass TestIdle:\n"
    (tmp_path / "adapter.py").write_text(f"{adapter}    def start(self, me):\n        return me\n")
    result = run.refine(tmp_path / "adapter.py", runs=2, jobs=1)
    assert result.ok and result.text.count("2 runs") == 1
    assert "  checked: exceptions (sampled)" in result.text.splitlines()
    assert result.checked[0].extent.startswith("2 runs, ")
