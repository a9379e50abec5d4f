"""Types on causal broadcast, step by step against their specifications: clean as they are, rejected with a mistake."""

import pytest

from refinement import causal_crdt, crdt_op
from tests.impl.mutants import causal_crdt as accounts
from tests.impl.mutants import crdt_op as maps
from tests.refinement import hold

MUTANTS = {crdt_op.MAPPING: maps.MUTANTS, causal_crdt.MAPPING: accounts.MUTANTS}
MISTAKES = [pytest.param(m, one, id=f"{m.protocol.name}-{one.name}") for m in MUTANTS for one in MUTANTS[m]]


@pytest.mark.parametrize("mapping", MUTANTS, ids=lambda mapping: mapping.protocol.name)
def test_walks_and_simulated_clusters_take_steps_of_the_specification(mapping):
    assert hold.walks(mapping, hold.seeds(8)) is None
    assert hold.simulations(mapping, hold.seeds(2)) is None


@pytest.mark.parametrize(("mapping", "mistake"), MISTAKES)
def test_a_mistake_is_rejected(mapping, mistake):
    with mistake.planted():
        rejection = hold.walks(mapping, range(40))
    assert rejection is not None and rejection.kind != "stopped"
