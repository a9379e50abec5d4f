"""pyraft 1.0.0: threads, `select` and blocking TCP. No term has two leaders, and no acknowledged write is lost."""

import os

from pyraft.raft import RaftNode

import pyspec


@pyspec.implements(nodes=3, faults={"crash": False}, timescale=3)  # it does not read its log at a start
class TestPyraft:
    def __init__(self):
        self.leaders, self.acknowledged = {}, []

    def start(self, me):
        os.chdir(me.folder)
        address = {name: f"{host}:{port}" for name, (host, port) in me.addresses.items()}
        node = RaftNode(me.name, address[me.name], address)
        node.start()
        return node

    def view(self, node):
        return {"term": node.term, "mode": node.state, "index": node.index}

    def client(self, node, random):
        key = f"k{random.randrange(10**6)}"
        if node.state == "l" and node.request("set", key, "v") is True:
            self.acknowledged.append(key)

    def check(self, nodes):
        for name, node in nodes.items():
            if node.state == "l":
                assert self.leaders.setdefault(node.term, name) == name, "a term has two leaders"

    def finish(self, nodes):
        for node in nodes.values():
            assert node.state != "l" or set(self.acknowledged) <= set(node.data), "the leader lacks a write"
