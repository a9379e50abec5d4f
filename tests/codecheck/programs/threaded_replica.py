"""The primary-backup example with two threads, a lock and a blocking socket in place of asyncio."""

import socket
import threading
import time

import pyspec
from pyspec.base.user_modules import Reference
from tests.codecheck.planted import EXAMPLE

TestReplica = Reference("test_replica", "TestReplica", str(EXAMPLE)).load()
Replica = Reference("replica", "Replica", str(EXAMPLE)).load()
HEARTBEAT = Reference("replica", "HEARTBEAT", str(EXAMPLE)).load()


class ThreadedReplica(Replica):
    def start(self):
        self.lock = threading.Lock()
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(self.addresses[self.name])
        for work in (self.receive, self.tick):
            threading.Thread(target=work, daemon=True).start()

    def receive(self):
        while True:
            data, address = self.socket.recvfrom(65536)
            with self.lock:
                self.datagram_received(data, address)

    def tick(self):
        while True:
            time.sleep(HEARTBEAT)
            with self.lock:
                if self.mode == "primary":
                    self.broadcast("replicate", epoch=self.epoch, log=self.log)
                elif time.monotonic() > self.deadline:
                    self.claim()

    def append(self, value):
        with self.lock:
            super().append(value)


@pyspec.implements(str(EXAMPLE / "primary_backup.pspec"), role="Node", nodes=3, Value=["x", "y"], client_only=[])
class TestThreads(TestReplica):
    def start(self, me):
        node = ThreadedReplica(me.name, me.addresses, me.folder)
        node.start()
        return node
