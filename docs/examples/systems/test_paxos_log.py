"""Tests a log of decisions. Each slot is a key, with the view and the messages that test_paxos_node.py describes.

If one Prepare covers all slots, its "_key" is `...`. An Accept may raise the promise of all slots.
"""

import json

from paxos_log import Node

import pyspec


@pyspec.implements("paxos_nodes", Value=["x", "y"], then=[], client_only=[], rule_out=["unarrived_messages"])
class TestPaxosLog:
    async def start(self, me):
        return await Node(me.name, me.addresses, me.folder).start()

    def view_by_key(self, node):
        return {slot: self.show(node, slot) for slot in {*range(len(node.acceptors)), *node.learned}}

    def show(self, node, slot):
        acceptor = node.acceptors[slot] if slot < len(node.acceptors) else {}
        return {
            "max_ballot": acceptor.get("promised"),
            "voted_ballot": acceptor.get("voted"),
            "voted_value": acceptor.get("value"),
            "ballot": node.ballots.get(slot),
            "proposal": node.proposals.get(slot),
            "learned": node.learned.get(slot),
        }

    def view_message(self, sender, receiver, data):
        kind, _, fields = json.loads(data)
        return {"_": kind.title(), "_key": fields.pop("slot"), **fields}

    def make_message(self, sender, receiver, message, request):
        return json.dumps([message.pop("_").lower(), sender, {"slot": message.pop("_key"), **message}]).encode()

    def client(self, node, random):
        node.append(random.choice("xy"))
