"""An invariant that the views violate fails a run, even if its steps cannot be inferred."""

import random

import pytest

from pyspec.inference import Checker, Observation

LEADERS = """
protocol leaders
const TERMS: int = 2
role Node:
    term: 0..TERMS = 0
    leads: bool = false
    action lead:
        when term < TERMS and term % 2 == 0
        term += 1
        leads = true
    action resign:
        when leads and term < TERMS
        term += 1
        leads = false
invariant one_leader: all a, b in Node: a.leads and b.leads and a.term == b.term implies a == b
invariant known_terms: all a in Node: exists t in 0..TERMS: a.term == t
model ci: Node = 2
"""
UNEXPLAINED = ("a", {"term": 1, "leads": False})


@pytest.fixture
def check(tmp_path):
    (tmp_path / "leaders.pspec").write_text(LEADERS)

    def check(*steps, nodes="ab", effort=1):
        checker = Checker(tmp_path / "leaders.pspec", {"Node": list(nodes)})
        run = [
            Observation(node, None, view, sent=True)
            if isinstance(view, str)
            else Observation(node, checker.snapshot(node, view))
            for node, view in steps
        ]
        return checker.check(run, effort)

    return check


def leader(node, term=3):
    return node, {"term": term, "leads": True}


def test_a_violation_after_an_undecided_step_is_reported(check):
    assert check(UNEXPLAINED, leader("a"), leader("b", 1)).verdict == "unknown"
    outcome = check(UNEXPLAINED, leader("a"), leader("b"))
    assert (outcome.verdict, outcome.invariant, outcome.index) == ("violated", "one_leader", 2)
    assert outcome.reason[0] == "the invariant one_leader is false"


def test_a_rejection_goes_first_and_the_fast_search_decides_nothing(check):
    steps = UNEXPLAINED, leader("a"), leader("b")
    assert [check(*steps, effort=effort).verdict for effort in (10**5, 0)] == ["rejected", "unknown"]


@pytest.mark.parametrize(
    "steps",
    [
        [leader("a"), ("a", "crash"), leader("b")],
        [leader("a"), ("a", "crash"), leader("b"), ("a", {"term": 0, "leads": False})],
        [leader("a"), ("a", "step"), leader("b")],
        [leader("a"), ("b", {"leads": True})],
        [leader("a"), ("b", {"term": ..., "leads": True})],
        [leader("a", 9001), leader("b", 1)],
    ],
    ids=["down", "restarted later", "unseen step", "left out", "unknown value", "beyond a bound"],
)
def test_a_state_that_is_not_known_violates_nothing(check, steps):
    assert check(UNEXPLAINED, *steps).verdict == "unknown"


def test_the_first_state_with_two_leaders_is_blamed(check):
    verdicts = set()
    for seed in range(60):
        dice = random.Random(seed)
        steps = [UNEXPLAINED]
        steps += [(dice.choice("abc"), {"term": dice.randint(2, 3), "leads": dice.random() < 0.6}) for _ in range(6)]
        states = [dict(steps[: index + 1]) for index in range(len(steps))]
        terms = [[view["term"] for view in state.values() if view["leads"]] for state in states]
        wrong = [at for at, led in enumerate(terms) if len(states[at]) == 3 and len(set(led)) < len(led)]
        outcome = check(*steps, nodes="abc")
        assert (outcome.verdict, outcome.index) == (("violated", wrong[0]) if wrong else ("unknown", 0)), seed
        verdicts.add(outcome.verdict)
    assert len(verdicts) == 2
