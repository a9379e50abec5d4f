"""What these programs share: JSON over UDP, a periodic timer, and a state file."""

import asyncio
import json
import os
import random


class Peer(asyncio.DatagramProtocol):
    """A message of the kind `ping` calls `on_ping(sender, **fields)`."""

    def __init__(self, name, addresses, folder):
        self.name, self.addresses, self.folder = name, addresses, folder
        self.everyone = list(addresses)
        self.others = [other for other in addresses if other != name]
        self.path = os.path.join(folder, "state.json")
        self.recover()

    async def start(self):
        loop = asyncio.get_running_loop()
        self.udp, _ = await loop.create_datagram_endpoint(lambda: self, local_addr=self.addresses[self.name])
        self.timer = asyncio.create_task(self.keep_ticking())
        return self

    async def keep_ticking(self):
        while True:
            await asyncio.sleep(random.uniform(0.5, 1))
            self.tick()

    def tick(self):
        pass

    def send(self, receivers, kind, **fields):
        for receiver in receivers:
            self.udp.sendto(json.dumps([kind, self.name, fields]).encode(), self.addresses[receiver])

    def datagram_received(self, data, address):
        kind, sender, fields = json.loads(data)
        getattr(self, "on_" + kind)(sender, **fields)

    def is_majority(self, names):
        return 2 * len(names) > len(self.everyone)

    def load(self, **defaults):
        """Set the durable attributes, from the file if there is one."""
        self.durable, self.saved = list(defaults), None
        if os.path.exists(self.path):
            self.sync_folder()  # a crash may have come between the renaming and its sync
            with open(self.path) as file:
                defaults = json.load(file)
        vars(self).update(defaults)

    def save(self, **changes):
        """Change attributes, and write all durable ones atomically."""
        vars(self).update(changes)
        text = json.dumps({name: getattr(self, name) for name in self.durable})
        if text == self.saved:
            return
        self.saved = text
        with open(self.path + "~", "w") as file:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())
        os.replace(self.path + "~", self.path)
        self.sync_folder()

    def sync_folder(self):
        folder = os.open(self.folder, os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)
