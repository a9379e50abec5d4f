"""Tests binlog_server.py against the specification of MySQL's replication. To test your own, adapt these methods.

`view` shows:

- `source`, which is the first node's name at first.
- `log`, the binary or relay log on disk. A transaction is `(origin, position)`: the server that wrote it, and its
  position from 1.
- `committed`, how many transactions sessions can read.
- `answered`, the positions for which this server has said OK since it started.

`view_message` returns `Event(position)` for each transaction, and `Ack(position)` for the length of a relay log.

A run may have one failover. Every replica first stops, and shows `source` as None. Then each shows the most advanced
replica as `source`, and that replica commits its log. The old source never rejoins.

With the library's own file, the default is `then=["flush", "commit", "answer"]`.
"""

import json

from binlog_server import Server

import pyspec


@pyspec.implements("binlog_nodes", then=["flush", "commit", "answer"])
class TestBinlog:
    def __init__(self):
        self.stopped = {}  # the test is also the operator

    async def start(self, me):
        return await Server(me.name, me.addresses, me.folder).start()

    def view(self, node):
        return {"source": node.source, "log": node.log, "committed": node.committed, "answered": node.answered}

    def view_message(self, sender, receiver, data):
        kind, _, fields = json.loads(data)
        return {"_": kind.title(), "position": fields["position"]}

    def make_message(self, sender, receiver, message, request):
        kind = message.pop("_").lower()
        statement = {"statement": "INSERT"} if kind == "event" else {}
        return json.dumps([kind, sender, message | statement]).encode() if kind in ("event", "ack") else None

    def client(self, node, random):
        if node.source == node.name:
            node.write("INSERT")
        elif len(self.stopped) == len(node.others):
            node.change_source(max(self.stopped, key=self.stopped.get))
        elif self.stopped or random.random() < 0.1:
            self.stopped[node.name] = node.stop_replica()
