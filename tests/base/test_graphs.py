"""Strongly connected components, against their definition."""

from random import Random

from pyspec.base.graphs import find_components


def reach(edges: list[list[int]], start: int) -> set[int]:
    found = [start]
    for node in found:
        found += [target for target in set(edges[node]) if target not in found]
    return set(found)


def test_a_component_has_the_nodes_that_reach_each_other_and_follows_those_that_it_reaches() -> None:
    random = Random(0)
    for _ in range(200):
        nodes = range(random.randint(1, 9))
        edges = [random.choices(nodes, k=random.randrange(3)) for _ in nodes]
        reached = [reach(edges, node) for node in nodes]
        done: list[int] = []
        for members in find_components(nodes, edges.__getitem__):
            assert set(members) == {node for node in reached[members[0]] if members[0] in reached[node]}
            done += members
            assert reached[members[0]] <= set(done)
        assert sorted(done) == list(nodes)


def test_a_long_cycle_needs_no_recursion() -> None:
    assert list(find_components([0], lambda node: [(node + 1) % 5000])) == [list(range(5000))]
