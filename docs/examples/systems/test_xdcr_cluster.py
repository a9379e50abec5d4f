"""Tests xdcr_cluster.py against the specification of XDCR. To test your own cluster, adapt these methods.

Each document is a key. `view_by_key` shows its `rev`, `cas` and `value`, which are 0, 0 and None at first. The value of
a deleted document is None. A write adds one to `rev`, and raises `cas`, which is any integer below 2^62.

`view_message` returns `Mutation(rev, cas, value)`. Since `client_only` lists "write", each write needs a call.
"""

import json

from xdcr_cluster import Cluster

import pyspec


@pyspec.implements("xdcr_nodes", Value=["x", "y"], POLICY="by_timestamp", then=[], client_only=["write"])
class TestXdcr:
    async def start(self, me):
        return await Cluster(me.name, me.addresses, me.folder).start()

    def view_by_key(self, node):
        return node.documents

    def view_message(self, sender, receiver, data):
        documents = json.loads(data)[2]["documents"]
        return [{"_": "Mutation", "_key": name, **document} for name, document in documents.items()]

    def make_message(self, sender, receiver, message, request):
        document = {name: message[name] for name in ("cas", "rev", "value")}
        return json.dumps(["mutations", sender, {"documents": {message["_key"]: document}}]).encode()

    def client(self, node, random):
        name, value = random.choice("ab"), random.choice(["x", "y", None])
        pyspec.asks_for("write", value, key=name)
        node.write(name, value)

    def finish(self, nodes):
        assert all(node.documents == nodes["n1"].documents for node in nodes.values())
