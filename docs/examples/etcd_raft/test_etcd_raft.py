"""etcd's Raft library against the library's `raft`. Build the node first: go build -o node ."""

import pyspec
from pyspec.codecheck.processes import Command

SETTINGS = {"BATCH": 1000, "PIECES": True, "CHECK_QUORUM": True, "LATE_TERMS": True, "STORED_COMMIT": True}


@pyspec.implements("raft", faults={"unreliable_send": True}, Value=["noop", "x", "y"], **SETTINGS)
class TestEtcdRaft:
    start = Command("./node")

    def view(self, node):
        return node.view

    def view_message(self, sender, receiver, data):
        return data["view"]

    def client(self, node, random):
        node.request(random.choice("xy"))
