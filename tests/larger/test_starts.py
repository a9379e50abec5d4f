"""What a file lets grow, and what it claims there."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.base.source import Source
from pyspec.check.larger.ladder import fit_model, plan_ladder
from pyspec.check.larger.starts import list_starts
from pyspec.lang import load
from pyspec.run.verbs.copying import copy_specification
from tests.library import library_path

TEXT = """protocol p
bound A: int = 1
bound B: int = 2 * A
const K: int = 1
role Boss:
    busy: bool = false
    action work: busy = true
role Node:
    stable x: 0..B = 0
    y: 0..A = 0
    action set_both:
        x = min(K, B)
        y = A
invariant one: all n in Node: n.x <= B
invariant two: all n in Node: n.y <= A
model ci: Boss = 1, Node = 2
"""


def starts_of(more, name=None, text=TEXT, **overrides):
    return list_starts(load(Source("p.pspec", text + more + "\n")), name, overrides)


@pytest.mark.parametrize(
    ("more", "growing"),
    [
        ("", "A Node Node.crashes"),
        ("    keep A, Node", "Node.crashes"),
        ("    keep crashes", "A Node"),
        ("    crashes <= 0", "A Node"),
        ("    crashes <= 1, keep Node.crashes", "A Node"),
        ("    limit true", "A Node Node.crashes limit"),
        ("    limit true, keep limit, A", "Node Node.crashes"),
        ("model other: Boss = 2, Node = 2, Boss.crashes <= 1", "A Boss Boss.crashes Node"),
        ("model other: Boss = 2, Node = 2, K = 2, Boss.crashes <= 1", "A Node Node.crashes"),
        ("model other: Boss = 2, Node = 2 expect violated one", "A Node Node.crashes"),
    ],
)
def test_what_grows(more, growing):
    (start,) = starts_of(more)
    assert sorted(setting.name for setting in start.growing) == growing.split()


def test_a_hunt_starts_from_each_passing_ci_model_with_other_constants():
    more = """    keep A
model ci_same from ci: Node = 3, K = 1
model ci_other: Boss = 1, Node = 2, K = 2
model ci_wrong from ci: K = 3 expect violated one
model deep from ci: K = 4"""
    assert [(start.model.name, "A" in start.fixed) for start in starts_of(more)] == [("ci", True), ("ci_other", True)]
    assert [start.model.name for start in starts_of(more, "deep")] == ["deep"]
    assert [start.model.name for start in starts_of(more, K="5")] == ["ci"]


@pytest.mark.parametrize(
    ("other", "claims"), [("Node = 3", ("one", "two")), ("Node = 1", ("one",)), ("Node = 3, K = 2", ("one",))]
)
def test_a_skipped_claim_is_hunted_only_if_a_larger_peer_checks_it(other, claims):
    assert starts_of(f"    skip two\nmodel other: Boss = 1, {other}")[0].claims == claims


@pytest.mark.parametrize(
    ("more", "raised", "refused"),
    [
        ("assume few: len(Node) <= 2", "A = 3, Node.crashes <= 2", ["Node"]),
        ("assume few: len(Node) <= 3", "Node = 3, A = 3, Node.crashes <= 2", []),
        ("const M: map[0..A, bool] = {0: true, 1: true}", "Node = 4, Node.crashes <= 2", ["A"]),
        ("role Card of Node:\n    face: 0..99 in 0..99", "A = 3, Node.crashes <= 2", ["Node"]),
    ],
)
def test_the_other_sizes_grow_if_one_cannot(more, raised, refused):
    fitted = fit_model(list(plan_ladder(starts_of(more)))[-1], ["one"])
    assert (fitted.model.describe(), list(fitted.refused)) == (raised, refused)


def test_the_default_model_is_hunted_for_the_claims_that_it_does_not_expect_to_fail():
    starts = starts_of("    expect violated one\nmodel ci_other: Boss = 1, Node = 2, K = 2")
    assert [(start.model.name, start.claims) for start in starts] == [("ci_other", ("one", "two")), ("ci", ("two",))]


def test_each_bound_is_raised_alone_and_left_alone():
    more = "bound C: int = 1\nbound D: int = 1\nvar z: 0..C + D = 0\naction top: z = C + D"
    assert {"C = 3", "A = 3, D = 3"} <= {model.describe() for model in plan_ladder(starts_of(more))}


def test_named_elements_keep_their_names():
    starts = starts_of("", text=TEXT.replace("Node = 2", "Node = {a, Node3}"))
    assert list(plan_ladder(starts))[-1].instantiate([]).sort("Node").elements == ("a", "Node3", "Node4", "Node5")


def test_a_bare_copy_keeps_what_its_original_does(root):
    files, _ = copy_specification("mine", str(library_path("pbft")), bare=True)
    assert "\n    keep Replica\n" in files["mine.pspec"]


def test_keep_names_a_setting():
    with pytest.raises(SpecError, match="cannot keep `Nodes`"):
        starts_of("    keep Nodes")
