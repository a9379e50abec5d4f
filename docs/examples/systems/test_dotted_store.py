"""Tests a store with dotted version vectors. To test your own, adapt these methods.

The nodes are the replicas. `client` may write at one with the context of any earlier read, or with none. Since
`client_only` lists both kinds of write, each must store the context that its call of `asks_for` names.

For each key, `view_by_key` shows `siblings`, a list of `((site, count), past)`. `site` is the replica that coordinated
the write, and `count` numbers its writes from 1. `past` is the writer's context, with a number for every replica. With
plain vectors, let `past` be the vector, minus 1 at the writing replica.

`view_message` returns `State(siblings)` for every message that carries versions between replicas.
"""

import json

from dotted_store import Replica

import pyspec


@pyspec.implements("vector_clock_nodes", then=[], client_only=["put", "put_blindly"])
class TestDottedStore:
    def __init__(self):
        self.contexts = {}  # of the last read of each key, at any replica

    async def start(self, me):
        return await Replica(me.name, me.addresses, me.folder).start()

    def view_by_key(self, node):
        return {key: {"siblings": node.siblings[key], "counter": node.counters.get(key, 0)} for key in node.siblings}

    def view_message(self, sender, receiver, data):
        fields = json.loads(data)[2]
        return {"_": "State", "_key": fields["key"], "siblings": fields["siblings"]}

    def make_message(self, sender, receiver, message, request):
        if message["_"] != "State":
            return None  # a context goes to a client
        siblings = [one | {"value": "x", "dot": list(one["dot"].values())} for one in message["siblings"]]
        return json.dumps(["state", sender, {"key": message["_key"], "siblings": siblings}]).encode()

    def client(self, node, random):
        key = random.choice("ab")
        if key not in self.contexts or random.random() < 0.5:
            _, self.contexts[key] = node.get(key)
        if any(self.contexts[key].values()):
            pyspec.asks_for("put", {"clock": self.contexts[key]}, key=key)
        else:
            pyspec.asks_for("put_blindly", key=key)
        node.put(key, random.choice("xy"), self.contexts[key])

    def finish(self, nodes):
        assert all(node.siblings == nodes["n1"].siblings for node in nodes.values())
