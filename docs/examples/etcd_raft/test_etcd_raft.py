"""etcd's Raft library against the library's `raft`. Build the node first: go build -o node ."""

import pyspec
from pyspec.codecheck.processes import Command

SETTINGS = {"BATCH": 1000, "PIECES": True, "CHECK_QUORUM": True, "LATE_TERMS": True, "STORED_COMMIT": True}
# To entries that it has already committed, a follower replies with its commit index, as if a heartbeat had followed.
THEN = ["advance_commit", "client_request", "on_Append"]


@pyspec.implements("raft", faults={"unreliable_send": True}, Value=["noop", "x", "y"], then=THEN, **SETTINGS)
class TestEtcdRaft:
    start = Command("./node")
    committed = 0  # the highest commit index of this run

    def view(self, node):
        self.committed = max(self.committed, node.view["commit"])
        unknown = dict.fromkeys(["n1", "n2", "n3"], ...)  # the library shows only a leader's progress of the others
        return node.view | {"match_index": unknown | node.view["match_index"]}

    def view_message(self, sender, receiver, data):
        return data["view"]

    async def client(self, node, random):
        request = random.choice(["x", "y", "x", "y", "read", "read", "compact", "transfer"])
        committed = self.committed
        reply = node.request(request)
        if request == "read":
            # The call does not wait, since the library drops a read that it cannot confirm.
            reply.add_done_callback(lambda read: self.check_read(read.result(), committed))

    def check_read(self, index, committed):
        assert index >= committed, "a read misses an entry that was committed before it began"
