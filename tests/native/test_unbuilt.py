"""Sets that are not built and cases that are not checked again neither hide nor add an evaluation error."""

import pytest

from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.codegen.model import Model
from tests.native.meanings import judged

pytestmark = pytest.mark.compiler

HEAD = """protocol unbuilt
union Shape: Dot | Line(size: 0..2) | Box(depth: 0..2, size: 0..2)
union Other: Left(n: 0..2) | Right
const DOT: Shape = Dot
const LEFT: Other = Left(0)
var s: seq[0..2, 3] = [2, 0, 2]
var m: map[bool, seq[0..2, 2]] = {false: [1], true: []}
var shapes: set[Shape] = {Dot, Line(1), Box(0, 2)}
var x: 0..2000 = 1500
def items(of_seq: seq[int]): {i + 1 for i in of_seq}
def second(both: (int, seq[int])): both[1]
def current(): s
"""

TRUE = [
    "exists i in s: i == 0 or 1 // (i - 2) > 0",  # 0 comes first in canonical order, and decides
    "all v in values(m): all i in v: i in 1..x",
    "second((x, s)) == current() and len(second((0, m[false]))) == 1",
    "3 in items(s) and 2 not in items(s) and items(m[true]) == {}",
    "{k for k in shapes if k is Box and k.size == 1} == {}",
    "{k.size for k in shapes if k is not Dot} == {1, 2}",
    "all k in shapes: k is Dot or k.size > 0",
    "x in 0..x * x and x in 0..2000 and x + 501 not in 0..2000 and s != [] and m[true] == []",
    "let a = DOT: let b = LEFT: a is Dot and (b.n == 0 if b is Left else false)",
    "not exists k in shapes, i in 0..1: not (k is not Line or i > x) and k.size == 2",
]
ERRORS = {
    "exists i in s: i == 2 or 1 // i > 0": "E0603",
    "2 in {4 // i for i in s}": "E0603",
    "{4 // i for i in s} != {}": "E0603",
    "len(0..x * x) > 0": "E0608",
    "all k in shapes: k is Line or k.size > 0": "E0609",
    "all k in shapes: k is not Dot implies k.depth >= 0": "E0609",
}


def test_values(monkeypatch: pytest.MonkeyPatch) -> None:
    text = HEAD + "".join(f"invariant i{at}: {claim}\n" for at, claim in enumerate(TRUE))
    result = judged(text)
    assert result.error is None and {p.verdict for p in result.properties} == {"holds"}
    instance = instantiate(load_text(text))
    usual = Model(instance, False).write().source
    monkeypatch.setattr("pyspec.native.codegen.unbuilt._is_derived", lambda *arguments: False)
    assert usual.count("_add") < Model(instance, False).write().source.count("_add")


@pytest.mark.parametrize(("claim", "code"), ERRORS.items())
def test_errors(claim: str, code: str) -> None:
    error = judged(f"{HEAD}invariant claim: {claim}\n").error
    assert error is not None and error.code == code


def test_an_inlined_function_reads_the_state_at_its_call() -> None:
    text = f"""{HEAD}action shorten:
    let before = current()
    s = current()[1:]
    assert before == [] or len(before) == len(current()) + 1
step changes: s == [] or current()' != current()
"""
    result = judged(text)
    assert (result.verdict, result.distinct) == ("holds", 4)
