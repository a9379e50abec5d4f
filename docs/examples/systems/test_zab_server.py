import json
import re

from zab_server import Server

import pyspec


@pyspec.implements("zab_nodes", Value=["x", "y"], then=[], client_only=["request"])
class TestZab:
    async def start(self, me):
        return await Server(me.name, me.addresses, me.folder).start()

    def view(self, node):
        epochs = {"accepted_epoch": node.accepted, "current_epoch": node.current}
        return epochs | {"history": node.history, "commit": node.commit}

    def view_message(self, sender, receiver, data):
        kind, _, fields = json.loads(data)
        return None if kind == "commit" else {"_": kind.title().replace("_", ""), **fields}

    def make_message(self, sender, receiver, message, request):
        kind = re.sub(r"\B([A-Z])", r"_\1", message.pop("_")).lower()
        if "history" in message:
            message["history"] = [list(txn.values()) for txn in message["history"]]
        if "txn" in message:
            message["txn"] = list(message["txn"].values())
        return json.dumps([kind, sender, message]).encode()

    def client(self, node, random):
        value = random.choice("xy")
        pyspec.asks_for("request", value)
        node.request(value)
