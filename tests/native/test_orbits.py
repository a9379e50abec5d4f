"""A search with symmetry finds as many states as there are unlabelled structures, however they are packed."""

import pytest

from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.codegen.model import Model
from pyspec.native.codegen.orbits import plan_orbits
from pyspec.native.codegen.tuned import TunedModel
from pyspec.native.search import compiled
from pyspec.native.search.engine import check

pytestmark = pytest.mark.compiler

LINK = "action link(a in Node, b in Node):\n"
MASK = f"var edges: set[(Node, Node)] = {{}}\n{LINK}    when a != b\n    edges += {{(a, b)}}"
WIDE = f"var edges: set[(Node, Node, 0..9)] = {{}}\n{LINK}    edges += {{(a, b, 7)}}"
ROWS = f"var after: map[Node, set[Node]] = {{n: {{}} for n in Node}}\n{LINK}    after[a] += {{b}}"
POINTERS = f"var aim: map[Node, Node] = {{n: n for n in Node}}\n{LINK}    aim[a] = b"
STREAM = f"""var loops: set[Node] = {{}}
var edges: set[(Node, Node, 0..9999), 12] = {{}}
{LINK}    if a == b:
        loops += {{a}}
    else:
        edges += {{(a, b, 7)}}"""
HISTORY = """var met: set[Node] = {}
var history: seq[Node, 10] = []
action visit(n in Node):
    when len(history) < 10
    met += {n}
    history += [n]"""
MATRIX = """sort Key
var owns: set[(Node, Key)] = {}
action take(n in Node, k in Key):
    owns += {(n, k)}"""


def count_partitions(items, blocks):
    """Stirling's number of the second kind."""
    if not items or not blocks:
        return int(items == blocks)
    return blocks * count_partitions(items - 1, blocks) + count_partitions(items - 1, blocks - 1)


def count_histories(nodes):
    return sum(count_partitions(length, blocks) for length in range(11) for blocks in range(nodes + 1))


def make_instance(body, sizes):
    return instantiate(load_text(f"protocol p\nsort Node\n{body}\nmodel m: {sizes}\n"))


#: The numbers are from the OEIS: A000273 (digraphs), A000595 (relations), A001372 (mappings), A028657 (matrices).
CASES = {
    "mask": (MASK, "Node = 5", 9608, set()),
    "wide mask": (WIDE, "Node = 4", 3044, set()),
    "map of masks": (ROWS, "Node = 4", 3044, set()),
    "elements as values": (POINTERS, "Node = 5", 47, set()),
    "a large group": (POINTERS, "Node = 6", 130, None),
    "stream": (STREAM, "Node = 3", 104, {"edges"}),
    "stream with many ties": (STREAM, "Node = 4", 3044, {"edges"}),
    "more rows than fit": (HISTORY, "Node = 3", count_histories(3), set()),
    "a rest in one word": (HISTORY, "Node = 5", count_histories(5), {"history"}),
    "two sorts": (MATRIX, "Node = 3, Key = 3", 36, set()),
}


@pytest.mark.parametrize(("body", "sizes", "orbits", "rest"), CASES.values(), ids=CASES)
def test_each_orbit_counts_once(body, sizes, orbits, rest):
    instance = make_instance(body, sizes)
    plan = plan_orbits(Model(instance, True).symmetry)
    assert (plan and plan.rest) == rest
    result = check(instance, fallback=False, draft=True, threads=2, recheck=orbits < 200)
    assert result.distinct == orbits


def test_orbits_count_once_after_spilling():
    instance = make_instance(HISTORY.replace("10", "13"), "Node = 3")
    orbits = sum(count_partitions(length, blocks) for length in range(14) for blocks in range(4))
    assert check(instance, fallback=False, draft=True, memory=1).distinct == orbits


@pytest.mark.parametrize("saver", [Model, TunedModel, compiled.IncrementalModel])
def test_a_search_resumes_with_the_fingerprints_that_it_began_with(saver, tmp_path, monkeypatch):
    instance = make_instance(MASK, "Node = 5")
    with monkeypatch.context() as patched:
        patched.setattr(compiled, "IncrementalModel", saver)
        assert check(instance, draft=True, threads=1, checkpoint=str(tmp_path), max_states=500).distinct < 9608
    result = check(instance, draft=True, resume=str(tmp_path))
    assert result.distinct == 9608
    assert not result.warnings
