"""Constant folding and the analysis of symmetry hide neither an error nor a state."""

import pytest

from pyspec.check.search import check
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate

COUNTER = "protocol p\ntype Key = 0..2\nvar x: 0..5 = 0\naction go:\n    when x < 5\n    x += 1\n"


@pytest.mark.parametrize(
    ("lookup", "code"), [("{k: 0 for k in Key}[x]", "E0605"), ("{k: 0 for k in bool}[6 // (3 - x) > 0]", "E0603")]
)
def test_a_lookup_in_a_constant_map_fails_if_its_key_does(lookup: str, code: str) -> None:
    result = check(instantiate(load_text(f"{COUNTER}invariant zero: {lookup} == 0\n")))
    assert result.error is not None and result.error.code == code


FIRST_ONLY = """protocol p
sort Node
type Key = (Node, bool)
var allowed: map[Key, bool] = {k: k[1] for k in Key}
var chosen: set[Node] = {}
action go:
    for n in Node:
        if allowed[(n, chosen == {})]:
            chosen += {n}
model ci: Node = 2
"""


def test_a_loop_whose_key_reads_what_it_writes_is_not_symmetric() -> None:
    assert instantiate(load_text(FIRST_ONLY)).symmetric == ()
    assert instantiate(load_text(FIRST_ONLY.replace("chosen == {}", "true"))).symmetric == ("Node",)
