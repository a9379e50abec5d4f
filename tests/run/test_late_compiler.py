"""What was computed while no C compiler worked is not taken from the cache once one does."""

from pathlib import Path

import pytest

from pyspec import run
from pyspec.native.search import build
from pyspec.run.search import runner
from pyspec.run.verbs.diagrams import Wanted, draw

pytestmark = pytest.mark.compiler

TANK = """protocol tank
flaw leaks violates sound
enum Phase: rising, topped, burst
var phase: Phase = rising
var level: 0..9999 = 0
action pour:
    when level < 9999
    level += 1
action top:
    when phase == rising and level == 9999
    phase = topped
action crack:
    when phase == topped and (level == 0 or leaks)
    phase = burst
invariant sound: phase != burst
scenario begins:
    pour
model ci
"""
MISSING, FAILING = [], [("false",)]


@pytest.fixture
def spec(tmp_path, monkeypatch):
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr("pyspec.check.driver.check_if_small", lambda instance, options: None)
    (tmp_path / "tank.pspec").write_text(TANK)
    return str(tmp_path / "tank.pspec")


@pytest.mark.parametrize("compilers", [MISSING, FAILING])
@pytest.mark.parametrize("verb", [run.check, run.flaws])
def test_a_search_is_repeated(spec, monkeypatch, compilers, verb):
    Path(spec).write_text(TANK.replace("9999", "99"))  # only the diagram needs many states
    with monkeypatch.context() as lacking:
        lacking.setattr(build, "compilers", lambda: iter(compilers))
        assert [verb(spec).to_json()["cached"] for _ in range(2)] == [False, compilers == MISSING]
    reports = [verb(spec).to_json() for _ in range(2)]
    assert [report["cached"] for report in reports] == [False, True]
    assert "W0902" not in str(reports)


def test_a_result_that_is_made_from_a_cached_one_is_repeated(spec, monkeypatch):
    with monkeypatch.context() as lacking:
        lacking.setattr(build, "compilers", lambda: iter(MISSING))
        runner.cached_or_search(runner.Request(spec), None, None)
        with_scenarios = runner.run(runner.Request(spec))
        assert with_scenarios["cached"] and with_scenarios["warnings"]
    assert "W0902" not in str(runner.run(runner.Request(spec)))


@pytest.mark.parametrize("compilers", [MISSING, FAILING])
def test_a_diagram_is_drawn_again(spec, monkeypatch, tmp_path, compilers):
    output = tmp_path / "tank.mmd"
    monkeypatch.setattr("pyspec.draw.analysis.projected.MOST_STATES", 600)
    wanted = Wanted(spec, machine=True, output=str(output))
    with monkeypatch.context() as lacking:
        lacking.setattr(build, "compilers", lambda: iter(compilers))
        assert "the native engine cannot run" in str(draw(wanted).notes)
    incomplete = output.read_text()
    assert "the native engine cannot run" not in str(draw(wanted).notes)
    assert output.read_text() != incomplete
