"""Tests a set whose replicas send their whole states. To test your own replica, adapt these methods.

`view` returns `{"store": {"entries": [(element, (site, count)), ...], "context": {site: count}}}`. Each site numbers
its adds from 1. `context` has the highest count seen from each site, or 0. Omit tombstones: for each element, show only
each site's latest live entry.

`view_message` returns `State(store)`.
"""

import json

from state_set import Replica

import pyspec


@pyspec.implements("crdt_set_nodes", Element=["x", "y"], then=[], client_only=["add", "remove"])
class TestStateSet:
    async def start(self, me):
        return await Replica(me.name, me.addresses, me.folder).start()

    def view(self, node):
        return {"store": {"entries": node.entries, "context": node.seen}}

    def view_message(self, sender, receiver, data):
        return {"_": "State", "store": json.loads(data)[2]}

    def make_message(self, sender, receiver, message, request):
        store = message["store"]
        entries = [[entry["item"], list(entry["dot"].values())] for entry in store["entries"]]
        return json.dumps(["state", sender, {"entries": entries, "context": store["context"]}]).encode()

    def client(self, node, random):
        action, element = random.choice(["add", "remove"]), random.choice("xy")
        pyspec.asks_for(action, element)
        getattr(node, action)(element)

    def finish(self, nodes):
        assert all(sorted(node.entries) == sorted(nodes["n1"].entries) for node in nodes.values())
