import asyncio

from replica import Replica

import pyspec


@pyspec.implements("primary_backup.pspec", role="Node", nodes=3, Value=["x", "y"])
class TestReplica:
    async def start(self, me):
        node = Replica(me.name, me.addresses, me.folder)
        node.task = asyncio.create_task(node.run())
        return node

    def view(self, node):
        return {
            "epoch": node.epoch,
            "log": node.log,
            "log_epoch": node.log_epoch,
            "mode": node.mode,
            "promised": node.promised,
            "acked": {name: node.acked.get(name, 0) for name in node.addresses},
            "commit": node.commit,
        }

    def client(self, node, random):
        node.append(random.choice("xy"))
