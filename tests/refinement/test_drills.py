"""With one fault at most, mistakes show that retries and elections would hide."""

import pytest

from impl.replica_set import ReplicaSet
from impl.runtime.schedule import FullDisk, Restart
from impl.runtime.simulator import Simulation
from refinement.__main__ import find, protocols
from tests.impl.mutants import edited
from tests.refinement import hold

MISTAKES = {
    "is not answered within": edited("waits_for_a_pull", ReplicaSet, "order", "self.feed(turn)", "pass"),
    "is refused": edited("never_writes", ReplicaSet, "request", "turn.s.role == PRIMARY", "False"),
    "for no reason": edited("hears_nobody", ReplicaSet, "on_pull", "s.heard |= {sender}", "pass"),
    "nobody has taken over": edited("stays_secondary", ReplicaSet, "on_step_up", "self.stand(turn)", "pass"),
    "still leads": edited("leads_alone", ReplicaSet, "tick", "self.step_down(turn)", "pass"),
}


@pytest.mark.parametrize("protocol", [name for name in protocols() if find(name).clustered])
@pytest.mark.sampled(4)
def test_the_code_as_it_is_passes(protocol):
    assert hold.drills(find(protocol), hold.seeds(3)) is None


@pytest.mark.parametrize("said", MISTAKES)
@pytest.mark.sampled(2)
def test_a_mistake_is_found(said):
    with MISTAKES[said].planted():
        assert said in hold.drills(find("replica_set"), range(40)).title


def test_a_node_whose_disk_is_full_acknowledges_nothing_and_comes_back():
    run = Simulation(find("crdt_counter").protocol, ("n1",), 1, ((0.5, FullDisk("n1")), (1.5, Restart("n1"))))
    calls = []
    for _ in range(3):
        calls.append(run.call(1, "n1", (b"INCR", b"a")))
        run.run(1)
    assert [call.result for call in calls] in ([1, None, 2], [1, None, 3])
