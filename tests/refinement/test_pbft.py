"""PBFT with a Byzantine node refines pbft_messages.pspec, and its mutants are rejected."""

import hashlib
from collections.abc import Callable
from dataclasses import replace
from random import Random

import pytest

from impl.pbft.core import Prepared, PrePrepare, ViewChange
from impl.pbft.signed.clients import operation_of, request
from impl.pbft.signed.messages import Checkpoint, Operation, Prepare, Stable
from impl.pbft.signed.replica import Replica, dump
from impl.shared.timeless import STORE
from pyspec.refine.checker.byzantine import Behavior, random_byzantine_nodes, with_byzantine_nodes
from pyspec.refine.checker.refiner import Rejection
from pyspec.refine.checker.walks import CheckedCluster
from pyspec.runtime.core.effects import Receive
from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.core.signing import Keys, digest
from pyspec.runtime.simulator import world as small
from pyspec.runtime.simulator.world import Bounds
from refinement.pbft import MAPPING
from tests.impl.mutants.pbft import MUTANTS
from tests.refinement import runs

pytestmark = pytest.mark.mutants

BY_NAME = {mutant.name: mutant for mutant in MUTANTS}


def byzantine_walks(seeds: range) -> Rejection | None:
    """The first rejection in these walks, most of them with a faulty node."""
    for seed in seeds:
        rejection = runs.walks(random_byzantine_nodes(MAPPING, Random(seed)), range(seed, seed + 1))
        if rejection is not None:
            return rejection
    return None


def test_walks_with_a_faulty_node_are_steps_of_the_specification() -> None:
    assert byzantine_walks(range(4, 6)) is None


def test_a_simulated_cluster_with_a_faulty_node_serves() -> None:
    assert runs.simulations(with_byzantine_nodes(MAPPING, frozenset({"n1"}), 1), range(1), 1.5) is None


@pytest.mark.slow
def test_simulated_clusters_take_steps_of_the_specification() -> None:
    assert runs.simulations(MAPPING, runs.seeds(4)) is None
    for seed in range(4):
        assert runs.simulations(random_byzantine_nodes(MAPPING, Random(seed)), range(seed, seed + 1)) is None


@pytest.mark.parametrize(
    ("name", "kind", "title"),
    [
        ("quorum_of_2f", "step", "prepare(1) is not possible"),
        ("no_third_phase", "demand", "accepts without proof"),
        ("forgets_prepared", "message", "sends ViewChange"),
        ("ignores_view_changes", "step", "pre_prepare("),
        ("keeps_voting", "step", "the states differ"),
        ("no_high_watermark", "demand", "above its high watermark"),
        ("hasty_votes", "hasty", "before Replica.accepted is durable"),
        ("hasty_commits", "hasty", "before Replica.prepared is durable"),
        ("forgets_votes", "step", "the states differ"),
        ("forgets_certificates", "step", "the states differ"),
        ("forgets_views", "step", "the states differ"),
    ],
)
def test_a_bug_is_rejected_by_walks(name: str, kind: str, title: str) -> None:
    with BY_NAME[name].planted():
        rejection = byzantine_walks(range(12))
    assert rejection is not None
    assert rejection.kind == kind and title in rejection.title


# --------------------------------------------------------------------------------- what a faulty node may try

ROOT = Keys()


class Script:
    """A small configuration in which n1, the first primary, is faulty, and a test says what it says."""

    def __init__(self) -> None:
        orders = (("change_view", 9), ("heartbeat", 9))
        mapping = with_byzantine_nodes(MAPPING, frozenset({"n1"}), 0, Behavior(1, 1.0))
        self.checked = CheckedCluster(mapping, Bounds(MAPPING.nodes, orders, options=(("checkpoint", 2),)))
        self.place = self.checked.start()

    def say(self, message: object, *nodes: str) -> None:
        """n1 sends something to some nodes, which take it at once."""
        for node in nodes:
            world = replace(self.place.world, network=(*self.place.world.network, ("n1", node, message)))
            self.place = replace(self.place, world=world)
            self.place, _ = self.checked.take(self.place, small.Deliver("n1", node, message))

    def give(self, order: str, *nodes: str) -> None:
        """An admin command to some nodes."""
        for node in nodes:
            self.place, _ = self.checked.take(self.place, small.Give(node, order))

    def among(self, *nodes: str) -> None:
        """Everything that these nodes say to each other arrives."""
        while ways := [item for item in self.place.world.network if {item[0], item[1]} <= set(nodes)]:
            self.place, _ = self.checked.take(self.place, small.Deliver(*ways[0]))


def asked(client: str, number: int = 1) -> Operation:
    """A client's operation."""
    operation = operation_of(request(ROOT.private(client), number, ((b"INCR", b"counter"),)))
    assert operation is not None
    return operation


def prepare(operation: Operation, number: int, by: str = "n1") -> Prepare:
    """A vote in the first view."""
    return ROOT.sign(Prepare(by, b"", 0, number, digest(operation)))


def one_number_for_two() -> None:
    """The primary gives the same number to two operations, at one replica."""
    script, one, other = Script(), asked("a"), asked("b")
    script.say(PrePrepare(one, prepare(one, 1)), "n2")
    script.say(PrePrepare(other, prepare(other, 1)), "n2")


def a_contradiction_with_an_operation() -> None:
    """The same, but of the first operation the replica knows the vote only."""
    script, one, other = Script(), asked("a"), asked("b")
    script.say(prepare(one, 1), "n2")
    script.say(PrePrepare(other, prepare(other, 1)), "n2")
    assert {*script.place.world.machines["n2"].state.evidence} == {"n1"}


def an_operation_of_nobody() -> None:
    """The primary has made up an operation."""
    made_up = replace(asked("a"), number=7)
    Script().say(PrePrepare(made_up, prepare(made_up, 1)), "n2")


def votes_of_others() -> None:
    """The primary votes for all."""
    script, one = Script(), asked("a")
    script.say(PrePrepare(one, prepare(one, 1)), "n2")
    for node in ("n3", "n4"):
        script.say(replace(prepare(one, 1), by=node), "n2")


def a_certificate_of_nobody() -> None:
    """A view change tells of an operation that was never prepared; the next primary needs it for a quorum."""
    script, one = Script(), asked("a")
    votes = tuple(replace(prepare(one, 1), by=node) for node in ("n2", "n3", "n4"))
    script.say(ROOT.sign(ViewChange("n1", b"", 1, (), (Prepared(one, votes),))), "n2", "n3")
    script.give("change_view", "n2", "n3")
    script.among("n2", "n3")


def a_state_of_nobody() -> None:
    """A state that no other replica has ever had."""
    data = dump(STORE, Replica(STORE.empty, applied=2))
    votes = tuple(Checkpoint(node, b"", 0, 2, b"") for node in ("n2", "n3", "n4"))
    Script().say(Stable(votes, data), "n2")


def the_same_again() -> None:
    """The primary gives two numbers to one operation."""
    script, one = Script(), asked("a")
    for number in (1, 2):
        script.say(PrePrepare(one, prepare(one, number)), "n2", "n3", "n4")
    script.among("n2", "n3", "n4")
    assert script.place.world.machines["n2"].state.replica.applied == 2


SCRIPTS: dict[str, Callable[[], None]] = {
    "accepts_again": one_number_for_two,
    "accepts_after_leaving": a_contradiction_with_an_operation,
    "unsigned_operations": an_operation_of_nobody,
    "unsigned_votes": votes_of_others,
    "unchecked_certificate": a_certificate_of_nobody,
    "trusts_states": a_state_of_nobody,
    "repeats_operations": the_same_again,
}


@pytest.mark.parametrize("name", SCRIPTS)
def test_a_faulty_node_gets_nowhere_but_with_a_bug(name: str) -> None:
    SCRIPTS[name]()
    with BY_NAME[name].planted(), pytest.raises(Rejection):
        SCRIPTS[name]()


def test_a_client_that_believes_one_replica_sees_wrong_answers(monkeypatch) -> None:
    mapping = with_byzantine_nodes(MAPPING, frozenset({"n4"}), 1, Behavior(1, 0.0, 0.5))
    with BY_NAME["believes_one_replica"].planted():
        assert "a client accepts" in runs.simulations(mapping, range(3, 7), 0.5).title
        monkeypatch.setattr(type(MAPPING), "max_byzantine", lambda _: 0)  # then only the history tells
        rejection = runs.simulations(mapping, range(3, 7), 0.5)
    assert rejection is not None and "not linearizable" in rejection.title


@pytest.mark.slow
def test_a_replica_executes_in_a_later_view_what_it_had_executed_before_a_crash() -> None:
    assert runs.simulations(MAPPING, range(10_020, 10_021)) is None


def test_the_state_of_an_earlier_checkpoint_does_not_move_the_low_watermark_back() -> None:
    """The certificates between both are forgotten: the next view change would hide them."""

    def stable(number: int) -> Stable:
        data = dump(STORE, Replica(STORE.empty, applied=number))
        votes = [Checkpoint(node, b"", 0, number, hashlib.sha256(data).digest()) for node in ("n1", "n3", "n4")]
        return Stable(tuple(map(ROOT.sign, votes)), data)

    state, _ = MAPPING.protocol.boot(Setup("n2", MAPPING.nodes), (replace(stable(4), data=b""),), 0, 1)
    assert MAPPING.protocol.step(state, Receive("n1", stable(2)))[0].low == 4
    assert MAPPING.protocol.step(state, Receive("n1", stable(4)))[0].replica.applied == 4


def test_checkpoints_whose_votes_were_lost_become_stable() -> None:
    script = Script()
    for number, client in enumerate("ab", 1):
        script.say(PrePrepare(asked(client), prepare(asked(client), number)), "n2", "n3", "n4")
    for lost, low in ((Checkpoint, 0), ((), 2)):
        while ways := [way for way in script.place.world.network if way[1] != "n1" and not isinstance(way[2], lost)]:
            script.place, _ = script.checked.take(script.place, small.Deliver(*ways[0]))
        assert script.place.world.machines["n2"].state.low == low
        script.place = replace(script.place, world=replace(script.place.world, network=()))
        script.give("heartbeat", "n2", "n3", "n4")
