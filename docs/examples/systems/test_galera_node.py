"""Tests galera_node.py against the specification of Galera. To test your own node, adapt these methods.

One node, the sequencer, numbers the write sets from 1. `view` shows:

- `applied`, how many write sets the node has certified.
- `versions`, for every row the sequence number that last wrote it, or 0. A sequencer that stores no rows shows zeros.
- `order`, the sequencer's list of `(origin, snapshot, seen, rows)`. At the other nodes it is empty.

The `snapshot` of a write set is its origin's `applied` at BEGIN. It is certified against the write sets after number
`seen`, which is either `snapshot` or the origin's `applied` at COMMIT.

`view_message` returns `Submit(snapshot, seen, rows)` for a message to the sequencer, and `Ordered(seqno)` for one from
it. If one event may go on to certify further write sets, pass `then=["on_Ordered"]`.
"""

import asyncio
import json

from galera_node import Node

import pyspec


def show(write_set):
    return {"snapshot": write_set["snapshot"], "seen": write_set["seen"], "rows": list(write_set["writes"])}


@pyspec.implements("galera_nodes", Row=["a", "b"], then=[])
class TestGalera:
    async def start(self, me):
        return await Node(me.name, me.addresses, me.folder).start()

    def view(self, node):
        order = [write_set | show(write_set) for write_set in node.order]
        return {"applied": node.applied, "versions": {"a": 0, "b": 0} | node.versions, "order": order}

    def view_message(self, sender, receiver, data):
        kind, _, fields = json.loads(data)
        if kind == "submit":
            return {"_": "Submit", **show(fields)}
        return {"_": "Ordered", "seqno": fields["seqno"]} if kind == "ordered" else None

    def make_message(self, sender, receiver, message, request):
        kind = message.pop("_").lower()
        write_set = message.get("write_set", message)
        write_set["writes"] = dict.fromkeys(write_set.pop("rows"), 1)
        return json.dumps([kind, sender, message]).encode()

    async def client(self, node, random):
        snapshot, data = node.begin()
        await asyncio.sleep(random.random())
        node.commit(snapshot, {row: data.get(row, 0) + 1 for row in random.choice(["a", "b", "ab"])})
