"""Each whole-run specification alone accepts the runs of the code and rejects those of a mutant."""

from dataclasses import replace

import pytest

from impl.pbft.core import Pbft
from impl.pbft.signed.members import Roster, command_of
from impl.pbft.signed.messages import Evidence, Operation, Prepare
from impl.replica_set import ReplicaSet as Core
from pyspec.refine.checker.byzantine import Behavior, with_byzantine_nodes
from pyspec.refine.checker.refiner import Refiner, whole_run
from pyspec.refine.mapping import Step
from pyspec.runtime.core.effects import Receive
from pyspec.runtime.core.packing import pack
from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.core.signing import Keys
from pyspec.runtime.schedule import Crash, Restart
from pyspec.runtime.simulator import Simulation
from refinement import pbft, replica_set, zab
from refinement.pbft.configurations import Checkpoints, Numbers
from refinement.pbft.handover import Handover
from refinement.replica_set.terms import RaftMongo, ReplicaSet
from refinement.zab.epochs import Epochs
from tests.impl.mutants import edited
from tests.impl.mutants import pbft as byzantine
from tests.impl.mutants import zab as broadcast
from tests.refinement import runs

pytestmark = pytest.mark.mutants

KNOWN = {one.name: one for one in (*byzantine.MUTANTS, *broadcast.MUTANTS)}
STALE = edited("stale_wins", Core, "on_request_vote", " or m.last < s.oplog[-1]", "")
CASES = [
    (zab, Epochs, KNOWN["minority_quorum"], "elect"),
    (zab, Epochs, KNOWN["ignores_history"], "elect"),
    (zab, Epochs, KNOWN["proposes_too_soon"], "request"),
    (replica_set, RaftMongo, STALE, "become_primary"),
    (replica_set, ReplicaSet, STALE, "become_primary"),
    (
        replica_set,
        ReplicaSet,
        edited("alone", Core, "on_pull", "reached(s.members, s.positions)", "max(s.positions.values(), default=0)"),
        "advance_commit_point",
    ),
    (pbft, Numbers, KNOWN["no_third_phase"], "execute"),
    (pbft, Numbers, KNOWN["quorum_of_2f"], "prepare"),
    (pbft, Checkpoints, KNOWN["no_third_phase"], "execute"),
    (pbft, Checkpoints, edited("alone", Pbft, "settle", "self.quorum(turn.s, vote)", "(vote,)"), "checkpoint"),
]


@pytest.mark.parametrize(
    ("module", "whole", "mutant", "action"), CASES, ids=[f"{c[1].spec}-{c[2].name}" for c in CASES]
)
def test_a_bug_is_rejected(module, whole, mutant, action, monkeypatch):
    monkeypatch.setattr(type(module.MAPPING), "whole_runs", (whole,))
    monkeypatch.setattr(Refiner, "check", lambda self, position, *rest: position)
    with mutant.planted():
        titles = (str(runs.walks(module.MAPPING, range(seed, seed + 1))) for seed in range(40))
        assert any(title.startswith(f"step: {whole.spec}") and action in title for title in titles)


# ------------------------------------------------------------------------------------- the replacement in PBFT

SIX = pbft.MAPPING.of(6)


def evidence(node):
    return Evidence(*(Keys().sign(Prepare(node, b"", 0, 1, mark)) for mark in (b"a", b"b")))


class Cluster:
    """Four replicas and two spares; every step is kept."""

    def __init__(self):
        self.run, self.steps = Simulation(SIX.protocol, SIX.nodes, 1, options=SIX.options), []
        self.states = {name: host.node.state for name, host in self.run.hosts.items()}
        self.run.watchers.append(self.watch)

    def watch(self, node, event, effects, state):
        self.steps.append(Step(node, event, self.states[node], state, effects))
        self.states[node] = state

    def count(self, node="n3", seconds=0.2):
        call = self.run.call(1, node, (b"INCR", b"counter"))
        self.run.run(seconds)
        return call.result

    def convict(self, node):
        self.run.hosts["n3"].node.handle(Receive(node, evidence(node)))
        self.run.run(3)


def test_two_replicas_are_replaced_in_turn_and_one_that_was_away_follows():
    cluster = Cluster()
    assert cluster.count() == 1 and "spare" in cluster.count("n5").text
    cluster.run.inject(Crash("n4"))
    for node in ("n1", "n2"):
        cluster.convict(node)
    assert cluster.count(seconds=3) == 2
    for fault in (*map(Crash, SIX.nodes), *map(Restart, ("n4", "n5", "n6"))):
        cluster.run.inject(fault)
    assert cluster.count("n6", 5) == 3
    assert cluster.states["n4"].members == ("n5", "n6", "n3", "n4")


def test_nobody_is_framed_and_no_seat_stays_empty():
    state, _ = SIX.protocol.boot(Setup("n1", SIX.nodes, SIX.options), (), 0, 1)
    true = evidence("n2")
    for other, taken in ((true.other, True), (true.one, False), (replace(true.one, digest=b"c"), False)):
        operation = Keys().sign(Operation("n4", b"", 1, pack((command_of(Evidence(true.one, other)),))))
        assert bool(SIX.protocol.step(state, Receive("n4", operation))[0].waiting) is taken
    assert not state.roster.can_replace(("n1", "n2"), "n3") and not state.roster.can_replace(("n1",), "n1")


def replacement():
    cluster = Cluster()
    cluster.convict("n1")
    cluster.count()
    assert cluster.states["n3"].handovers
    return whole_run(with_byzantine_nodes(SIX, frozenset({"n1"}), 0, Behavior()), cluster.steps)


def test_a_replacement_is_one_of_the_specification(monkeypatch):
    assert replacement() is None
    monkeypatch.setattr(type(SIX), "whole_runs", (Handover,))
    with edited("small_handover", Pbft, "settle", "self.quorum(turn.s, vote)", "(vote,)").planted():
        assert "begin" in replacement().title
    with edited("accused_keeps_voting", Roster, "members", "node == culprit", "node == 'n2'").planted():
        assert "the members" in replacement().lines[0]
