"""A view that a node shows again must hold again, since others may have written its variables in between."""

import random

import pytest

from pyspec.inference import Checker, Observation
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine

RESET = """
protocol reset
role Node:
    x: 0..2 = 0
    seen: 0..2 = 0
    action inc:
        when x < 2
        x += 1
    action look(p in others): seen = p.x
action reset:
    for n in Node:
        n.x = 0
        n.seen = 0
model ci: Node = {a, b}
"""
TOTAL = """
protocol total
var total: 0..2 = 0
role Node:
    x: 0..2 = 0
    action inc:
        when total < 2
        total += 1
        x += 1
model ci: Node = {a, b}
"""


def load(tmp_path, text):
    path = tmp_path / "spec.pspec"
    path.write_text(text)
    return Checker(path, {"Node": ["a", "b"]}), Machine(instantiate(load_spec(path)))


def check(checker, log):
    return checker.check([Observation(node, checker.snapshot(node, view), sent=True) for node, view in log])


def read_view(state, node):
    values = state.values()
    fields = {name.removeprefix("Node."): value for name, value in values.items() if name.startswith("Node.")}
    own = {name: next(item for key, item in cells.items() if key.name == node) for name, cells in fields.items()}
    return own | {name: value for name, value in values.items() if "." not in name}


@pytest.mark.parametrize(
    ("text", "log"),
    [
        (RESET, [("b", {"x": 2, "seen": 0}), ("a", None), ("b", {"x": 1, "seen": 0}), ("a", {"x": 0, "seen": 2})]),
        (RESET, [("b", {"x": 1}), ("a", {"x": 2}), ("a", {"x": 0})]),
        (TOTAL, [("a", {"x": 0, "total": 0}), ("b", {"x": 1, "total": 1}), ("a", {"x": 0, "total": 0})]),
    ],
    ids=["foreseen for an unseen step", "restored in another's step", "shown before"],
)
def test_an_overwritten_view_is_rejected(tmp_path, text, log):
    outcome = check(load(tmp_path, text)[0], log)
    assert (outcome.verdict, outcome.index) == ("rejected", len(log) - 1)


def test_a_node_that_is_down_does_not_change_what_it_showed(tmp_path):
    checker, _ = load(tmp_path, RESET.replace("    x:", "    stable x:"))
    views = [("a", {"x": 2}), ("b", {"x": 0}), ("b", None), ("a", {"x": 0, "seen": 2})]
    run = [Observation(node, checker.snapshot(node, view), "step" if view else "crash") for node, view in views]
    outcome = checker.check(run)
    assert (outcome.verdict, outcome.index) == ("rejected", 3)


@pytest.mark.parametrize("text", [RESET, TOTAL], ids=["reset", "total"])
def test_the_steps_of_an_accepted_run_show_its_views_in_the_interpreter(tmp_path, text):
    checker, machine = load(tmp_path, text)
    runners = {runner.name: runner for runner in machine.runners}
    names = sorted(read_view(machine.initial()[0], "a"))
    accepted = 0
    for seed in range(400):
        dice = random.Random(seed)
        views = {node: [{name: dice.choice((0, 0, 1, 2)) for name in names} for _ in "12"] + [None] for node in "ab"}
        log = [(node, dice.choice(views[node])) for node in dice.choices("ab", k=4)]
        outcome = check(checker, log)
        if outcome.verdict != "accepted":
            continue
        accepted += 1
        (state,) = machine.initial()
        for index, (node, view) in enumerate(log):
            for move in (step.move for step in outcome.steps if step.observation == index):
                (state,) = machine.runs(runners[move.rule.action.name], state, move.args)
            assert view in (None, read_view(state, node)), (seed, index, log)
    assert accepted > 10
