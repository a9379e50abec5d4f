"""A machine is the same with a model's `forget` rules, whether they are right or wrong."""

import pytest

from pyspec.draw.analysis import explored
from pyspec.draw.analysis.observed import observe_machines
from pyspec.draw.diagrams.machine import draw_observed, list_machines
from pyspec.draw.machines import add_machines
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate

BEATS = """protocol beats
enum Mode: deaf, heard, stale
message Beat(term: 0..3) to Node
role Node:
    term: 0..3 = 0
    mode: Mode = deaf
    action advance:
        when term < 3
        term += 1
        mode = deaf
    action beat:
        send Beat(term) to self
    on Beat(t):
        if t == term: mode = heard
        send Beat(t) to self
machine mail(n: Node):
    waiting: Beat(n.term, to = n) in network
    empty: true
model full: Node = 1
model lean from full:
    forget m in network.Beat: m.to.term > m.term
"""


def observe(text, model):
    spec = load_text(text)
    machines = list_machines(spec)
    found = observe_machines(add_machines(instantiate(spec, model), machines), machines, 1000, 1000)
    assert found[0].explored.complete
    return [(graph.nodes, graph.edges) for graph in map(draw_observed, found)], found[0].explored.count_states()


@pytest.mark.parametrize("most_in_python", [500, pytest.param(1, marks=pytest.mark.compiler)])
@pytest.mark.parametrize(
    ("old", "new", "is_used"),
    [
        ("", "", True),
        ("mode = heard", "mode = heard\n        else: mode = stale", False),
        ("mode = heard", "mode = heard\n        elif mode == deaf: mode = deaf", False),
        ("Beat(n.term, to", "Beat(0, to", False),
        ("protocol beats", "protocol beats\ninvariant few: len(network.Beat) < 9", True),
    ],
)
def test_the_arrows_are_those_of_the_full_model(monkeypatch, most_in_python, old, new, is_used):
    text = BEATS.replace(old, new)
    expected, all_states = observe(text, "full")
    monkeypatch.setattr(explored, "SMALL", most_in_python)
    drawn, states = observe(text, "lean")
    assert drawn == expected
    assert (states < all_states) == is_used
