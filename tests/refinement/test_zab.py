"""Zab step by step against zab_core.pspec: the code passes and its mutants are rejected."""

import time

import pytest

from impl.shared.copies import Missing, Part
from impl.zab import Propose
from pyspec.refine.checker.walks import CheckedCluster
from pyspec.refine.strategies.campaign import walk_of
from pyspec.refine.strategies.exhaustive import Search
from pyspec.runtime.core.effects import Receive, Send, Tick
from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.simulator.world import Bounds
from refinement.zab import MAPPING, ZabMapping
from tests.impl.mutants.zab import MUTANTS
from tests.refinement import runs

pytestmark = pytest.mark.mutants

BY_NAME = {mutant.name: mutant for mutant in MUTANTS}


class Watched(ZabMapping):
    """With every property, at small sizes."""

    sizes = {**ZabMapping.sizes, "EPOCHS": 6, "LENGTH": 8}
    exemptions = ()


@pytest.mark.slow
def test_walks_of_the_core_are_steps_of_the_specification() -> None:
    assert runs.walks(MAPPING, runs.seeds(3)) is None


def test_simulated_clusters_take_steps_of_the_specification() -> None:
    assert runs.simulations(MAPPING, range(1)) is None


def test_a_small_configuration_has_every_property() -> None:
    mapping = Watched()
    bounds = Bounds(mapping.nodes, (("campaign", 1), ("propose", 1)))
    found = Search(mapping, bounds, "small", True, True).run(time.monotonic() + 300, 100_000)
    assert found.complete and found.failure is None and found.states > 100


@pytest.mark.parametrize(
    ("name", "kind", "title"),
    [
        ("promise_in_memory", "recovery", "do not restore its state"),
        ("hasty_promise", "hasty", "before promised is durable"),
        ("hasty_ack", "hasty", "is durable"),
        ("hasty_leader", "hasty", "is durable"),
        ("history_in_memory", "recovery", "do not restore its state"),
        ("ignores_history", "step", "lead"),
        ("ignores_epoch", "step", "lead"),
        ("promises_twice", "step", "lead"),
        ("minority_quorum", "step", "lead"),
        ("minority_commits", "step", "request"),
        ("epoch_before_history", "step", "store"),
        ("obeys_old_leader", "step", "store"),
        ("proposes_too_soon", "step", "request"),
        ("keeps_own_history", "step", "store"),
        ("takes_over_gap", "demand", "something else in place"),
        ("commits_own_history", "step", "the states differ"),
        ("snapshot_drops_tail", "recovery", "do not restore its state"),
        ("installs_snapshot_alone", "step", "store"),
    ],
)
@pytest.mark.sampled(3)
def test_a_bug_is_rejected_by_walks(name: str, kind: str, title: str) -> None:
    with BY_NAME[name].planted():
        rejection = runs.walks(MAPPING, range(12))
    assert rejection is not None
    assert rejection.kind == kind and title in rejection.title


@pytest.mark.slow
def test_acknowledgements_of_an_earlier_epoch_must_not_count() -> None:
    """It takes a leader that is elected again while one of them is still in flight: rare, but this seed has it."""
    with BY_NAME["counts_old_acks"].planted():
        rejection = runs.walks(MAPPING, range(2, 3))
    assert rejection is not None and "has acknowledged" in rejection.title


def test_walks_see_every_action_of_the_specification() -> None:
    seen = set()
    for bounds in MAPPING.walks()[:2]:
        checked = CheckedCluster(MAPPING, bounds)
        for seed in range(3):
            place = checked.start()
            for choice in walk_of(checked, seed).choices:
                place, _, moves = checked.take_with_moves(place, choice)
                seen |= {move.action for move in moves}
    assert {runner.name for runner in MAPPING.abstract.machine.runners} <= seen | MAPPING.unimplemented.keys()


def test_a_follower_asks_a_new_leader_for_a_snapshot_from_its_beginning() -> None:
    """Pieces of the old leader's have other bytes: it would refuse the rest for ever."""
    s, _ = MAPPING.protocol.boot(Setup("n1", MAPPING.nodes), (), 0, 1)
    for event in (Receive("n2", Propose(1, 16, (), 15, 14)), Receive("n2", Part(13, 0, 100, b"piece")), Tick(100, 0)):
        s, _ = MAPPING.protocol.step(s, event)
    _, effects = MAPPING.protocol.step(s, Receive("n3", Propose(2, 16, (), 15, 14)))
    assert Send("n3", Missing(0, 0, 0), False) in effects
