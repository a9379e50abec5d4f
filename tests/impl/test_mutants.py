"""The listed mutants of four protocols are caught by a failed check, not by an exception that they happen to raise."""

import pytest

from pyspec.refine import loading
from tests.impl import raft_node
from tests.impl.mutants import Mutant, crdt_set, multi_paxos, raft, redis_lock
from tests.refinement import runs

pytestmark = pytest.mark.mutants

MUTANTS = {
    "raft": raft.MUTANTS,
    "redis_lock": redis_lock.MUTANTS,
    "multi_paxos": multi_paxos.MUTANTS,
    "crdt_set": crdt_set.MUTANTS,
}
#: It needs more random runs than a test should take; `refine mutants` finds it.
RARE = next(mutant for mutant in raft.MUTANTS if mutant.name == "longer_log_leads")
CASES = [
    pytest.param(protocol, mutant, id=f"{protocol}-{mutant.name}")
    for protocol, mutants in MUTANTS.items()
    for mutant in mutants
    if not mutant.quiet and mutant is not RARE
]


@pytest.mark.parametrize(("protocol", "mutant"), CASES)
@pytest.mark.sampled(5)
def test_refinement_rejects_the_mutant(protocol: str, mutant: Mutant) -> None:
    with mutant.planted():
        assert runs.caught(loading.find(protocol)) is not None


def test_a_vote_for_a_longer_but_older_log_violates_the_election_restriction() -> None:
    with RARE.planted(), pytest.raises(AssertionError):
        raft_node.test_the_election_restriction_compares_terms_before_lengths()
