"""An update of a large `crdt_map` costs as much as one of a small map, and lost updates are still repaired."""

import pytest

from impl.crdt_map import PROTOCOL
from impl.shared import joined, large_maps
from pyspec.runtime.core.effects import Receive, Request, Send, Tick
from pyspec.runtime.core.packing import pack
from pyspec.runtime.core.protocol import Setup

NODES = ("n1", "n2")
FIELDS = 4 * large_maps.LARGE


class Pair:
    """Two nodes. Messages wait in `flying` until they are delivered."""

    def __init__(self):
        self.states = {node: PROTOCOL.boot(Setup(node, NODES, {"gossip_ticks": 1}), (), 0, 0)[0] for node in NODES}
        self.flying, self.sent = [], 0
        self.ask("n1", b"HSET", b"h", *(b"%d" % (n // 2) for n in range(2 * FIELDS)))
        self.deliver()
        self.gossip()

    def step(self, node, event):
        self.states[node], effects = PROTOCOL.step(self.states[node], event)
        self.flying += [(node, one) for one in effects if isinstance(one, Send)]

    def ask(self, node, *command):
        self.step(node, Request(1, (command,)))

    def deliver(self):
        while self.flying:
            sender, send = self.flying.pop(0)
            self.sent += len(PROTOCOL.codec.encode(send.message))
            self.step(send.to, Receive(sender, send.message))

    def gossip(self):
        for node in NODES:
            self.step(node, Tick(0, 0))
        self.deliver()


def test_an_update_does_not_serialize_the_map(monkeypatch):
    pair, packed = Pair(), []
    for module in (joined, large_maps):
        monkeypatch.setattr(module, "pack", lambda value: packed.append(pack(value)) or packed[-1])
    pair.sent = 0
    for _ in range(3):
        pair.step("n2", Tick(0, 0))  # its digest crosses the update
        pair.ask("n1", b"HINCRBY", b"h", b"7", b"1")
        pair.deliver()
        pair.gossip()
    assert sum(map(len, packed)) < 1000 and pair.sent < 12_000


@pytest.mark.parametrize("command", [(b"HINCRBY", b"h", b"7", b"1"), (b"HSET", b"h", b"new", b"1"), (b"DEL", b"h")])
def test_a_lost_update_is_repaired_and_the_fingerprints_are_those_of_a_restart(command):
    pair = Pair()
    pair.ask("n2", *command)
    pair.flying.clear()
    for _ in range(FIELDS // large_maps.LARGE + 1):
        pair.gossip()
    assert pair.states["n1"].shards == pair.states["n2"].shards
    core = PROTOCOL.step.__self__
    restarted, _ = PROTOCOL.boot(Setup("n1", NODES), core.records(pair.states["n1"]), 0, 0)
    assert {core.fingerprints(state) for state in pair.states.values()} == {core.fingerprints(restarted)}
