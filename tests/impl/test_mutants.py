"""Every known mistake is caught: by the statements of the paper, by hostile runs, or beside a specification."""

from collections.abc import Callable

import pytest

from refinement.multi_paxos import MAPPING as PAXOS
from refinement.redis_lock import MAPPING as LOCKS
from tests.impl import hunts
from tests.impl.mutants import Mutant, crdt_set, multi_paxos, raft, redis_lock
from tests.refinement import hold

Hunt = Callable[[int], None]


def hunt_lock_walks(seed: int) -> None:
    """Walks beside the specification: who may vote, obey and answer shows in single steps."""
    rejection = hold.walks(LOCKS, range(10 * seed, 10 * seed + 10))
    if rejection is not None:
        raise rejection


def hunt_paxos_walks(seed: int) -> None:
    """Walks beside the specification."""
    rejection = hold.walks(PAXOS, range(10 * seed, 10 * seed + 10))
    if rejection is not None:
        raise rejection


#: For each protocol its mistakes, and the ways to find them with the number of their seeds.
WAYS: dict[str, tuple[tuple[Mutant, ...], tuple[tuple[Hunt, int], ...]]] = {
    "raft": (raft.MUTANTS, ((hunts.hunt_paper, 1), (hunts.hunt_raft, 3))),
    "redis_lock": (redis_lock.MUTANTS, ((hunts.hunt_redis_lock, 6), (hunt_lock_walks, 1))),
    "multi_paxos": (multi_paxos.MUTANTS, ((hunt_paxos_walks, 1),)),
    "crdt_set": (crdt_set.MUTANTS, ((hunts.hunt_orset, 40), (hunts.hunt_crdt_set, 8))),
}

CASES = [(protocol, mutant) for protocol, (mutants, _) in WAYS.items() for mutant in mutants if not mutant.quiet]


def hunted(protocol: str) -> None:
    """Every way in turn, so that what only one of them shows is not left for the end."""
    ways = WAYS[protocol][1]
    for seed in range(max(seeds for _, seeds in ways)):
        for hunt, seeds in ways:
            if seed < seeds:
                hunt(seed)


@pytest.mark.parametrize(("protocol", "mutant"), CASES, ids=[f"{protocol}-{mutant.name}" for protocol, mutant in CASES])
@pytest.mark.sampled(5)
def test_the_mistake_is_caught(protocol: str, mutant: Mutant) -> None:
    with mutant.planted(), pytest.raises(Exception):  # noqa: B017  # a broken promise, or a core that stops itself
        hunted(protocol)


@pytest.mark.parametrize("protocol", ["raft", "redis_lock", "crdt_set"])
def test_the_code_as_it_is_passes(protocol: str) -> None:
    """In hostile runs; tests/refinement has it walk beside its specification."""
    for hunt, seeds in WAYS[protocol][1]:
        for seed in range(seeds if hunt is not hunt_lock_walks else 0):
            hunt(seed)
