"""Tests pbft_replica.py against the specification of PBFT. To test your own replica, adapt these methods.

The primary of view v is node v mod 4, counted from 0. The method `view` shows:

- `view`, which rises when the replica sends VIEW-CHANGE.
- `accepted`, each `(view, number, request)` for which it has ever sent PRE-PREPARE or PREPARE.
- `prepared`, the same for COMMIT.
- `executed`, the request at each number from 1.

The null request is None. If the program discards old slots, collect them in the adapter.

`view_message` returns `Prepare(view, number, request)` or `Commit(view, number, request)`, and None for all other
messages. A PRE-PREPARE that counts as its sender's PREPARE is a `Prepare`.

With the library's own file, the default is `then=["pre_prepare", "accept", "prepare", "execute"]`.
"""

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
