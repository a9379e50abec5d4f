import pyspec
from pyspec.codecheck.processes import Command


@pyspec.implements("../election/election.pspec", nodes=3, faults={"unreliable_send": True}, then=[], runs=50)
class TestElection:
    start = Command("target/debug/election")

    def view(self, node):
        return node.view

    def view_message(self, sender, receiver, data):
        return [{"_": kind, "term": term} for kind, term in data.items()]
