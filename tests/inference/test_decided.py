"""The fast search alone explains the runs of a correct program."""

import pytest

from pyspec.inference import Observation
from tests.inference.raft_runs import make_checker, observe, observe_repair


@pytest.mark.parametrize("causal", [True, False])
@pytest.mark.parametrize("seeds", [range(20, 26), pytest.param(range(100), marks=pytest.mark.slow)])
def test_a_log_that_is_overwritten_in_pieces(causal, seeds):
    checker = make_checker(values="xy")
    for seed in seeds:
        assert checker.check(observe_repair(checker, seed, "xy", causal), effort=0).verdict == "accepted", seed


@pytest.mark.parametrize("seeds", [range(2), pytest.param(range(2, 20), marks=pytest.mark.slow)])
def test_random_runs_with_partitions_and_crashes(seeds):
    checker = make_checker()
    for seed in seeds:
        assert checker.check(observe(checker, seed, 400), effort=0).verdict == "accepted", seed


@pytest.mark.parametrize(("common", "stale", "piece"), [(4, 4, 3), (5, 5, 4), (3, 6, 2), (6, 3, 1)])
def test_the_step_that_fits_is_found_among_many_that_almost_do(common, stale, piece):
    """A piece with an entry too many comes close to the view, and no later message removes that entry."""
    checker = make_checker()
    views = {
        node: {"term": 0, "voted_for": None, "mode": "follower", "log": [], "commit": 0} for node in ("n0", "n1", "n2")
    }
    run = []

    def show(node, **changes):
        views[node] = views[node] | changes
        run.append(Observation(node, checker.snapshot(node, views[node]), causes=None))

    def entries(old, new=0):
        return [(1, "x")] * old + [(2, "x")] * new

    show("n0", term=1, voted_for="n0", mode="candidate")
    show("n1", term=1, voted_for="n0")
    show("n0", mode="leader", log=entries(common + stale))
    show("n1", log=entries(common))
    show("n1", term=2, voted_for="n1", mode="candidate")
    show("n2", term=2, voted_for="n1")
    show("n1", mode="leader", log=entries(common, 8))
    show("n2", log=entries(common, 1))
    show("n1", commit=common + 1)
    show("n0", term=2, voted_for=None, mode="follower")
    show("n0", log=entries(common, piece), commit=common + 1)
    assert checker.check(run, effort=0).verdict == "accepted"
