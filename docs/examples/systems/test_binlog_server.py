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
