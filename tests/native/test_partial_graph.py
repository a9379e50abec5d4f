"""Liveness among the first states of an unfinished search: a violation is real, and nothing else is claimed."""

import pytest

from pyspec import run
from pyspec.check import search
from pyspec.check.temporal import partial_graph
from pyspec.check.temporal.lasso import confirmed
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine
from pyspec.native.search import engine, liveness
from tests.native.random_liveness import random_text

ENGINES = [pytest.param(engine.check, marks=pytest.mark.compiler, id="native"), pytest.param(search.check, id="python")]
RETRIES = """protocol retries
var asked: bool = false
var misses: 0..{most} = 0
fair action ask:
    when not asked
    asked = true
{fair}action drop:
    when asked and misses < {most}
    asked = false
    misses += 1
invariant counted: misses >= 0
liveness served: {formula}
"""
FORMULAS = ["asked leads to not asked", "always (asked implies eventually (not asked and eventually asked))"]


def write_retries(fair="", formula=FORMULAS[0], most=2_000_000_000):
    return RETRIES.format(fair=fair, formula=formula, most=most)


def list_verdicts(result):
    return {prop.name: prop.verdict for prop in result.properties}


@pytest.mark.parametrize("formula", FORMULAS)
@pytest.mark.parametrize("check", ENGINES)
def test_a_fair_cycle_is_found_when_the_budget_runs_out(check, formula):
    result = check(instantiate(load_text(write_retries(formula=formula))), max_states=300)
    assert list_verdicts(result) == {"counted": "incomplete", "served": "violated"}
    assert len(result.properties[1].trace) == 1


@pytest.mark.parametrize("formula", FORMULAS)
@pytest.mark.parametrize("check", ENGINES)
def test_a_run_does_not_stop_where_the_search_did(check, formula):
    result = check(instantiate(load_text(write_retries("fair ", formula))), max_states=300)
    assert list_verdicts(result) == {"counted": "incomplete", "served": "incomplete"}


@pytest.mark.parametrize("check", ENGINES)
def test_a_state_whose_step_fails_is_no_place_to_stop(check):
    text = "protocol p\nvar x: 0..9 = 0\nfair action go:\n    x += 1\nliveness l: eventually x < 0\n"
    assert list_verdicts(check(instantiate(load_text(text)), max_states=10))["l"] == "incomplete"


@pytest.fixture
def early_pauses(monkeypatch):
    monkeypatch.setattr(liveness, "FIRST_PAUSE", 0.01)
    monkeypatch.setattr(search, "FIRST_PAUSE", 10)


@pytest.mark.usefixtures("early_pauses")
@pytest.mark.parametrize("check", ENGINES)
def test_a_search_without_a_budget_ends_at_a_fair_cycle(check):
    result = check(instantiate(load_text(write_retries())), threads=1)
    assert list_verdicts(result) == {"counted": "incomplete", "served": "violated"}
    assert result.partial and result.stopped_by is None


@pytest.mark.usefixtures("early_pauses")
@pytest.mark.parametrize("asked", [{"keep_going": True}, {}])
def test_a_search_that_must_see_every_state_does_not_end_at_a_cycle(asked, tmp_path):
    expects = "" if asked else "model ci:\n    expect violated served\n"
    (tmp_path / "retries.pspec").write_text(write_retries(most=50) + expects)
    (report,) = run.check(tmp_path / "retries.pspec", engine="python", **asked).reports
    assert [prop["verdict"] for prop in report["properties"]] == ["holds", "violated"]


@pytest.mark.compiler
def test_a_graph_that_does_not_fit_is_examined_in_part(monkeypatch):
    monkeypatch.setattr(liveness.Budget, "bytes", lambda _: 50_000)
    monkeypatch.setattr(liveness, "LARGEST", 100)
    result = engine.check(instantiate(load_text(write_retries(most=2_000))), threads=1)
    assert list_verdicts(result) == {"counted": "holds", "served": "violated"}


@pytest.mark.parametrize("check", ENGINES)
def test_every_violation_in_a_part_is_one_of_the_whole(check, monkeypatch):
    monkeypatch.setattr(partial_graph, "SMALLEST", 3)
    violations = 0
    for seed in range(200, 206):
        instance = instantiate(load_text(random_text(seed)))
        whole = list_verdicts(search.check(instance))
        for most in (4, 12):
            part = check(instance, max_states=most, threads=1)
            for prop, result in zip(instance.spec.properties, part.properties, strict=True):
                assert result.verdict in (whole[prop.name], "incomplete"), random_text(seed)
                if result.trace is not None and part.stopped_by:
                    trace = result.trace
                    states = [step.state for step in trace.steps]
                    states = states[:-1] if len(states) - trace.loop_start > 1 else states
                    values = tuple(value for _, value in trace.failing.params)
                    confirmed(Machine(instance), prop, values, states, trace.loop_start)
                    violations += 1
    assert violations > 5


def test_no_part_is_begun_that_would_take_far_longer_than_the_search(monkeypatch):
    sizes = []
    monkeypatch.setattr(partial_graph.time, "process_time", lambda: 10 + sum(sizes) / 1000)
    partial_graph.find_violations(lambda size: sizes.append(size) or [], 1_000_000, None)
    assert sizes == [64, 256, 1024, 4096]
