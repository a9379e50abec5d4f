"""vsr-trio 0.3.2: Trio, TCP and a log on disk. Committed entries never differ."""

import threading
from pathlib import Path
from types import SimpleNamespace

import trio
from vsr.client import send_client_request
from vsr.model import ClusterSpec, Command, NodeSpec, VSRConfig
from vsr.replica import Replica
from vsr.storage import NodeStore, storage_actor_for_backend
from vsr.transport import TCPNodeServer, TCPReplicaNetwork

import pyspec

APP = SimpleNamespace(validate=lambda command: None, apply=lambda state, one: state.update({one.key: one.value}))


@pyspec.implements(nodes=3, timescale=0.65, steps=300)
class TestVsr:
    def __init__(self):
        self.committed = {}

    def start(self, me):
        nodes = tuple(NodeSpec(name, index, *me.addresses[name]) for index, name in enumerate(me.addresses))
        secrets = dict.fromkeys(("peer_secret", "client_secret", "maintenance_secret"), "s")
        self.spec = spec = ClusterSpec(cluster_id="c", nodes=nodes, cfg=VSRConfig(3, max_batch_delay=0.1), **secrets)
        node, folder = spec.node_by_name(me.name), Path(me.folder)
        store = NodeStore.open(folder / "node", storage=storage_actor_for_backend(folder, "file"))
        sender, receiver = trio.open_memory_channel(spec.cfg.channel_size)
        network = TCPReplicaNetwork(spec, node, sender)
        replica = Replica(node.replica_id, spec.cfg, network, store, APP)

        async def main():  # as vsr.transport.run_node, which does not return the replica
            async with trio.open_nursery() as nursery:
                await nursery.start(TCPNodeServer(spec, node, sender, network).run)
                await replica.run(receiver)

        threading.Thread(target=trio.run, args=[main]).start()
        return replica

    def client(self, replica, random):
        number = random.randrange(10**6)
        trio.run(lambda: send_client_request(self.spec, Command("set", "k", number), client_id=str(number), timeout=1))

    def view(self, replica):
        return {"view": replica.view, "status": replica.status.name, "commit": replica.commit_op}

    def check(self, replicas):
        for replica in replicas.values():
            for entry in replica.wal.entries()[: replica.commit_op]:
                assert self.committed.setdefault(entry.op, entry.requests) == entry.requests, "committed entries differ"
