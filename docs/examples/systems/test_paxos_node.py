import json

from paxos_node import Node

import pyspec


@pyspec.implements("paxos_nodes", Value=["x", "y"], then=[], client_only=[])
class TestPaxos:
    async def start(self, me):
        return await Node(me.name, me.addresses, me.folder).start()

    def view(self, node):
        acceptor = {"max_ballot": node.promised, "voted_ballot": node.voted, "voted_value": node.value}
        return acceptor | {"ballot": node.ballot, "proposal": node.proposal, "learned": node.learned}

    def view_message(self, sender, receiver, data):
        kind, _, fields = json.loads(data)
        return {"_": kind.title(), **fields}

    def make_message(self, sender, receiver, message, request):
        return json.dumps([message.pop("_").lower(), sender, message]).encode()

    def client(self, node, random):
        node.propose(random.choice("xy"))
