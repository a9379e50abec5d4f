"""Types on causal broadcast, step by step against their specifications: the code passes and its mutants fail."""

import pytest

from refinement import causal_crdt, crdt_op
from tests.impl.mutants import causal_crdt as accounts
from tests.impl.mutants import crdt_op as maps
from tests.refinement import runs

pytestmark = pytest.mark.mutants

MUTANTS = {crdt_op.MAPPING: maps.MUTANTS, causal_crdt.MAPPING: accounts.MUTANTS}
BUGS = [pytest.param(m, one, id=f"{m.protocol.name}-{one.name}") for m in MUTANTS for one in MUTANTS[m]]


@pytest.mark.parametrize("mapping", MUTANTS, ids=lambda mapping: mapping.protocol.name)
def test_walks_and_simulated_clusters_take_steps_of_the_specification(mapping):
    assert runs.walks(mapping, runs.seeds(8)) is None
    assert runs.simulations(mapping, runs.seeds(2)) is None


@pytest.mark.parametrize(("mapping", "mutant"), BUGS)
def test_a_bug_is_rejected(mapping, mutant):
    with mutant.planted():
        rejection = runs.walks(mapping, range(40))
    assert rejection is not None and not rejection.is_crash
