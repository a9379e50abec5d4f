import json

from dotted_store import Replica

import pyspec


@pyspec.implements("vector_clock_nodes", then=[])
class TestDottedStore:
    context = None  # of the last read, at any replica

    async def start(self, me):
        return await Replica(me.name, me.addresses, me.folder).start()

    def view(self, node):
        return {"siblings": node.siblings, "counter": node.counter}

    def view_message(self, sender, receiver, data):
        return {"_": "State", **json.loads(data)[2]}

    def client(self, node, random):
        if self.context is None or random.random() < 0.5:
            _, self.context = node.get()
        node.put(random.choice("xy"), self.context)
        assert any(version["past"] == self.context for version in node.siblings)

    def finish(self, nodes):
        assert all(node.siblings == nodes["n1"].siblings for node in nodes.values())
