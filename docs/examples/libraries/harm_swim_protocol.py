"""swim-protocol 0.6.3: a node whose packets were lost for a while suspects itself, and never recovers."""

import asyncio
from contextlib import AsyncExitStack

from swimprotocol.members import Members
from swimprotocol.udp import UdpTransport
from swimprotocol.udp.config import UdpConfig
from swimprotocol.worker import Worker

ADDRESSES = ["127.0.0.1:24811", "127.0.0.1:24812", "127.0.0.1:24813"]


class LossyWorker(Worker):
    is_mute = False

    async def _send(self, target, packet):
        if not self.is_mute:
            await super()._send(target, packet)


async def main():
    workers = []
    async with AsyncExitStack() as stack:
        for address in ADDRESSES:
            config = UdpConfig(secret="s", local_name=address, peers=[one for one in ADDRESSES if one != address])
            workers.append(LossyWorker(config, Members(config)))
            await stack.enter_async_context(UdpTransport(config, workers[-1]))
            await stack.enter_async_context(workers[-1])
        await asyncio.sleep(5)
        workers[0].is_mute = True
        await asyncio.sleep(15)
        workers[0].is_mute = False
        for seconds in (20, 40, 60):
            await asyncio.sleep(20)
            statuses = [worker.members.get(ADDRESSES[0]).status.name for worker in workers]
            print(f"{seconds} seconds after the loss, the nodes take the first one for", statuses)


asyncio.run(main())
