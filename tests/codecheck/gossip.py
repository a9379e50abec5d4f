"""A small program without a specification, and its adapter."""

from types import SimpleNamespace

import pyspec
from pyspec.codecheck.adapter import prepare
from pyspec.codecheck.injecting.nemesis import Nemesis
from pyspec.codecheck.recording.execution import Run
from pyspec.codecheck.schedule import Schedule


class Gossip:
    """Each node spreads the largest number that it knows."""

    period, resends = 0.1, True

    def start(self, me):
        node = SimpleNamespace(me=me, value=0)
        me.on_message = lambda sender, value: self.receive(node, value)
        if self.resends:
            me.every(self.period, lambda: self.spread(node))
        return node

    def receive(self, node, value):
        node.value = max(node.value, value)

    def spread(self, node):
        for peer in node.me.peers:
            node.me.send(peer, node.value)

    def client(self, node, random):
        node.value += 1
        self.spread(node)

    def finish(self, nodes):
        assert len({node.value for node in nodes.values()}) == 1, "the nodes differ"


def gossip(members=None, **options):
    return pyspec.implements(**{"steps": 150, **options})(type("Adapter", (Gossip,), members or {}))


def explored(cls, seed, nemesis=Nemesis):
    found = Run(prepare(cls), Schedule(seed, 0.3, 4.0))
    return found.execute(nemesis(found, seed, 0).attach)
