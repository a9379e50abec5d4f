import json

from pbft_replica import Replica

import pyspec


@pyspec.implements(
    "pbft_nodes", nodes=4, EARLY_COMMIT=True, Request=list("abcdef"), then=["pre_prepare", "accept", "execute"]
)
class TestPbft:
    async def start(self, me):
        return await Replica(me.name, me.addresses, me.folder).start()

    def view(self, node):
        return {"view": node.view, "accepted": node.accepted, "prepared": node.prepared, "executed": node.executed}

    def view_message(self, sender, receiver, data):
        kind, _, fields = json.loads(data)
        return {"_": kind.title(), **fields} if kind in ("prepare", "commit") else None

    def make_message(self, sender, receiver, message, request):
        kind = {"PrePrepare": "pre_prepare", "Prepare": "prepare", "Commit": "commit"}.get(message.pop("_"))
        return kind and json.dumps([kind, sender, message]).encode()

    def client(self, node, random):
        node.submit(random.choice("abcdef"))
