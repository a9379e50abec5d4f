"""`x in TYPE` for types with more values than anybody would list, as TypeOK says it in TLA+."""

from collections.abc import Callable

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.check import search
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.model.traces.result import CheckResult
from pyspec.native.search import engine

pytestmark = pytest.mark.compiler

TEXT = """protocol typed
type V = 0..99
record Row(key: V, log: seq[V, 9])
record Pair(row: Row, flags: (bool, V))
sort Node
var m: map[Node, 0..200] = {n: 0 for n in Node}
var s: set[0..200] = {}
var q: seq[0..200, 5] = []
var row: Pair = Pair(Row(0, []), (true, 0))
action go(n: Node, by: {1}..{2}):
    m[n] = by
    s = {by}
    q = [by, by]
    row = Pair(Row(0, [99]), (false, 1))
invariant maps: m in map[Node, V]
invariant sets: s in set[V]
invariant nested: {s} in set[set[V]]
invariant seqs: q in seq[V, 4]
invariant short: q in seq[V, 1] or len(q) == 2
invariant rows: row in Pair
invariant each: all x in {m}: x in map[Node, V]
model ci: Node = 9  symmetry off
"""


@pytest.mark.parametrize("check", [engine.check, search.check])
@pytest.mark.parametrize(
    ("low", "high", "wrong"), [(98, 99, set()), (100, 100, {"maps", "sets", "nested", "seqs", "each"})]
)
def test_the_parts_are_asked_for(check: Callable[..., CheckResult], low: int, high: int, wrong: set[str]) -> None:
    text = TEXT.replace("{1}..{2}", f"{low}..{high}").replace("Node = 9", "Node = 4")
    found = check(instantiate(load_text(text)), keep_going=True)
    assert found.error is None
    assert {p.name for p in found.properties if p.verdict == "violated"} == wrong
    assert found.engine == ("native" if check is engine.check else "python")


def test_what_cannot_be_told_by_its_parts_is_refused() -> None:
    text = "protocol p\nunion Big: A(v: set[0..99]) | B\nvar s: set[Big] = {}\ninvariant i: s in set[Big]\n"
    with pytest.raises(SpecError) as caught:
        instantiate(load_text(text))
    assert [d.code for d in caught.value.diagnostics] == ["E0714"]
