"""Tests paxos_node.py against the specification of Paxos. To test your own node, adapt these methods.

`view` shows these fields. All are None at first, and those of a part that the node does not play stay None.

- As an acceptor: `max_ballot`, the lowest ballot that it would still accept; `voted_ballot` and `voted_value`.
- As a proposer: its latest `ballot`, and its `proposal` once it has sent Accept in that ballot.
- As a learner: the `learned` value.

Show a ballot as `round * len(nodes) + nodes.index(proposer)`, with `nodes` in the order that breaks ties.

`view_message` returns `Prepare(bal)`, `Promise(bal, voted, value)`, `Accept(bal, value)` or `Accepted(bal, value)`. It
returns None for a refusal, and for a message that announces a decision. If your nodes announce no decisions, let
`rule_out` list "unarrived_messages", so that a quorum counts only the votes that have arrived.

With the library's own file, the default is
`then=["prepare", "propose", "on_Accept", "learn", "give_up", "raise_promise"]`. So a node may retry unasked, call its
own acceptor directly, and promise any ballot that it sees.
"""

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
