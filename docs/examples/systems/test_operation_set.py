"""Tests a set whose sites broadcast their operations, with any kind of tag. To test your own, adapt these methods.

`view` shows the `elements` that a read returns, and `delivered`: how many operations of each site are applied. Do not
count the removal of an absent element.

`view_message` returns `Operation(change, element, clock)`. The change is "added" or "removed", and the clock is the
origin's `delivered` just after the operation. If another site relays the message, name its origin in "from".
"""

import json

from operation_set import Site

import pyspec


@pyspec.implements("crdt_op_nodes", Element=["x", "y"], then=[], client_only=["add", "remove"])
class TestOperationSet:
    def __init__(self):
        self.tags = {}  # that the program has drawn, by site, number and element

    async def start(self, me):
        return await Site(me.name, me.addresses, me.folder).start()

    def view(self, node):
        return {"elements": set(node.tags.values()), "delivered": node.delivered}

    def view_message(self, sender, receiver, data):
        kind, _, fields = json.loads(data)
        if kind == "operation" and fields["change"] == "added":
            self.tags[sender, fields["clock"][sender], fields["element"]] = fields["tags"][0]
        if kind == "operation":
            return {"_": "Operation"} | {name: fields[name] for name in ("change", "element", "clock")}
        return None

    def make_message(self, sender, receiver, message, request):
        change, element, clock = message["change"], message["element"], message["clock"]
        dots = [(site, count) for site in clock for count in range(1, clock[site] + 1)]
        dots = [(sender, clock[sender])] if change == "added" else dots
        tags = [self.tags.get((*dot, element), str((*dot, element))) for dot in dots]
        fields = {"change": change, "element": element, "tags": tags, "clock": clock}
        return json.dumps(["operation", sender, fields]).encode()

    def client(self, node, random):
        action, element = random.choice(["add", "remove"]), random.choice("xy")
        pyspec.asks_for(action, element)
        getattr(node, action)(element)

    def finish(self, nodes):
        assert all(node.tags == nodes["n1"].tags for node in nodes.values())
