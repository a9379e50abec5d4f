"""Multi-Paxos step by step against multi_paxos.pspec: the code passes and its mutants are rejected."""

import pytest

from impl.multi_paxos import Accept, Accepted, Alive, Prepare, Refused
from impl.shared.copies import Part
from pyspec.refine.checker.refiner import Rejection
from pyspec.refine.checker.walks import CheckedCluster
from pyspec.refine.strategies.campaign import walk_of
from pyspec.runtime.core.effects import AdminCommand, Receive
from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.simulator import world as small
from pyspec.runtime.simulator.world import Bounds
from refinement.multi_paxos import MAPPING
from tests.impl.mutants.multi_paxos import MUTANTS
from tests.refinement import runs

pytestmark = pytest.mark.mutants

BY_NAME = {mutant.name: mutant for mutant in MUTANTS}


@pytest.mark.slow
def test_walks_of_the_core_are_steps_of_the_specification() -> None:
    assert runs.walks(MAPPING, runs.seeds(10)) is None


def test_simulated_clusters_take_steps_of_the_specification() -> None:
    assert runs.simulations(MAPPING, runs.seeds(2)) is None


@pytest.mark.parametrize(
    ("name", "kind", "title"),
    [
        ("promise_in_memory", "step", "the states differ"),
        ("hasty_promise", "hasty", "before Acceptor.max_ballot is durable"),
        ("hasty_vote", "hasty", "before Acceptor.votes is durable"),
        ("silent_promise", "message", "sends Promise"),
        ("ignores_votes", "step", "does not send Accept"),
        ("recovers_last_slot", "step", "does not send Accept"),
        ("minority_quorum", "step", "become_leader"),
        ("learns_own_vote", "step", "what was not decided"),
        ("leads_unwritten", "step", "become_leader"),
        ("snapshot_drops_votes", "recovery", "do not restore its state"),
        ("repeats_batches", "demand", "should"),
        ("snapshot_without_sessions", "recovery", "differs from another node"),
    ],
)
def test_a_bug_is_rejected_by_walks(name: str, kind: str, title: str) -> None:
    with BY_NAME[name].planted():
        rejection = runs.walks(MAPPING, range(12))
    assert rejection is not None
    assert rejection.kind == kind and title in rejection.title


def test_walks_see_every_action_of_the_specification() -> None:
    seen = set()
    for bounds in MAPPING.walks()[:2]:
        checked = CheckedCluster(MAPPING, bounds)
        for seed in range(3):
            place = checked.start()
            for choice in walk_of(checked, seed).choices:
                place, _, moves = checked.take_with_moves(place, choice)
                seen |= {move.action for move in moves}
    assert {runner.name for runner in MAPPING.abstract.machine.runners} <= seen


class Script:
    """A small configuration in which a test says what happens, checked at every step."""

    def __init__(self, **options: int) -> None:
        orders = tuple((order, 9) for order in ("campaign", "propose", "compact", "heartbeat"))
        calls = (((b"GET", b"key"), 9),)
        bounds = Bounds(MAPPING.nodes, orders, calls, 3, 0, 9, instant=False, options=tuple(options.items()))
        self.checked = CheckedCluster(MAPPING, bounds)
        self.place = self.checked.start()

    def take(self, choice: small.Choice) -> None:
        """One choice."""
        self.place, _ = self.checked.take(self.place, choice)

    def give(self, node: str, *orders: str) -> None:
        """Admin commands to a node."""
        for order in orders:
            self.take(small.Give(node, order))

    def flush(self, *nodes: str) -> None:
        """What these nodes have written becomes durable."""
        for node in nodes:
            while self.place.world.machines[node].unflushed:
                self.take(small.Flush(node))

    def among(self, *nodes: str, keep: type | None = None) -> None:
        """Everything that these nodes say to each other arrives; of some messages a copy stays in flight."""
        kept = set()
        while True:
            self.flush(*nodes)
            ways = [item for item in self.place.world.network if {item[0], item[1]} <= set(nodes) and item not in kept]
            if not ways:
                return
            stays = keep is not None and isinstance(ways[0][2], keep)
            kept |= {ways[0]} if stays else set()
            self.take(small.Deliver(*ways[0], keep=stays))

    def late(self, kind: type) -> None:
        """What stayed in flight arrives."""
        for item in [item for item in self.place.world.network if isinstance(item[2], kind)]:
            self.take(small.Deliver(*item))
            self.flush(*item[:2])


def a_deposed_leader_is_asked() -> None:
    """n1 leads and is cut off; n2 takes over and writes; a client reads at n1."""
    script = Script()
    script.give("n1", "campaign")
    script.among("n1", "n2", "n3")
    script.give("n2", "campaign")
    script.among("n2", "n3")
    script.give("n2", "propose")
    script.among("n2", "n3")
    script.take(small.Call("n1", (b"GET", b"key")))


def an_old_snapshot_comes_late() -> None:
    """n3 has missed entries, gets a snapshot, goes on; then the snapshot comes once more."""
    script = Script(keep_entries=0)
    script.give("n1", "campaign")
    script.among("n1", "n2", "n3")
    script.give("n1", "propose", "propose")
    script.among("n1", "n2")
    script.take(small.Crash("n3"))
    script.take(small.Restart("n3"))
    for item in [item for item in script.place.world.network if "n3" in item[:2]]:
        if item in script.place.world.network and isinstance(item[2], Accept):
            script.take(small.Lose(*item))
    script.give("n1", "compact", "heartbeat")
    script.among("n1", "n2", "n3", keep=Part)
    script.give("n1", "propose")
    script.among("n1", "n2", "n3", keep=Part)
    script.late(Part)


def old_votes_come_late() -> None:
    """n1 leads, but only n2 remembers what it has proposed; n1 leads again with n3, and the vote of n2 comes."""
    script = Script()
    script.give("n1", "campaign")
    script.among("n1", "n2", "n3")
    script.give("n1", "propose")
    script.take(small.Crash("n1"))
    script.take(small.Restart("n1"))
    late = [item for item in script.place.world.network if item[:2] == ("n1", "n2") and isinstance(item[2], Accept)]
    script.take(small.Deliver(*late[0]))
    script.flush("n2")
    lost = [item for item in script.place.world.network if item[1] == "n3"]
    for item in lost:
        script.take(small.Lose(*item))
    script.give("n1", "campaign")
    script.among("n1", "n3")
    script.give("n1", "propose")
    script.flush("n1")
    script.late(Accepted)


def a_new_leader_meets_a_gap() -> None:
    """n1 proposes twice, and only the second proposal reaches n2, which takes over with n3."""
    script = Script()
    script.give("n1", "campaign")
    script.among("n1", "n2", "n3")
    script.give("n1", "propose", "propose")
    sent = [item for item in script.place.world.network if item[1] == "n2" and isinstance(item[2], Accept)]
    script.take(small.Deliver(*max(sent, key=lambda item: item[2].vote.slot)))
    script.give("n2", "campaign")
    script.among("n2", "n3")


SCRIPTS = {
    "leaves_gaps": a_new_leader_meets_a_gap,
    "reads_unproved": a_deposed_leader_is_asked,
    "installs_old_snapshot": an_old_snapshot_comes_late,
    "counts_old_votes": old_votes_come_late,
}


@pytest.mark.parametrize("name", SCRIPTS)
def test_a_bug_that_walks_rarely_meet_is_rejected_where_it_matters(name: str) -> None:
    SCRIPTS[name]()
    with BY_NAME[name].planted(), pytest.raises(Rejection):
        SCRIPTS[name]()


def test_a_candidate_that_is_refused_does_not_go_back_to_the_leader_it_has_missed() -> None:
    """Else it ignores all other campaigns, and where every vote is needed nobody is elected."""
    step = MAPPING.protocol.step
    s, _ = MAPPING.protocol.boot(Setup("n1", MAPPING.nodes), (), 0, 1)
    for event in (Receive("n2", Alive((1, "n2"), 0, 0)), AdminCommand("campaign"), Receive("n3", Refused((5, "n3")))):
        s, _ = step(s, event)
    assert step(s, Receive("n3", Prepare((6, "n3"), False)))[0].promised == (6, "n3")
