"""Shorter ways to write things: several fields of one type, tuples before `where`, assignments with an operator."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from tests.native.meanings import judged, violated

pytestmark = pytest.mark.compiler

PAIRS = """protocol pairs
sort Node
record Span(low, high: 0..3, open: bool)
union Shape: Dot | Box(width, height: 0..3)
message Move(x, y: 0..1) from Node to Node
network set
var held: set[(Node, 0..2)] = {}
var moved: set[(0..1, 0..1)] = {}
action add(n: Node, k: 0..2): held += {(n, k)}
action drop:
    any (n, k) in held where k == 1
    held -= {(n, k)}
action go(n: Node): send Move(x = 1, y = 0) to n from n
action see:
    any m in network.Move
    moved = {(m.x, m.y)}
"""


def test_several_fields_have_one_type() -> None:
    claims = """invariant span: Span(1, 2, true).high == 2 and Span(low = 1, high = 2, open = false).low == 1
invariant box: all s in {Box(1, 3)}: s.width == 1 and s.height == 3
invariant one_way: moved <= {(1, 0)}
invariant never: moved == {}
model ci: Node = 2
"""
    assert violated(PAIRS + claims) == {"never"}


def test_a_tuple_is_taken_apart_before_where() -> None:
    claims = """invariant all_of: all (n, k) in held where k > 1: k == 2
invariant filter: {(n, k) in held where k > 1} == {(n, 2) for n in Node if (n, 2) in held}
invariant comprehension: {n for (n, k) in held where k == 2} == {n in Node where (n, 2) in held}
invariant counted: count((n, k) in held where k == 2) == len({n in Node where (n, 2) in held})
invariant summed: sum(k for (n, k) in held where k == 2) == 2 * count((_, k) in held where k == 2)
invariant some: held == {} or (choose (n, k) in held where k >= 0) in held
invariant nested: {(_, _) in held where {(_, _) in held where true} == {}} == {}
invariant never: {(_, k) in held where k == 2} == {}
model ci: Node = 2
"""
    assert violated(PAIRS + claims) == {"never"}


def test_before_where_stands_a_name_or_a_tuple_of_names() -> None:
    for wrong in ("{(n, 1) in held where true}", "{n + 1 in held where true}", "{n where true}"):
        with pytest.raises(SpecError) as caught:
            load_text(PAIRS + f"invariant i: {wrong} == {{}}\n")
        assert [d.code for d in caught.value.diagnostics] == ["E0113"]


def test_every_operator_assigns() -> None:
    text = """protocol numbers
var x: -50..50 = 7
action half: x //= -2
action rest: x %= 4
action twice:
    when -9 < x < 9
    x *= 3 - 1
"""
    plain = text.replace("//= -2", "= x // -2").replace("%= 4", "= x % 4").replace("*= 3 - 1", "= x * 2")
    found = judged(text)
    assert found.distinct > 5
    assert (found.distinct, found.generated) == (judged(plain).distinct, judged(plain).generated)
    with pytest.raises(SpecError) as caught:
        load_text("protocol p\nvar x: 0..3 = 2\naction half: x /= 2\n")
    assert [d.code for d in caught.value.diagnostics] == ["E0112"]
