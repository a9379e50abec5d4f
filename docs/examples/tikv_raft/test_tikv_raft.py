"""TiKV's `raft` crate against the library's `raft`. Build the node first: cargo build"""

import pyspec
from pyspec.codecheck.processes import Command

SETTINGS = dict.fromkeys(["PIECES", "CHECK_QUORUM", "LATE_TERMS", "STORED_COMMIT", "SHARED_COMMIT"], True)


@pyspec.implements("raft", faults={"unreliable_send": True}, Value=["noop", "x", "y"], BATCH=1000, **SETTINGS)
class TestTikvRaft:
    start = Command("target/debug/tikv-raft")

    def view(self, node):
        return node.view

    def client(self, node, random):
        node.request(random.choice("xy"))
