"""Refinement between protocols, in both engines: one that holds, a flaw that breaks it, a wrong initial state."""

from pathlib import Path

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.check.search import check
from pyspec.check.statemodel import StateModel
from pyspec.lang import load_spec, load_text
from pyspec.model.instances.instance import instantiate
from pyspec.model.traces.result import CheckResult, PropertyResult
from pyspec.native.search import engine

pytestmark = pytest.mark.compiler

ABSTRACT = """protocol counter
type Count = 0..4
const Step: int = 1
var count: Count = 0
action tick:
    when count < 4
    count += Step
"""

CONCRETE = """protocol two_halves
sort Half
var done: map[Half, 0..2] = {{h: {start} for h in Half}}
flaw jumps violates refines_counter
action work(h: Half):
    when done[h] < 2
    done[h] += 2 if jumps else 1
refines counter with count = sum(done[h] for h in Half), Step = 1
model ci: Half = 2
"""


def run(tmp_path: Path, concrete: str, *flaws: str, native: bool = True) -> CheckResult:
    (tmp_path / "counter.pspec").write_text(ABSTRACT)
    (tmp_path / "two_halves.pspec").write_text(concrete)
    instance = instantiate(load_spec(tmp_path / "two_halves.pspec"), None, {}, flaws)
    return engine.check(instance, symmetry=False, draft=True) if native else check(instance, symmetry=False)


def the(result: CheckResult) -> PropertyResult:
    return next(p for p in result.properties if p.name == "refines_counter")


@pytest.mark.parametrize("native", [True, False])
def test_holds(tmp_path: Path, native: bool) -> None:
    result = run(tmp_path, CONCRETE.format(start=0), native=native)
    assert (the(result).verdict, result.distinct) == ("holds", 9)


@pytest.mark.parametrize("native", [True, False])
def test_a_step_of_two_is_no_abstract_step(tmp_path: Path, native: bool) -> None:
    result = run(tmp_path, CONCRETE.format(start=0), "jumps", native=native)
    trace = the(result).trace
    assert the(result).verdict == "violated" and trace is not None and len(trace) == 1


def test_the_explanation_names_the_nearest_action(tmp_path: Path) -> None:
    result = run(tmp_path, CONCRETE.format(start=0), "jumps", native=False)
    trace = the(result).trace
    assert trace is not None
    story = "\n".join(trace.explanation())
    assert "count: 0 -> 2" in story and "nearest action of counter: tick" in story


@pytest.mark.parametrize("native", [True, False])
def test_the_initial_state_must_fit(tmp_path: Path, native: bool) -> None:
    result = run(tmp_path, CONCRETE.format(start=1), native=native)
    trace = the(result).trace
    assert the(result).verdict == "violated" and trace is not None and len(trace) == 0


def test_an_unmapped_variable_is_an_error(tmp_path: Path) -> None:
    text = CONCRETE.format(start=0).replace("count = sum(done[h] for h in Half), ", "")
    with pytest.raises(SpecError) as caught:
        run(tmp_path, text)
    assert [d.code for d in caught.value.diagnostics] == ["E0422"]


@pytest.mark.parametrize("native", [True, False])
def test_a_mapping_without_a_value_at_the_start_is_an_error_of_the_specification(tmp_path: Path, native: bool) -> None:
    concrete = CONCRETE.format(start=0).replace("sum(", "(choose n in 1..4 where n > 4) + sum(")
    error = run(tmp_path, concrete, native=native).error
    assert error is not None
    assert error.code == "E0607"


LOOPS = {
    "every key": "for n in Node: seen[n] = min(2, seen[n] + 1)",
    "a guard": "for n in Node:\n        when seen[n] < 2\n        seen[n] += 1",
    "some keys": "for n in {n in Node where seen[n] < 2}:\n        if n == first(Node): seen[n] += 1",
    "a choice": "for n in Node:\n        any k in seen[n]..2\n        seen[n] = k",
    "a running total": "for n in Node:\n        total = min(3, total + seen[n] + 1)\n        seen[n] = total % 3",
    "nested": "for n in Node:\n        for m in Node - {n}: seen[n] = low(m)\n    when total < 3\n    total += 1",
}
STATE = """ordered sort Node
var seen: map[Node, 0..2] = {n: 0 for n in Node}
var total: 0..3 = 0
def low(n: Node) -> int: min(2, seen[n] + 1)
"""


def steps_of(text: str) -> set[tuple[object, object]]:
    """Every step that changes a reachable state, as the interpreter executes it."""
    model = StateModel(instantiate(load_text(text)))
    found, todo = set(), list(model.initial())
    seen = set(todo)
    while todo:
        state = todo.pop()
        for _, after in model.successors(state):
            found |= {(repr(state), repr(after))} if after != state else set()
            if after not in seen:
                seen.add(after)
                todo.append(after)
    return found


@pytest.mark.parametrize("abstract", LOOPS)
def test_an_abstract_action_with_a_loop_allows_the_steps_that_it_takes(tmp_path: Path, abstract: str) -> None:
    def text(name: str, loop: str) -> str:
        return f"protocol {name}\n{STATE}action go:\n    {LOOPS[loop]}\nmodel ci: Node = 2\n"

    (tmp_path / "counter.pspec").write_text(text("counter", abstract))
    for concrete in LOOPS:
        (tmp_path / "own.pspec").write_text(text("own", concrete) + "refines counter\n")
        instance = instantiate(load_spec(tmp_path / "own.pspec"))
        included = steps_of(text("own", concrete)) <= steps_of(text("own", abstract))
        assert the(check(instance)).verdict == ("holds" if included else "violated"), concrete
        if concrete == "every key":
            assert the(engine.check(instance, draft=True)).verdict == ("holds" if included else "violated")


def test_a_loop_over_nodes_keeps_symmetry_and_is_explained_by_its_result(tmp_path: Path) -> None:
    state = STATE.replace("ordered ", "")
    loop = "action go:\n    for n in Node: seen[n] = {}\nmodel ci: Node = 1\n"
    (tmp_path / "counter.pspec").write_text(f"protocol counter\n{state}{loop.format('min(2, seen[n] + 1)')}")
    (tmp_path / "own.pspec").write_text(f"protocol own\n{state}{loop.format(2)}refines counter\n")
    instance = instantiate(load_spec(tmp_path / "own.pspec"), None, {"Node": 2})
    assert list(instance.symmetric) == ["Node"]
    text = the(check(instance)).trace.text()
    assert "go(), which gives\n" in text
    assert text.rstrip().endswith("seen = {Node1: 1, Node2: 1}")
