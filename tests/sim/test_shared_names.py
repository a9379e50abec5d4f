"""Nodes take turns between looking for a name in a folder that they share, and creating it."""

from pathlib import Path

import pytest

from pyspec.sim import Simulation


@pytest.mark.parametrize("create", [Path.touch, lambda path: path.mkdir(exist_ok=True)])
@pytest.mark.parametrize(("version", "most"), [(4, 1), (5, 2)])
def test_two_nodes_can_both_find_a_marker_absent(tmp_path, create, version, most):
    def count_claims(seed):
        marker = tmp_path / str(seed)
        claims = []

        def claim(me):
            if not marker.exists():
                create(marker)
                claims.append(me.name)

        with Simulation(["a", "b"], lambda me: me, seed, version=version) as sim:
            sim.run(1)
            sim.call("a", claim)
            sim.call("b", claim)
            sim.run(2)
        return len(claims)

    assert max(map(count_claims, range(8))) == most
