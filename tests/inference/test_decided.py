"""The fast search alone explains the runs of a correct program."""

import pytest

from tests import sweeps
from tests.inference.raft_runs import make_checker, observe, observe_repair


@pytest.mark.parametrize("causal", [True, False])
@sweeps.run_in_batches("inferred_repairs", 10)
def test_a_log_that_is_overwritten_in_pieces(causal, seeds):
    """A piece with an entry too many comes close to the view, and no later message removes that entry (seed 23)."""
    checker = make_checker(values="xy")
    for seed in seeds:
        assert checker.check(observe_repair(checker, seed, "xy", causal), effort=0).verdict == "accepted", seed


@sweeps.run_in_batches("inferred_runs", 10)
def test_random_runs_with_partitions_and_crashes(seeds):
    checker = make_checker()
    for seed in seeds:
        assert checker.check(observe(checker, seed, 400), effort=0).verdict == "accepted", seed
