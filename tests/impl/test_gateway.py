"""Reads of the shared gateway, under both protocols that prove them."""

import pytest

from impl.raft.messages import ReadAnswer
from impl.shared.ordered import Answer
from pyspec.runtime.core import protocol
from pyspec.runtime.core.effects import Receive, Reply, Request
from pyspec.runtime.schedule import Heal, OneWay
from pyspec.runtime.simulator import Simulation

NODES = ("n1", "n2", "n3")
GET = (b"GET", b"key")


@pytest.mark.parametrize(("name", "answer"), [("raft", ReadAnswer), ("multi_paxos", Answer)])
@pytest.mark.parametrize("life", [4, 5, 6])
def test_only_an_answer_to_this_life_lets_a_read_go_on(name, answer, life):
    core = protocol.find(name)
    state, _ = core.boot(protocol.Setup("n1", NODES), (), 0, 5)
    state, _ = core.step(state, Request(1, (GET,), reads=True))
    _, effects = core.step(state, Receive("n2", answer((life << 30) + 1, 0)))
    assert (Reply(1, (None,)) in effects) is (life == 5)


@pytest.mark.parametrize("name", ["raft", "multi_paxos"])
def test_a_lost_question_is_asked_again_while_writes_go_on(name):
    run = Simulation(protocol.find(name), NODES, 1)
    run.run(5)
    (leader,) = run.leaders()
    node = min({*NODES} - {leader})
    run.inject(OneWay(node, leader))
    read = run.call(1, node, GET)
    run.run(0.05)
    run.inject(Heal())
    for _ in range(15):
        run.call(2, node, (b"INCR", b"other"))
        run.run(0.2)
    assert read.returned is not None
