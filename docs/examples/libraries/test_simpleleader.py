"""simpleleader 0.0.4: threads and blocking UDP. After the faults, there is one leader."""

from simpleleader import PeerLeader

import pyspec


@pyspec.implements(nodes=3, timescale=3)
class TestSimpleLeader:
    def start(self, me):
        address = {name: f"{host}:{port}" for name, (host, port) in me.addresses.items()}
        node = PeerLeader(address[me.name], ",".join(address.values()))
        node.run()
        return node

    def view(self, node):
        return {"status": node.status, "follows": node.heartbeat["id"]}

    def finish(self, nodes):
        leaders = [name for name, node in nodes.items() if node.is_leader()]
        assert len(leaders) == 1, f"the leaders are {leaders}"
