"""`trace validate` on ITF files."""

import json

import pytest

import pyspec
from pyspec import run

LOCK = """protocol lock
sort Client
enum Phase: idle, holding
var holder: Client? = none
var phase: map[Client, Phase] = {c: idle for c in Client}
var log: seq[Client] = []
var last: int? = none
action enter(c: Client):
    when holder == none
    holder = c
    phase[c] = holding
    last = len(log)
    log = log + [c]
action leave(c: Client):
    when holder == c
    holder = none
    phase[c] = idle
model ci:
    Client = {a, b}
"""
RING = """---- MODULE Ring ----
EXTENDS Naturals, Sequences
VARIABLES n, q
Init == n = 0 /\\ q = <<>>
Next == n' = (n + 1) % 3 /\\ q' = IF n = 2 THEN <<>> ELSE Append(q, [at |-> n, of |-> {"x"}])
====
"""


def variant(tag, value=None):
    return {"tag": tag, "value": value or {"#tup": []}}


def make_quint_states(entries):
    """A run in the form of Quint 0.35, in which `a` takes the lock again and again."""
    states = []
    for step in range(2 * entries):
        is_held = step % 2 == 1
        log = ["a"] * ((step + 1) // 2)
        states.append(
            {
                "mbt::actionTaken": "enter" if is_held else "leave",
                "main::lock::holder": variant("Some", "a") if is_held else variant("None"),
                "phase": {"#map": [["b", variant("Idle")], ["a", variant("Holding" if is_held else "Idle")]]},
                "log": log,
                "last": variant("Some", {"#bigint": str(len(log) - 1)}) if log else variant("None"),
            }
        )
    return states


@pytest.fixture
def validate(tmp_path):
    def validate_document(document, encoding="utf-8", **options):
        (tmp_path / "lock.pspec").write_text(LOCK)
        (tmp_path / "run.json").write_text(json.dumps(document), encoding=encoding)
        return run.validate(tmp_path / "lock.pspec", tmp_path / "run.json", **options)

    return validate_document


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_run_of_quint_is_accepted_beyond_the_default_capacity(validate, encoding):
    assert validate({"states": make_quint_states(20)}, encoding).exit_code == 0


@pytest.mark.parametrize(
    ("index", "name", "value", "reason"),
    [
        (0, "log", ["a"], "set them with -m or -c"),
        (3, "log", ["a", "b"], 'log[2] is "b" in the trace, and "a" in the model'),
        (3, "last", variant("Some", True), "last is Some(true)"),
        (3, "last", variant("Some", "1"), 'last is Some("1")'),
        (3, "mbt::actionTaken", "leave", "no step of leave is enabled"),
    ],
)
def test_an_altered_state_is_rejected(validate, index, name, value, reason):
    states = make_quint_states(3)
    states[index][name] = value
    result = validate({"states": states})
    assert (result.exit_code, result.traces[0].events) == (1, index)
    assert reason in result.text


def test_a_loop_must_be_a_step(validate):
    assert validate({"states": make_quint_states(2), "loop": 0}).exit_code == 1
    assert validate({"states": make_quint_states(2), "loop": 3}).exit_code == 0


def test_hidden_variables_are_inferred_within_the_limit(validate):
    states = [{"last": state["last"]} for state in make_quint_states(3)]
    assert validate({"states": states}).exit_code == 0
    del states[2]
    assert validate({"states": states}).exit_code == 1
    assert validate({"states": states}, tries=1).exit_code == 3


def test_a_misspelt_variable_is_no_pass(validate):
    assert validate({"states": [{"log": [], "lats": 1}]}).exit_code == 3


@pytest.mark.parametrize(
    "document",
    [
        [],
        {"states": []},
        {"states": [1]},
        {"states": [{"x": 1}]},
        {"states": [{"log": []}, {}]},
        {"states": [{"log": []}], "loop": 1},
        *({"states": [{"log": value}]} for value in (None, 1.5, {"#bigint": "x"}, {"#map": [1]}, {"#set": 1})),
    ],
)
def test_a_malformed_file_is_an_error(validate, document):
    assert validate(document).exit_code == 2


@pytest.mark.parametrize("name", ["two_phase_commit", "lease", "Ring.tla"])
def test_saved_runs_are_accepted_but_not_backwards(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Ring.tla").write_text(RING)
    (tmp_path / "Ring.cfg").write_text("INIT Init\nNEXT Next\n")
    run.simulate(name, runs=2, steps=8, seed=1, save="runs")
    assert [trace.verdict for trace in run.validate(name, "runs").traces] == ["accepted"] * 2
    file = tmp_path / "runs/run-00001.itf.json"
    first, *rest = json.loads(file.read_text())["states"]
    file.write_text(json.dumps({"states": [first, *reversed(rest)]}))
    assert run.validate(name, "runs").exit_code == 1


def test_a_counterexample_is_a_run_only_with_its_flaw(tmp_path):
    flaw = pyspec.load("fenced_lock").instance.recipe.spec.flaws[0].name
    result = pyspec.load("fenced_lock", flaws=flaw).check(engine="python")
    trace = next(prop.trace for prop in result.properties if prop.verdict == "violated")
    (tmp_path / "trace.json").write_text(json.dumps(trace.to_itf()))
    assert run.validate("fenced_lock", tmp_path / "trace.json", flaws=flaw).exit_code == 0
    assert run.validate("fenced_lock", tmp_path / "trace.json").exit_code == 1


def test_a_case_of_several_words_is_read_and_a_rejection_has_its_place(tmp_path):
    spec, trace = tmp_path / "lease.pspec", tmp_path / "run.json"
    spec.write_text(
        "protocol lease\nenum Phase: idle, waiting_for_grant\nvar phase: Phase = idle\n"
        "action ask: phase = waiting_for_grant\n"
    )
    states = [{"phase": variant(case)} for case in ("Idle", "WaitingForGrant", "Idle")]
    trace.write_text(json.dumps({"states": states[:2]}))
    assert run.validate(spec, trace).ok
    trace.write_text(json.dumps({"states": states}))
    result = run.validate(spec, trace)
    (failure,) = result.failures
    assert (failure.file, failure.line) == (str(trace), result.traces[0].rejection.line)
    assert failure.problem.startswith(f"{trace}: rejected: no step of the specification")
