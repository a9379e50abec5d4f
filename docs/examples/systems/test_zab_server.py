"""Tests zab_server.py against the specification of Zab. To test your own server, adapt these methods.

`view` shows:

- `accepted_epoch` and `current_epoch`, which are 0 at first. The paper calls them f.p and f.a.
- `history`, a list of `(epoch, counter, value)` whose counters begin at 1 in each epoch. A leader must store the
  initial history and each proposal in the event that sends them.
- `commit`, how many of those transactions are delivered.

`view_message` returns `NewEpoch(epoch)`, `AckEpoch(epoch)`, `NewLeader(epoch, history)`, `Propose(txn)`, or
`Ack(epoch)` for both ACK and ACK-LD. It returns None for other messages, and for an ACK-E of an already accepted epoch.

With the library's own file, the default is `then=["deliver", "forget"]`. If one event of your program takes further
steps, add "promise_itself", "lead", "on_NewLeader" or "request".
"""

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
