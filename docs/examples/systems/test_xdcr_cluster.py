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
