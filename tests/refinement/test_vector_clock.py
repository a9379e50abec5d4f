"""The store with siblings refines vector_clock.pspec, and its mutants are rejected."""

from binascii import b2a_base64

import pytest

from impl.vector_clock import PROTOCOL, parsed
from pyspec.refine.checker.walks import CheckedCluster
from pyspec.runtime.core.packing import pack
from pyspec.runtime.schedule import Crash, Restart
from pyspec.runtime.simulator import Simulation
from pyspec.runtime.simulator.world import Bounds, Call, Deliver
from refinement.vector_clock import MAPPING
from tests.impl.mutants import Mutant
from tests.impl.mutants.vector_clock import MUTANTS
from tests.refinement import runs

pytestmark = pytest.mark.mutants


def test_walks_and_simulated_clusters_take_steps_of_the_specification() -> None:
    assert runs.walks(MAPPING, runs.seeds(8)) is None
    assert runs.simulations(MAPPING, runs.seeds(3)) is None


@pytest.mark.parametrize("mutant", MUTANTS, ids=[mutant.name for mutant in MUTANTS])
def test_a_bug_is_rejected(mutant: Mutant) -> None:
    with mutant.planted():
        assert runs.caught(MAPPING) is not None


def test_a_client_that_read_one_sibling_replaces_that_one() -> None:
    read = b2a_base64(pack((("n1.1", 1),)), newline=False)
    commands = ((b"SET", b"k0", b"a"), (b"SET", b"k0", b"b"), (b"SET", b"k0", b"c", read), (b"GET", b"k0"))
    checked = CheckedCluster(MAPPING, Bounds(MAPPING.nodes, calls=tuple((command, 1) for command in commands)))
    place = checked.start()
    for command in commands:
        place, _ = checked.take(place, Call("n1", command))
        while place.world.network:
            place, _ = checked.take(place, Deliver(*place.world.network[0]))
    context, values = place.world.replies[-1][1][0]
    assert values == (b"b", b"c") and place.world.machines["n3"].state.held(b"k0") == place.world.machines[
        "n1"
    ].state.held(b"k0")
    assert parsed(context) == (("n1.1", 3),)


def test_what_a_node_has_missed_is_kept_for_it_and_handed_over() -> None:
    faults = ((0.5, Crash("n3")), (4.0, Restart("n3")))
    run = Simulation(PROTOCOL, MAPPING.nodes, 7, faults, {"patience_ms": 600, "gossip_bytes": 40})
    for number in range(5):
        run.at(1_000_000 + number, lambda number=number: run.call(1, "n1", (b"SET", b"k%d" % number, b"v")))
    run.run(3)
    assert len(run.hosts["n1"].node.state.missed["n3"]) == 5
    run.run(7)
    assert not run.hosts["n1"].node.state.missed["n3"]
    assert len(run.hosts["n3"].node.state.items()) == 5
