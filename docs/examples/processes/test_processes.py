"""Checks the JavaScript replica. For Go or Rust, build it and name "./replica" or "target/debug/replica" instead."""

import pyspec
from pyspec.codecheck.processes import Command


@pyspec.implements(
    "../primary_backup/primary_backup.pspec",
    role="Node",
    nodes=3,
    Value=["x", "y"],
    faults={"unreliable_send": True},
    runs=20,
)
class TestReplica:
    start = Command("node", "replica.js")

    def view(self, node):
        return node.view

    def client(self, node, random):
        node.request({"type": "append", "value": random.choice("xy")})
