"""What a proof assumes of quorums is true of real ones: tried for one to seven elements."""

from __future__ import annotations

import itertools

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.prove.engine import Options, prove

SPEC = """protocol q
sort Node
quorum Q of Node: {kind}
var x: bool = false
action flip: x = not x
invariant common: all a, b in Q: a & b != {{}}
"""


@pytest.mark.parametrize("size", range(1, 8))
@pytest.mark.parametrize("kind", ["majority", "byzantine"])
def test_quorums_intersect(kind: str, size: int) -> None:
    quorums = instantiate(load_text(SPEC.format(kind=kind)), overrides={"Node": size}).constants["Q"]
    assert isinstance(quorums, frozenset) and quorums
    pairs = list(itertools.product(quorums, repeat=2))
    assert all(a & b for a, b in pairs)
    if kind == "byzantine":  # in more elements than may be faulty
        assert all(len(a & b) > (size - 1) // 3 for a, b in pairs)


@pytest.mark.parametrize("kind", ["majority", "byzantine"])
def test_the_axiom_is_used_and_named(kind: str) -> None:
    result = prove(load_text(SPEC.format(kind=kind)), options=Options(seconds=5, threads=1))
    assert result.verdict == "proved"
    assert any("have an element in common" in axiom for axiom in result.axioms)


@pytest.mark.parametrize(
    "text",
    [
        "quorum Q of Node = {{n} for n in Node}\nmodel ci: Node = 2",
        "quorum Q of Node\nmodel ci: Node = {a, b}  Q = {{a}, {b}}",
    ],
)
def test_listed_quorums_must_intersect_unless_an_assumption_is_about_them(text: str) -> None:
    with pytest.raises(SpecError, match="of Q do not intersect"):
        instantiate(load_text(f"protocol q\nsort Node\n{text}"))
    assert instantiate(load_text(f"protocol q\nsort Node\n{text}\nassume some: Q != {{}}")).constants["Q"]
