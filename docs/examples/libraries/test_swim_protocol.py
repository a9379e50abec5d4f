"""swim-protocol 0.6.3: asyncio, UDP and a pool of threads. After the faults, all agree that all are online."""

from contextlib import AsyncExitStack

from swimprotocol.members import Members
from swimprotocol.udp import UdpTransport
from swimprotocol.udp.config import UdpConfig
from swimprotocol.worker import Worker

import pyspec


@pyspec.implements(nodes=3, timescale=1, steps=4000)
class TestSwim:
    async def start(self, me):
        address = {name: f"{host}:{port}" for name, (host, port) in me.addresses.items()}
        config = UdpConfig(secret="s", local_name=address[me.name], peers=[address[peer] for peer in me.peers])
        members = Members(config)
        worker = Worker(config, members)
        members.stack = AsyncExitStack()
        await members.stack.enter_async_context(UdpTransport(config, worker))
        await members.stack.enter_async_context(worker)
        return members

    def client(self, members, random):
        members.update(members.local, new_metadata={"k": b"%d" % random.randrange(1000)})

    def view(self, members):
        return {member.name: (member.status.name, member.metadata.get("k")) for member in members}

    def finish(self, nodes):
        truth = {one.local.name: ("ONLINE", one.local.metadata.get("k")) for one in nodes.values()}
        for name, members in nodes.items():
            assert self.view(members) == truth, f"{name} sees {self.view(members)}, not {truth}"
