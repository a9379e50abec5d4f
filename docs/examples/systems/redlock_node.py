"""Redlock: masters that keep one key in memory, and their clients."""

import asyncio
import time
import uuid

from udp_peer import Peer

MASTERS = ["m1", "m2", "m3"]
TTL = 2


class Master(Peer):
    def recover(self):
        self.key = self.expiry = None
        self.away_until = time.time() + TTL  # it may have lost a key

    def on_set(self, sender, token):
        if self.key is None and time.time() >= self.away_until:
            self.key = token
            self.expiry = asyncio.get_running_loop().call_later(TTL, self.on_delete, sender, token)
            self.send([sender], "granted", token=token)

    def on_delete(self, sender, token):
        if self.key == token:
            self.key = None
            self.expiry.cancel()


class Client(Peer):
    def recover(self):
        self.token, self.granted, self.valid_until = None, set(), 0

    async def work(self, seconds):
        """Try once to hold the lock for so long."""
        if self.token:
            return
        self.token, started = uuid.uuid4().hex, time.time()
        self.send(MASTERS, "set", token=self.token)
        await asyncio.sleep(TTL / 10)
        if 2 * len(self.granted) > len(MASTERS):
            self.valid_until = started + TTL
            await asyncio.sleep(seconds)
        self.send(MASTERS, "delete", token=self.token)
        self.recover()

    def holds(self):
        return time.time() < self.valid_until

    def on_granted(self, sender, token):
        if token == self.token:
            self.granted.add(sender)
