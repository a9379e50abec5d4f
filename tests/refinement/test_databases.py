"""The databases' replication against its specifications: the code passes and its mutants are rejected."""

from random import Random

import pytest

from impl.replica_set import Entries
from impl.shared import sessions
from impl.shared.copies import Part
from pyspec.refine.checker.walks import CheckedCluster
from pyspec.refine.strategies.steering import Steering, never_tried
from pyspec.runtime.core.effects import Receive
from pyspec.runtime.core.protocol import Setup
from refinement import binlog, galera, replica_set
from tests.impl.mutants import binlog as shipping
from tests.impl.mutants import galera as certifying
from tests.impl.mutants import replica_set as pulling
from tests.refinement import runs

pytestmark = pytest.mark.mutants

MUTANTS = {replica_set.MAPPING: pulling.MUTANTS, binlog.MAPPING: shipping.MUTANTS, galera.MAPPING: certifying.MUTANTS}
BUGS = [pytest.param(m, one, id=f"{m.protocol.name}-{one.name}") for m in MUTANTS for one in MUTANTS[m]]


@pytest.mark.parametrize("mapping", MUTANTS, ids=lambda mapping: mapping.protocol.name)
def test_walks_and_simulated_clusters_take_steps_of_the_specification(mapping):
    assert runs.walks(mapping, runs.seeds(2)) is None
    assert runs.simulations(mapping, range(1), 4.0) is None


@pytest.mark.parametrize(("mapping", "mutant"), BUGS)
@pytest.mark.sampled(3)
def test_a_bug_is_rejected(mapping, mutant):
    with mutant.planted():
        rejection = next(filter(None, (runs.walks(mapping, range(n, n + 1)) for n in range(1, 60))), None)
    assert rejection is not None and not rejection.is_crash


def steered(count):
    mapping, known, random = binlog.MAPPING, Steering(), Random(1)
    fresh = CheckedCluster(mapping, mapping.walks()[0])
    return known, next(filter(None, (known.walk(known.start(fresh, random), random) for _ in range(count))), None)


def test_coverage_guided_walks_report_what_they_did_not_reach():
    known, wrong = steered(12)
    assert wrong is None and any(start.choices for start in known.starts.values())
    assert "flush" in never_tried(binlog.MAPPING, set())
    left = never_tried(binlog.MAPPING, known.tried)
    assert "flush" not in left and any(one.startswith("impl/binlog.py:") for one in left)


def test_a_steered_walk_that_goes_wrong_is_given_from_its_beginning():
    with next(one for one in shipping.MUTANTS if one.name == "promotes_any").planted():
        assert "fail_over is not possible" in str(steered(500)[1].rejection)


@pytest.mark.parametrize(("commit", "executed"), [(1, 0), (3, 3)])
def test_a_secondary_takes_a_snapshot_only_of_entries_that_it_knows_to_be_committed(commit, executed):
    """Its sender may have rolled the others back since, and have entries of a later term in their places."""
    mapping = replica_set.MAPPING
    data = b"".join(sessions.dump(mapping.machine, sessions.Replica(mapping.machine.empty, applied=3), True))
    state, _ = mapping.protocol.boot(Setup("n2", mapping.nodes), (), 0, 1)
    for message in (Entries(1, ((0, 0), (1, 3)), commit, 0, ()), Part(3, 0, len(data), data)):
        state, _ = mapping.protocol.step(state, Receive("n1", message))
    assert state.executed == executed
