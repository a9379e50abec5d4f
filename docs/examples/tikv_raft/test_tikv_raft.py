"""TiKV's `raft` crate against the library's `raft`. Build the node first: cargo build"""

import pyspec
from pyspec.codecheck.processes import Command

SETTINGS = dict.fromkeys(["PIECES", "CHECK_QUORUM", "LATE_TERMS", "STORED_COMMIT", "SHARED_COMMIT"], True)
# To entries that it has already committed, a follower replies with its commit index, as if a heartbeat had followed.
# A request for a vote, and a refusal, also carry their sender's commit index.
THEN = ["advance_commit", "client_request", "on_Append", "on_Committed"]


class Cluster:
    start = Command("target/debug/tikv-raft")
    committed = 0  # the highest commit index of this run

    def view(self, node):
        self.committed = max(self.committed, node.view["commit"])
        return node.view

    def view_message(self, sender, receiver, data):
        return data[1]

    async def client(self, node, random):
        request = random.choice(["x", "y", "x", "y", "read", "read", "compact", "transfer"])
        committed = self.committed
        reply = node.request(request)
        if request == "read":
            # The call does not wait, since the library drops a read that it cannot confirm.
            reply.add_done_callback(lambda read: self.check_read(read.result(), committed))

    def check_read(self, index, committed):
        assert index >= committed, "a read misses an entry that was committed before it began"


@pyspec.implements(
    "raft", faults={"unreliable_send": True}, Value=["noop", "x", "y"], BATCH=1000, then=THEN, **SETTINGS
)
class TestSafety(Cluster):
    """Every step is one of the specification."""


@pyspec.implements(faults={"unreliable_send": True}, runs=50)
class TestProgress(Cluster):
    """The specification lets a server fall behind for ever, so this is checked apart."""

    def finish(self, nodes):
        commits = {node.view["commit"] for node in nodes.values()}
        assert len(commits) == 1, "a server does not catch up"
