import pyspec
from pyspec.codecheck.processes import Command


@pyspec.implements("election.pspec", nodes=3, faults={"unreliable_send": True}, then=[], runs=50)
class TestElection:
    start = Command("./election-node")

    def view(self, node):
        return node.view

    def view_message(self, sender, receiver, data):
        return {"_": data["Kind"].title(), "term": data["Term"]}
