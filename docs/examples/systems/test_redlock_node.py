import json

from redlock_node import MASTERS, Client, Master

import pyspec


@pyspec.implements("redlock_nodes", roles={"Master": MASTERS, "Client": 2}, client_only=[], timescale=1)
class TestRedlock:
    def __init__(self):
        self.tokens = {None: None}

    def number(self, token, owner):
        return self.tokens.setdefault(token, (owner, len(self.tokens)))

    async def start(self, me):
        return await (Master if me.role == "Master" else Client)(me.name, me.addresses, me.folder).start()

    def view(self, node):
        if isinstance(node, Master):
            return {"key": self.tokens[node.key]}
        return {"token": self.number(node.token, node.name), "holding": node.valid_until > 0}

    def view_message(self, sender, receiver, data):
        kind, _, fields = json.loads(data)
        return {"_": kind.title(), "token": self.number(fields["token"], sender)}

    def make_message(self, sender, receiver, message, request):
        numbered = tuple(message["token"].values())
        token = next((token for token in self.tokens if self.tokens[token] == numbered), str(numbered))
        self.tokens[token] = numbered
        return json.dumps([message["_"].lower(), sender, {"token": token}]).encode()

    async def client(self, node, random):
        if isinstance(node, Client):
            await node.work(random.uniform(1, 3))

    def check(self, nodes):
        holders = [node for node in nodes.values() if isinstance(node, Client) and node.holds()]
        assert len(holders) <= 1, "two hold the lock"
        for holder in holders:
            keys = {nodes[name].key for name in holder.granted if name in nodes}
            assert keys <= {holder.token, None}, "a master has granted the lock again too early"
