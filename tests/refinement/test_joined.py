"""Data types that converge, step by step against their specifications: the code passes and its mutants fail."""

from itertools import permutations
from random import Random

import pytest

from refinement import crdt_counter, crdt_map, crdt_register, xdcr
from refinement.shared.joined import JoinedMapping
from tests.impl.mutants import Mutant
from tests.impl.mutants import crdt_counter as counters
from tests.impl.mutants import crdt_map as maps
from tests.impl.mutants import crdt_register as registers
from tests.impl.mutants import xdcr as documents
from tests.refinement import runs

pytestmark = pytest.mark.mutants

MAPPINGS: dict[str, JoinedMapping] = {
    "counter": crdt_counter.MAPPING,
    "map": crdt_map.MAPPING,
    "register": crdt_register.MAPPING,
    "document": xdcr.MAPPING,
    "document by time": xdcr.BY_TIME,
}
MUTANTS = {
    "counter": counters.MUTANTS,
    "map": maps.MUTANTS,
    "register": registers.MUTANTS,
    "document": documents.MUTANTS,
}
BUGS = [(MAPPINGS[name], mutant) for name, mutants in MUTANTS.items() for mutant in mutants]


@pytest.mark.parametrize("mapping", MAPPINGS.values(), ids=MAPPINGS)
def test_walks_and_simulated_clusters_take_steps_of_the_specification(mapping: JoinedMapping) -> None:
    assert runs.walks(mapping, runs.seeds(8)) is None
    assert runs.simulations(mapping, runs.seeds(3)) is None


@pytest.mark.parametrize(("mapping", "mutant"), BUGS, ids=[f"{m.protocol.name}-{one.name}" for m, one in BUGS])
@pytest.mark.sampled(2)
def test_a_bug_is_rejected(mapping: JoinedMapping, mutant: Mutant) -> None:
    with mutant.planted():
        assert runs.caught(mapping) is not None


@pytest.mark.parametrize("mapping", MAPPINGS.values(), ids=MAPPINGS)
def test_replicas_that_heard_the_same_in_any_order_hold_the_same(mapping: JoinedMapping) -> None:
    random, kind, key = Random(1), mapping.kind, mapping.keys[0]
    for _ in range(60):
        held, said = dict.fromkeys(("n1.1", "n2.1", "n10.1")), []
        for now in range(6):
            actor, command = random.choice(list(held)), random.choice(mapping.changes)
            more = kind.run(held[actor], actor, (command[0], key, *command[2:]), random.choice((0, now)))[1]
            if more is not None:
                said.append(more)
                for other in (actor, random.choice(list(held))):
                    known = held[other]
                    held[other] = kind.load(more) if known is None else kind.join(known, kind.load(more))
        assert all(kind.join(kind.load(more), kind.load(more)) == kind.load(more) for more in said)
        ends = set()
        for order in list(permutations(said))[:: max(1, len(said))][:40]:
            end = kind.load(order[0]) if order else None
            for more in (*order[1:], *order[:2]):
                end = kind.join(end, kind.load(more))
            ends.add(None if end is None else kind.dump(end))
        assert len(ends) == 1
