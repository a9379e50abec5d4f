"""TiKV's `raft` crate against the library's `raft`. Build the node first: cargo build"""

import pyspec
from pyspec.codecheck.processes import Command

SETTINGS = dict.fromkeys(["PIECES", "CHECK_QUORUM", "LATE_TERMS", "SHARED_COMMIT"], True)


class Cluster:
    start = Command("target/debug/tikv-raft")

    def view(self, node):
        return node.view

    def client(self, node, random):
        node.request(random.choice("xy"))


@pyspec.implements("raft", faults={"unreliable_send": True}, Value=["noop", "x", "y"], BATCH=1000, **SETTINGS)
class TestSafety(Cluster):
    """Every step is one of the specification."""


@pyspec.implements(faults={"unreliable_send": True}, runs=50)
class TestProgress(Cluster):
    """The specification lets a server fall behind for ever, so this is checked apart."""

    def finish(self, nodes):
        commits = {node.view["commit"] for node in nodes.values()}
        assert len(commits) == 1, "a server does not catch up"
