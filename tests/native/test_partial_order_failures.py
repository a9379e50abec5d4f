"""A search with partial-order reduction fails whenever the full search does."""

import pytest

from pyspec.check import search
from pyspec.check.options import SearchOptions
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.search import engine, reduced
from tests import sweeps
from tests.native import random_failures

REDUCED = SearchOptions(partial_order=True, draft=True, threads=1)

pytestmark = [pytest.mark.compiler, pytest.mark.skipif(not engine.available(), reason="there is no C compiler")]


def failures(result):
    """Everything that `check --strict` fails for."""
    if result.error:
        return {result.error.code}
    found = {one.name for one in result.properties if one.verdict == "violated"}
    if result.verdict == "holds" and not result.partial:
        found |= {f"{one.name} never fires" for one in result.actions if not one.fired}
        found |= {f"{one.code} in line {one.span.line}" for one in result.warnings}
    return found


def both(text, **options):
    """The result of the interpreter's full search, and that of the reduced search."""
    instance = instantiate(load_text(text))
    return search.check(instance, **options), engine.check(instance, REDUCED, fallback=False, **options)


def borderline(seed):
    """A random specification with capacities that are just enough, or one too small: few orders overflow then."""
    for capacity in range(1, 8):
        full = search.check(instantiate(load_text(random_failures.text(seed, capacity))), keep_going=True)
        if failures(full) != {"E0608"}:
            break
    return random_failures.text(seed, max(capacity - (seed % 3 > 0), 1))


@sweeps.run_each("partial_order_failures")
def test_random_specifications_fail_as_in_the_full_search(seed):
    full, found = both(borderline(seed), keep_going=seed % 2 == 0)
    assert found.verdict == full.verdict
    assert failures(found) == failures(full)


def steps(declarations, *bodies):
    """A specification with one action for each body, which can be taken once."""
    lines = ["protocol p", *declarations.split("; ")]
    for number, body in enumerate(bodies):
        lines.append(f"var done{number}: bool = false")
        lines += random_failures.action(
            f"a{number}", [f"when not done{number}", *body.split("; "), f"done{number} = true"]
        )
    return "\n".join([*lines, ""])


def queue(name, items):
    """A queue with room for two, a producer of so many items, and a consumer."""
    declared = [f"var {name}: seq[0..1, 2] = []", f"var sent_{name}: 0..3 = 0"]
    take = random_failures.action(f"take_{name}", [f"when len({name}) > 0", f"{name} = tail({name})"])
    put = random_failures.action(f"put_{name}", [f"when sent_{name} < {items}", f"sent_{name} += 1", f"{name} += [1]"])
    return "\n".join([*declared, *take, *put, ""])


def queues(*items):
    return "protocol p\n" + "".join(queue(f"q{number}", count) for number, count in enumerate(items))


FLAG = "var flag: bool = false"
#: One process fails in its third step, another in its second; the reduction runs the first process to its end.
TWO_FAILURES = ("pass", "when done0", "when done1; x = 1 // x", "pass", "when done3; assert false")
CASES = {
    "a queue": (queues(3), "E0608"),
    "the first of many queues": (queues(3, 2, 2, 2), "E0608"),
    "the last of many queues": (queues(2, 2, 2, 3), "E0608"),
    "a set that loses another element": (
        steps("var s: set[0..2, 1] = {0}", "s -= {0}", "pass", "when done1; s += {1}"),
        "E0608",
    ),
    "a bag that loses another element": (
        steps("var b: bag[0..2, 1] = bag(0)", "b -= bag(0)", "pass", "when done1; b += bag(1)"),
        "E0608",
    ),
    "an addition in a run that a guard ends": (
        steps(f"var s: set[0..2, 1] = {{}}; {FLAG}", "flag = true", "when not flag; s += {0}; when done1", "s += {1}"),
        "E0608",
    ),
    "an addition in a run that a later turn of a loop ends": (
        steps(
            f"var s: set[0..2, 1] = {{}}; {FLAG}",
            "flag = true",
            "when not flag; for k in {0} | ({1} if not flag else {}):;     when k == 0;     s += {k}",
            "s += {2}",
        ),
        "E0608",
    ),
    "an error beside a constant field": (
        steps(
            f"record R(a: 0..1, b: 0..1); var x: 0..1 = 1; {FLAG}",
            "flag = true",
            "when not flag; when R(1, 1 // x).a == 1; when done1",
            "x = 0",
        ),
        "E0603",
    ),
    "an implication that only the last state tests": (
        steps(f"{FLAG}; step s: (flag implies flag) and (flag' or not flag)", "flag = true"),
        "U0801 in line 3",
    ),
    "an error in a goal that another order reaches first": (
        steps(
            f"{FLAG}; var x: 0..1 = 1; reachable g: flag or 1 // x > 1",
            *("pass", "when done0", "when done1; flag = true", "x = 0"),
        ),
        "E0603",
    ),
    "the nearer of two errors": (steps("var x: 0..1 = 0", *TWO_FAILURES), "E0611"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_failure_that_only_some_orders_reach(case):
    text, failure = CASES[case]
    full, found = both(text)
    assert failures(found) == failures(full) == {failure}


def test_an_implication_that_only_an_invisible_step_tests_is_not_called_vacuous():
    full, found = both(steps(f"{FLAG}; step s: flag and flag' implies flag", "pass", "flag = true"))
    assert failures(found) == failures(full) == set()


def test_queues_that_cannot_overflow_are_still_reduced():
    instance = instantiate(load_text(queues(*[2] * 8)))
    result = engine.check(instance, REDUCED, fallback=False)
    assert (result.verdict, result.distinct) == ("holds", 8 * 4 + 1)
    assert "no queue or pool overflows" in result.notes[1]


def test_a_budget_that_ends_the_search_for_overflows_leaves_no_verdict():
    text = (
        queues(3).replace("0..3", "0..99").replace("< 3", "< 99").replace(", 2]", ", 99]")
        + "invariant fine: sent_q0 >= 0\n"
    )
    result = engine.check(instantiate(load_text(text)), REDUCED, fallback=False, max_states=300)
    assert (result.verdict, result.stopped_by, result.properties[0].verdict) == ("incomplete", "states", "incomplete")


def test_a_failure_stands_if_the_full_search_is_too_large_to_compare(monkeypatch):
    monkeypatch.setattr(reduced, "COMPARED_STATES", 1)
    _, found = both(CASES["the nearer of two errors"][0])
    assert failures(found) == {"E0603"}
    assert "may end with another" in found.notes[-1]


def test_an_error_in_a_state_goes_before_one_in_a_step_from_the_same_level():
    text = steps(f"var x: 0..1 = 1; {FLAG}; invariant i: 1 // x > 0", "flag = true", "when flag; assert false", "x = 0")
    instance = instantiate(load_text(text))
    found = [search.check(instance), engine.check(instance, draft=True, threads=1), engine.check(instance, REDUCED)]
    assert [one.error.code for one in found] == ["E0603"] * 3
