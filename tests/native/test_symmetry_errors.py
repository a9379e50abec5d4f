"""A search with symmetry meets an evaluation error exactly if the search without it does."""

from pathlib import Path

import pytest

from pyspec.check import search
from pyspec.check.renaming import REPEATED
from pyspec.lang import load_text
from pyspec.model.instances.instance import Instance, instantiate
from pyspec.model.traces.result import CheckResult
from pyspec.native.search import engine

pytestmark = pytest.mark.compiler

#: After the first step, one node is the owner. `slot[n]!` is defined for it alone, and `spare[n]!` for the others.
OWNER = """protocol owner
sort Node
var slot: map[Node, bool?] = {}
var spare: map[Node, bool?] = {n: true for n in Node}
var owned, used: bool = false
action own(n: Node):
    when not owned
    owned = true
    slot[n] = true
    spare[n] = none
def read(n: Node): CELL[n]!
"""
USES = {
    "guard": "action use:\n    when owned and exists n in Node: read(n)\n    used = true",
    "invariant": "invariant some: owned implies not all n in Node: not read(n)",
    "step": "step some: exists n in Node: read(n)'",
    "pairs": "invariant some: owned implies exists p in {(n, 1) for n in Node}: read(p[0])",
    "goal": "reachable some: owned and exists n in Node: read(n)",
    "terminal": "deadlock free\nterminal some: exists n in Node: read(n)",
    "limit": "model cut from ci: limit owned implies exists n in Node: read(n)",
    "fold": "invariant some: owned implies fold seen = false, n in Node: seen or read(n)",
    "loop": "action use:\n    when owned\n    for n in Node:\n        when not read(n)",
}


def search_in_every_way(instance: Instance) -> list[CheckResult]:
    results = [search.check(instance, symmetry=symmetry) for symmetry in (True, False)]
    return results + [
        engine.check(instance, symmetry=symmetry, threads=1, draft=True, fallback=False) for symmetry in (True, False)
    ]


def instantiate_owner(use: str, cell: str) -> Instance:
    spec = load_text(f"{OWNER.replace('CELL', cell)}model ci: Node = 3\n{use}\n")
    return instantiate(spec, spec.models[-1])


@pytest.mark.sampled(3)
@pytest.mark.parametrize("cell", ["slot", "spare"])
@pytest.mark.parametrize("use", USES.values(), ids=USES)
def test_an_error_that_depends_on_the_order_of_the_nodes_is_found(use: str, cell: str) -> None:
    for result in search_in_every_way(instantiate_owner(use, cell)):
        assert result.error is not None and result.error.code == "E0606"
        assert result.error_trace is not None and REPEATED not in result.notes


@pytest.mark.parametrize("option", ["partial_order", "bitstate"])
def test_other_reductions_find_it_too(option: str) -> None:
    for cell in ("slot", "spare"):
        result = engine.check(instantiate_owner(USES["guard"], cell), threads=1, draft=True, **{option: True})
        assert result.error is not None and result.error.code == "E0606"


def test_a_quantifier_that_never_fails_keeps_the_reduction() -> None:
    instance = instantiate_owner("invariant some: owned implies exists n in Node: slot[n] != none and read(n)", "slot")
    assert [(result.verdict, result.distinct) for result in search_in_every_way(instance)] == [
        ("holds", 2),
        ("holds", 4),
    ] * 2


def test_an_error_that_no_order_meets_is_not_reported(tmp_path: Path) -> None:
    # The empty set comes first in every order, and decides the quantifier.
    instance = instantiate_owner("invariant some: exists s in subsets(Node): s == {} or read(only(s))", "slot")
    saved = engine.check(instance, threads=1, draft=True, checkpoint=str(tmp_path / "saved"))
    results = [*search_in_every_way(instance), saved]
    assert {(result.verdict, result.distinct) for result in results} == {("holds", 4)}
    assert [REPEATED in result.notes for result in results] == [True, False, True, False, True]


@pytest.mark.parametrize("values", ["0, 1", "1, 0"])
def test_a_goal_is_evaluated_in_the_whole_level_that_reaches_it(values: str) -> None:
    first, second = values.split(", ")
    text = f"protocol p\nvar x: 0..2 = 2\naction go:\n    either: x = {first}\n    or: x = {second}\n"
    for result in search_in_every_way(instantiate(load_text(text + "reachable one: 1 // x == 1\n"))):
        assert result.error is not None and result.error.code == "E0603"


@pytest.mark.parametrize(("values", "symmetric"), [("-3..3", True), ("0..BIG", True), ("-BIG..BIG", False)])
def test_a_sum_that_may_overflow_on_the_way_is_not_symmetric(values: str, symmetric: bool) -> None:
    text = f"""protocol p
sort Node
var load: map[Node, {values.replace("BIG", str(2**63 - 1))}] = {{n: 0 for n in Node}}
invariant balanced: sum(load[n] for n in Node) == 0
model ci: Node = 3
"""
    assert bool(instantiate(load_text(text)).symmetric) == symmetric
