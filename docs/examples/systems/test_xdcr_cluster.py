import json

from xdcr_cluster import Cluster

import pyspec


@pyspec.implements("xdcr_nodes", Value=["x", "y"], POLICY="by_timestamp", then=[])
class TestXdcr:
    async def start(self, me):
        return await Cluster(me.name, me.addresses, me.folder).start()

    def view(self, node):
        return node.document

    def view_message(self, sender, receiver, data):
        return {"_": "Mutation", **json.loads(data)[2]}

    def client(self, node, random):
        node.write(random.choice(["x", "y", None]))

    def finish(self, nodes):
        assert all(node.document == nodes["n1"].document for node in nodes.values())
