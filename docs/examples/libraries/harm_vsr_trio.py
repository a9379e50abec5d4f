"""vsr-trio 0.3.2: a former primary that hears a commit of a later view commits its own entry, which no other has."""

import tempfile
from pathlib import Path
from types import SimpleNamespace

import trio
from vsr.model import Command, LocalRequest, VSRConfig
from vsr.replica import Replica
from vsr.storage import NodeStore

APP = SimpleNamespace(validate=lambda command: None, apply=lambda state, one: state.update({one.key: one.value}))


class Network:
    """Loses what goes from or to the replica `isolated`."""

    def __init__(self):
        self.channels = [trio.open_memory_channel(1000) for _ in range(3)]
        self.isolated = 0

    async def send(self, source, target, message):
        if source == target or self.isolated not in (source, target):
            await self.channels[target][0].send(message)

    async def broadcast(self, source, message, include_self=False):
        for target in range(3):
            if include_self or target != source:
                await self.send(source, target, message)

    async def request(self, target, value):
        sender, receiver = trio.open_memory_channel(1)
        await self.send(target, target, LocalRequest(value, 1, Command("set", "k", value), sender))
        with trio.move_on_after(5):
            print(f"replica {target} answers {value!r} with", await receiver.receive())


async def main(folder):
    network = Network()
    replicas = [Replica(index, VSRConfig(3), network, NodeStore.open(folder / str(index)), APP) for index in range(3)]
    async with trio.open_nursery() as nursery:
        for replica, (_, receiver) in zip(replicas, network.channels):
            nursery.start_soon(replica.run, receiver)
        await network.request(0, "old")
        await network.request(replicas[1].primary_id, "new")
        network.isolated = None
        await trio.sleep(5)
        print("commit and state of each replica:", [(replica.commit_op, replica.kv) for replica in replicas])
        nursery.cancel_scope.cancel()


with tempfile.TemporaryDirectory() as name:
    trio.run(main, Path(name))
