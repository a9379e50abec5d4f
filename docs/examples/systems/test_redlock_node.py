"""Tests the masters and clients of Redlock. To test your own, adapt these methods.

A token here is the random value of one attempt, and not a fencing token. Each attempt needs a new one. Show it as
`(client, number)`, and let the adapter number the values from 1 as it first sees them. `view` shows:

- For a master, its stored `key`, which is a token or None.
- For a client, its `token` from its first SET on, and `holding`, which is true once it decides that it has the lock.
  When it begins to unlock, they return to None and false.

`view_message` returns `Set(token)`, `Granted(token)` or `Delete(token)`, and None for refusals and extensions.

Keep `check`, because the specification compares no durations: a key may expire at any time, and with LAZY_EXPIRY any
command may drop it. To compare times, use `time.time()`, since each node has its own `time.monotonic()`. In a copy, the
refinement of the design covers only the first crash of a master.
"""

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
