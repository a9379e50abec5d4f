"""Initial values that depend on those of other variables."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.lang.queries.lints import lint
from tests.native.meanings import judged, violated

pytestmark = pytest.mark.compiler


def test_a_value_depends_on_what_is_chosen() -> None:
    text = """protocol p
const N: int = 2
var a: 0..3 in 0..3
var b: 0..4 = a + 1
var c: 0..N in 0..a if a < 2 else {0}
var d: 0..9 = twice(b) if c == 0 else 0
var e: 0..9 = f
var f: 0..9 = N
def twice(x: int): x + a
action stay: a = a
invariant next: b == a + 1 and c <= a and e == 2
invariant through_a_function: d == (a + 1 + a if c == 0 else 0)
invariant never: c == 0
"""
    assert violated(text) == {"never"}
    assert judged(text).distinct == 1 + 2 + 1 + 1, "c is 0, or for a = 1 also 1"
    assert lint(load_text(text)) == [], "`f` is read: `e` begins with its value"


ROLE = """protocol p
var most: 0..6 = sum(n.x for n in Node)
role Node:
    stable x: 0..2 in 0..2
    stable disk: 0..2 = 1
    cache: 0..2 = disk
    copy: 0..2 = cache
    start: 0..2 = x
    me: Node = self
    action write:
        when disk < 2
        disk += 1
    action forget: cache = 0
    action drop: copy = 0
invariant own: all n in Node: n.me == n and n.start == n.x
invariant summed: most == sum(n.x for n in Node)
step stays: all n in Node: n.copy' <= n.copy
"""


def test_fields_depend_on_fields_of_their_node() -> None:
    text = ROLE + "model ci: Node = 2\nmodel crashing: Node = 1, crashes <= 1\n"
    assert violated(text, "ci") == set()
    assert judged(text, "ci").distinct == (3 * 2 * 2 * 2) ** 2, "x, the disk, and what was forgotten or dropped"


def test_after_a_crash_a_field_begins_with_what_the_others_hold() -> None:
    text = ROLE + "reachable reread: exists n in Node: n.copy == 2\nmodel ci: Node = 1, crashes <= 1\n"
    assert violated(text) == {"stays"}, "a crash reads the disk, which holds 2, into the cache, and that into the copy"


def test_a_refined_protocol_may_begin_so(tmp_path) -> None:  # type: ignore[no-untyped-def]
    (tmp_path / "above.pspec").write_text("protocol above\nvar a: 0..3 in 1..2\nvar b: 0..3 = a\naction up: b = 3\n")
    low = "protocol low\nvar x: 0..3 in {0}\nvar y: 0..3 = Y\nconst Y: int = {}\naction up: y = 3\n"
    for first, wrong in ((1, set()), (2, {"refines_above"})):
        path = tmp_path / "low.pspec"
        path.write_text(low.replace("{0}", "{1}").replace("{}", str(first)) + "refines above with a = x, b = y\n")
        assert violated(path.read_text(), None, str(path)) == wrong


@pytest.mark.parametrize(
    ("variables", "circle"),
    [
        ("var a: 0..3 = b\nvar b: 0..3 = f()\ndef f(): a\n", "a -> b -> a"),
        ("role Node:\n    x: 0..3 = y\n    y: 0..3 in 0..x\n", "x -> y -> x"),
        ("var a: 0..3 = a\n", "a -> a"),
    ],
)
def test_a_circle_is_refused(variables: str, circle: str) -> None:
    with pytest.raises(SpecError, match=f"depend on one another: {circle}") as caught:
        load_text("protocol p\n" + variables)
    assert [d.code for d in caught.value.diagnostics] == ["E0423"]


def test_the_network_is_no_initial_value() -> None:
    with pytest.raises(SpecError) as caught:
        load_text("protocol p\nmessage M\nnetwork set\nvar a: set[M] = network.M\n")
    assert {d.code for d in caught.value.diagnostics} == {"E0207"}
