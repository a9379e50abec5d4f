"""Which steps a single node could not take."""

import pytest

from pyspec.lang import load_spec
from pyspec.lang.queries.locality import list_obstacles

TEXT = """protocol steps
quorum Quorum of Node: majority
message Ping(n: 0..1) from Node
var total: 0..1 = 0
ghost var seen: 0..1 = 0
def level_of(n: Node) -> 0..1: n.level
byzantine role Node:
    level: 0..1 = 0
    action step(peer in others):
        {}
    action ping:
        send Ping(level)
        level = 0
"""


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("level = level_of(self)", []),
        ("seen = peer.level", []),
        ("when exists q in Quorum: all n in q: Ping(1, from = n) in network", []),
        ("level = peer.level", ["reads"]),
        ("level = level_of(peer)", ["reads"]),
        ("peer.level = 1", ["writes"]),
        ("total = 1", ["shares"]),
        ("when Ping(1, from = peer) not in network", ["misses"]),
        ("send Ping(min(1, len(network.Ping)))", ["misses"]),
    ],
)
def test_what_keeps_a_step_from_being_local(tmp_path, body, expected):
    (tmp_path / "steps.pspec").write_text(TEXT.format(body))
    assert [obstacle.kind for obstacle in list_obstacles(load_spec(tmp_path / "steps.pspec"))] == expected
