"""Runs a mapping's checks for a fixed amount of work, so that tests do not depend on the clock."""

import math
from random import Random

from pyspec.refine.checker.refiner import Rejection
from pyspec.refine.checker.scenario import run
from pyspec.refine.checker.walks import CheckedCluster
from pyspec.refine.mapping import ProtocolMapping
from pyspec.refine.strategies.campaign import walk_of
from pyspec.refine.strategies.chaos import random_scenario, random_single_fault
from tests import sweeps


def seeds(count: int) -> range:
    """A third of `count` seeds for each seed of the sweep."""
    rounds = sweeps.choose_seeds("cores")
    return range(rounds.start, rounds.start + math.ceil(count * len(rounds) / 3))


def walks(mapping: ProtocolMapping, seeds: range) -> Rejection | None:
    """The first rejection in the random walks with these seeds."""
    for checked in [CheckedCluster(mapping, bounds) for bounds in mapping.walks()]:
        for seed in seeds:
            rejection = walk_of(checked, seed).rejection
            if rejection is not None:
                return rejection
    return None


def simulations(mapping: ProtocolMapping, seeds: range, seconds: float = 6.0) -> Rejection | None:
    """The first rejection in the simulations with these seeds."""
    for seed in seeds:
        rejection = run(mapping, random_scenario(mapping, Random(seed), seconds)).rejection
        if rejection is not None:
            return rejection
    return None


def single_faults(mapping: ProtocolMapping, seeds: range, checked: bool = True) -> Rejection | None:
    """The first rejection in the single-fault tests with these seeds."""
    outcomes = (run(mapping, random_single_fault(mapping, Random(seed)), checked) for seed in seeds)
    return next((outcome.rejection for outcome in outcomes if outcome.rejection), None)


def caught(mapping: ProtocolMapping, rounds: int = 40) -> Rejection | None:
    """The first failed check in rounds of walks and simulations. An exception in the core or mapping does not count."""
    for seed in range(rounds):
        one = range(seed, seed + 1)
        searches = [(walks, mapping)]
        if seed % 4 == 3:
            searches += [(simulations, mapping), *((walks, mapping.of(size)) for size in mapping.other_sizes[:1])]
        for search, variant in searches:
            rejection = search(variant, one)
            if rejection is not None and not rejection.is_crash:
                return rejection
    return None
