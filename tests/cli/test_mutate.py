"""`pyspec mutate`: which property kills which mutant, `# survives:` comments, and the score."""

import json
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from pyspec import run
from pyspec.base.deadline import OutOfTime
from pyspec.cli.main import cli
from pyspec.run.search import mutation
from pyspec.run.search.shards import Shard

pytestmark = [pytest.mark.compiler, pytest.mark.processes]

SPEC = """protocol steps
var x: 0..9 = 0
var seen: bool = false
action up:
    when x < 3
    x += 1
action look:
    when not seen  # survives: to look again changes nothing
    seen = true
action idle:
    when x <= 2
    seen = seen
action leap:
    when y == 0
    y = 1 - y
var y: 0..1 = 0
const CALM: bool = true
invariant small: x < 4
step grows: y <= y' or CALM
reachable top: x == 3
model ci:
    expect 16 states
model more: CALM = false
"""


def mutate(folder: Path, *options: str, text: str = SPEC) -> dict[str, Any]:
    path = folder / "steps.pspec"
    path.write_text(text)
    result = CliRunner().invoke(cli, ["mutate", str(path), "--json", *options], standalone_mode=False)
    assert result.exception is None, result.output
    found: dict[str, Any] = json.loads(result.output)
    assert found["exit_code"] == result.return_value
    return found


def test_fates_and_score(tmp_path: Path) -> None:
    found = mutate(tmp_path)
    fates = {(m["line"], m["what"]): m for m in found["mutants"]}
    assert fates[5, "guard dropped"]["by"] == "small"
    assert fates[6, "assignment to x removed"]["by"] == "top"
    assert fates[8, "guard dropped"]["explained"] == "to look again changes nothing"
    assert fates[9, "assignment to seen removed"]["fate"] == "survived"
    assert fates[12, "assignment to seen removed"]["fate"] == "equivalent"
    counted = [m for m in fates.values() if m["fate"] in ("killed", "survived") and not m["explained"]]
    killed = [m for m in counted if m["fate"] == "killed"]
    assert 0 < len(killed) < len(counted)
    assert found["score"] == round(100 * len(killed) / len(counted), 1)
    assert (found["killed"], found["total"]) == (len(killed), len(found["mutants"]))


def test_a_note_apart_explains_the_one_line_that_it_quotes(tmp_path: Path) -> None:
    notes = {"look: seen  =  true": "nobody asks", "up: when x <= 2": "of another action", "idle: seen =": "a part"}
    text = SPEC + "".join(f"# in {quoted}\n#     survives: {why}\n" for quoted, why in notes.items())
    explained = {m["line"]: m["explained"] for m in mutate(tmp_path, text=text)["mutants"] if m["explained"]}
    assert explained == {8: "to look again changes nothing", 9: "nobody asks"}


def test_a_stale_note_gets_a_warning(pyspec_command) -> None:
    text = "protocol p\nvar x: bool = false\naction up: x = true\n# in up: when x\n#     survives: stale\n"
    assert "spec.pspec:4: warning: this note" in pyspec_command("mutate spec.pspec --jobs 1", text).out


#: Without its assignment, `repair` fires as often as before, and `spread` still reaches every state.
SHORTCUT = """protocol shortcut
var x: 0..2 = 0
action spread:
    any next_x in 0..2 where x == 0
    x = next_x
action repair:
    x = 2 if x == 1 else x
invariant small: x <= 2
model ci
"""


def fate_of(found: dict[str, Any], owner: str, what: str) -> str:
    (fate,) = (m["fate"] for m in found["mutants"] if m["owner"] == owner and what in m["what"])
    return str(fate)


def test_equal_counts_do_not_make_a_mutant_equivalent(tmp_path: Path) -> None:
    found = mutate(tmp_path, text=SHORTCUT)
    assert fate_of(found, "repair", "removed") == "survived"
    assert found["score"] == 0


def test_a_model_too_large_to_compare_has_no_equivalent_mutant(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("pyspec.run.search.mutation.COMPARED", 2)
    found = mutate(tmp_path, text=SHORTCUT + "reachable moved: x > 0\n")
    assert fate_of(found, "repair", "removed") == "same counts"
    assert found["score"] == round(100 * found["killed"] / found["total"], 1)
    shown = CliRunner().invoke(cli, ["mutate", str(tmp_path / "steps.pspec")])
    assert "same counts (too many states to compare behaviours)" in shown.output


@pytest.mark.parametrize(("fairness", "fate"), [("", "equivalent"), ("fair ", "survived")])
def test_another_action_can_replace_one_that_is_not_fair(tmp_path: Path, fairness: str, fate: str) -> None:
    text = f"protocol twice\nvar x: 0..1 = 0\naction one: x = 1\n{fairness}action two: x = 1\nmodel ci\n"
    assert fate_of(mutate(tmp_path, text=text), "two", "removed") == fate


def test_an_assumption_makes_an_action_fair_too(tmp_path: Path) -> None:
    text = (
        "protocol twice\nvar x: 0..1 = 0\naction one: x = 1\naction two: x = 1\n"
        "assume works: weakly_fair(taken(two))\nliveness stays: eventually always x' == x\nmodel ci\n"
    )
    assert fate_of(mutate(tmp_path, text=text), "two", "removed") == "survived"


#: `resend` can do what `repair` does, but only `repair` is assumed to happen. Nothing depends on `noted`.
REPAIRS = """protocol repairs
message Fix from Node to Node
network bag
role Node:
    fixed: bool = false
    noted: bool = false
    asked: bool = false
    action resend:
        fixed = true
        noted = true
    action ask(n: Node):
        when not asked and n == self
        asked = true
        send Fix to n
    on Fix: pass
    action repair(how in {true}):
        fixed = how
        noted = true
assume works: all n in Node: weakly_fair(taken(repair(n))) and weakly_fair(taken(on_Fix(n, _)))
liveness done: eventually always network.Fix == {} and all n in Node: n.fixed
model ci: Node = 2
"""


def test_an_assumption_about_an_action_follows_its_mutants(tmp_path: Path) -> None:
    fates = {(m["owner"], m["what"]): m["fate"] for m in mutate(tmp_path, text=REPAIRS)["mutants"]}
    assert fates["repair", "assignment to Node.fixed removed"] == "killed"
    assert fates["repair", "assignment to Node.noted removed"] == "survived"


def test_the_limit_of_the_comparison_counts_states_without_symmetry(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = (
        "protocol lamps\nrole Lamp:\n    lit: bool = false\n"
        "    action light:\n        when not lit\n        lit = true\nmodel ci: Lamp = 4\n"
    )  # 16 states, or 5 with symmetry
    monkeypatch.setattr("pyspec.run.search.mutation.COMPARED", 16)
    assert fate_of(mutate(tmp_path, text=text), "light", "guard") == "equivalent"
    monkeypatch.setattr("pyspec.run.search.mutation.COMPARED", 15)
    assert fate_of(mutate(tmp_path, text=text), "light", "guard") == "survived"


def test_a_mutant_is_equivalent_only_if_it_is_in_every_model(tmp_path: Path) -> None:
    text = (
        "protocol sizes\nconst TOP: int\nvar x: 0..3 = 0\ndef low() -> bool: x < 2\n"
        "action up:\n    when x < TOP\n    when low()\n    x += 1\nmodel ci: TOP = 2\nmodel more: TOP = 3\n"
    )
    assert fate_of(mutate(tmp_path, text=text), "low", "became") == "equivalent"
    assert fate_of(mutate(tmp_path, "--then", "more", text=text), "low", "became") == "survived"


def test_what_the_first_model_lets_pass_another_may_notice(tmp_path: Path) -> None:
    found = {(m["line"], m["what"]): m for m in mutate(tmp_path, "--then", "more")["mutants"]}
    assert (found[5, "guard dropped"]["fate"], found[5, "guard dropped"]["model"]) == ("killed", "ci")
    assert (found[14, "guard dropped"]["fate"], found[14, "guard dropped"]["by"]) == ("killed", "grows")
    assert found[14, "guard dropped"]["model"] == "more"
    assert found[8, "guard dropped"]["explained"]


def test_what_goes_on_too_long_is_unfinished_unless_explained(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("pyspec.run.search.mutation.FEW", 0)
    monkeypatch.setattr("pyspec.run.search.mutation.GROWTH", 1)
    text = SPEC.replace("when x <= 2", "when false  # survives: so it is").replace("seen = seen", "x = 9")
    found = mutate(tmp_path, text=text.replace("x < 4", "true").replace("0..9", "0..99"))
    unfinished = [m for m in found["mutants"] if m["fate"] == "unfinished"]
    assert {m["by"] for m in unfinished} == {"states"}
    assert {m["explained"] for m in unfinished} >= {"so it is", ""}
    shown = CliRunner().invoke(cli, ["mutate", str(tmp_path / "steps.pspec")])
    assert "unfinished (out of states: it is not known whether a property is violated)" in " ".join(
        shown.output.split()
    )


def test_walks_kill_what_is_too_deep_for_the_search(tmp_path: Path) -> None:
    text = (
        "protocol deep\nvar x: 0..99 = 0\nvar noise: set[0..40] = {}\naction up(n: 0..40):\n"
        "    when x < 1\n    x = min(x + 1, 99)\n    noise += {n}\ninvariant low: x < 50\nmodel ci\n"
    )
    (dropped,) = (m for m in mutate(tmp_path, text=text)["mutants"] if m["what"] == "guard dropped")
    assert (dropped["fate"], dropped["by"]) == ("killed", "low")


def test_nothing_to_mutate_has_no_score(tmp_path: Path) -> None:
    text = "protocol still\nvar x: 0..1 = 0\ninvariant small: x < 2\nmodel ci:\n    expect 1 states\n"
    assert mutate(tmp_path, text=text)["score"] is None
    shown = CliRunner().invoke(cli, ["mutate", str(tmp_path / "steps.pspec")])
    assert shown.output.startswith("nothing to mutate")
    assert "%" not in shown.output


@pytest.mark.parametrize(("least", "code"), [("1", 0), ("100", 1)])
def test_a_threshold_decides(tmp_path: Path, least: str, code: int) -> None:
    assert mutate(tmp_path, "--threshold", least)["exit_code"] == code


def test_a_run_that_is_out_of_time_has_no_score(tmp_path: Path) -> None:
    (tmp_path / "steps.pspec").write_text(SPEC)
    result = run.mutate(tmp_path / "steps.pspec", max_seconds=1e-6)
    assert (result.exit_code, result.score, result.failures[0].code) == (3, None, "E0912")


def test_neither_jobs_nor_an_ample_time_limit_change_a_fate(tmp_path: Path) -> None:
    assert mutate(tmp_path, "--jobs", "1", "--max-seconds", "100000") == mutate(tmp_path, "--jobs", "2")


@pytest.mark.parametrize("most", [8, 16], ids=["the default is enough for the original", "it is widened for that too"])
def test_a_default_capacity_kills_only_a_mutant_that_outgrows_every_default(tmp_path: Path, most: int) -> None:
    text = f"protocol p\nvar log: seq[bool] = []\naction add:\n    when len(log) < {most}\n    log += [true]\n"
    found = mutate(tmp_path, "--jobs", "1", text=text)
    assert fate_of(found, "add", "became `<=`") == "survived"
    assert fate_of(found, "add", "guard dropped") == "killed"


def test_a_written_capacity_kills_a_mutant_that_exceeds_it(tmp_path: Path) -> None:
    text = "protocol p\nvar log: seq[bool] = []\naction add:\n    when len(log) < 8\n    log += [true]\n"
    found = mutate(tmp_path, "--jobs", "1", "-c", "capacity seq=8", text=text)
    assert fate_of(found, "add", "became `<=`") == "killed"


#: With `<=`, `start` takes a detour that leaves the limit. It still reaches the goal, as the model `whole` shows.
DETOUR = """protocol detour
var x: 0..3 = 0
var done: bool = false
action start:
    when x == 0
    x = 1 if x < 0 else 2
action cross:
    when x == 1
    x = 2
action finish:
    when x == 2
    done = true
reachable goal: done
model ci: BOUND
model whole
"""


@pytest.mark.parametrize(("bound", "by"), [("limit x != 1", "limit"), ("view (x >= 2, done)", "view")])
def test_a_goal_that_a_bound_hides_kills_no_mutant(tmp_path: Path, bound: str, by: str) -> None:
    (tmp_path / "p.pspec").write_text(DETOUR.replace("BOUND", bound))
    result = run.mutate(tmp_path / "p.pspec", jobs=1)
    (detour,) = (m for m in result.mutants if m.line == 6 and "`<=`" in m.what)
    assert (detour.fate, detour.by) == ("unfinished", by)
    assert f"unfinished (a goal is not reached within the {by}" in result.text
    fates = mutate(tmp_path, "--jobs", "1", "--then", "whole", text=DETOUR.replace("BOUND", bound))
    assert fate_of(fates, "start", "`<=`") == "survived"
    assert fate_of(fates, "finish", "removed") == "killed"


def test_a_score_says_what_it_rests_on_also_after_a_merge(tmp_path: Path) -> None:
    spec = tmp_path / "p.pspec"
    spec.write_text(SHORTCUT + "scenario spreads is possible:\n    spread\n")
    whole = run.mutate(spec, jobs=1)
    assert [(item.claim, item.excused) for item in whole.skipped] == [("scenario spreads", True)]
    assert [item.extent for item in whole.checked] == [f"{len(whole.mutants)} mutants, model ci"]
    assert whole.ok and "skipped: scenario spreads" in whole.text
    files = [tmp_path / "1.json", tmp_path / "2.json"]
    for number, file in enumerate(files, 1):
        file.write_text(json.dumps(run.mutate(spec, jobs=1, shard=Shard(number, 2)).to_json()))
    merged = run.merge(files)
    assert (merged.scope, merged.text) == (whole.scope, whole.text)
    assert merged.to_json()["skipped"] == whole.to_json()["skipped"] != []


def test_the_mutants_that_were_decided_in_time_are_listed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def run_out(*_: object) -> None:
        raise OutOfTime

    whole = mutate(tmp_path)["mutants"]
    monkeypatch.setattr(mutation, "_compared", run_out)
    found = mutate(tmp_path)
    assert found["exit_code"] == 3
    assert found["score"] is None
    assert [m["line"] for m in found["mutants"] if m["fate"] == "killed"] == [
        m["line"] for m in whole if m["fate"] == "killed"
    ]
    assert {m["fate"] for m in found["mutants"]} == {"killed", "survived"}


def test_generated_code_and_the_interpreter_call_the_same_mutants_equivalent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    expected = mutate(tmp_path)["mutants"]
    monkeypatch.setattr(mutation, "_compare_natively", lambda *_: {})
    assert mutate(tmp_path)["mutants"] == expected
