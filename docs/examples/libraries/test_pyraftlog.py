"""pyraftlog 3.0.0: threads, blocking TCP and SQLite. No term has two leaders, and committed entries never differ."""

import pyraftlog

import pyspec


@pyspec.implements(nodes=3, faults={"crash_in_write": False}, timescale=0.5, steps=600)
class TestPyraftlog:
    def __init__(self):
        self.leaders, self.committed = {}, {}

    def start(self, me):
        address = {name: f"{host}:{port}" for name, (host, port) in me.addresses.items()}
        storage = pyraftlog.SQLiteStorage(f"{me.folder}/state.sqlite")
        node = pyraftlog.Node(pyraftlog.NODE_MODE_ACTIVE, address[me.name], list(address.values()), storage)
        node.activate(pyraftlog.SocketTransport(me.addresses[me.name][1]))
        return node

    def view(self, node):
        state = node.state
        return {"term": state.current_term, "mode": str(state), "log": state.log.entries, "commit": state.commit_index}

    def client(self, node, random):
        with node.lock:
            if node.is_leader():
                node.append_entry({"value": random.randrange(10**6)})

    def check(self, nodes):
        for name, node in nodes.items():
            if node.is_leader():
                assert self.leaders.setdefault(node.state.current_term, name) == name, "a term has two leaders"
            for entry in node.state.log.entries[: node.state.commit_index]:
                assert self.committed.setdefault(entry.idx, entry) == entry, "committed entries differ"
