"""A Redis connection to a cluster of one node, in this process, without sockets or disks."""

import asyncio
from collections import deque

from pyspec.runtime.core import protocol
from pyspec.runtime.core.effects import Request, Tick
from pyspec.runtime.fronts.front import Connection, Front
from pyspec.runtime.fronts.resp import encode
from pyspec.runtime.node import Node, Outlets

WALL = 1_800_000_000_000


class Session(asyncio.Transport):
    """Any exception in the core, the codec or the front end reaches the caller."""

    def __init__(self, name, password=""):
        super().__init__({"peername": ("127.0.0.1", 1)})
        self.protocol, self.clock, self.waiting, self.requests = protocol.find(name), 0, {}, deque()
        self.front = Front(self.protocol, password, self._submit, dict, lambda words: None)
        outlets = Outlets(lambda to, message: None, self._reply, lambda peers: None)
        options = {"reads": 1, "writes": 1} if name == "vector_clock" else {}
        self.node = Node(self.protocol, protocol.Setup("n1", ("n1",), options), outlets)
        self.node.boot((), 0, 1)
        for _ in range(100):
            self.tick()
        self.connect()

    def connect(self):
        self.received, self.closed, self.connection = b"", False, Connection(self.front)
        self.connection.connection_made(self)

    def ask(self, *words):
        """Send a command, and return the reply's bytes."""
        return self.send(encode([word if isinstance(word, bytes) else str(word).encode() for word in words]))

    def send(self, data):
        self.connection.data_received(data)
        for _ in range(400):
            while self.requests:
                self._handle(self.requests.popleft())
            if not self.waiting:
                break
            self.tick()
        assert not self.waiting, f"no answer to {data[:100]}"
        received, self.received = self.received, b""
        return received

    def tick(self):
        self.clock += 50
        self._handle(Tick(self.clock, 1, WALL + self.clock))

    def _handle(self, event):
        self.node.handle(event)
        while (write := self.node.next_write()) is not None:
            self.protocol.codec.encode((*(write.fresh or ()), *write.records))
            self.node.written(self.clock)

    def _submit(self, commands, reads, done, size):
        self.waiting[id(done)] = done
        self.requests.append(Request(id(done), commands, self.clock, reads, WALL + self.clock))

    def _reply(self, ticket, results):
        self.waiting.pop(ticket)(results)

    def write(self, data):
        self.received += data

    def close(self):
        self.closed = True
        self.connection.connection_lost(None)

    abort = close

    def is_closing(self):
        return self.closed

    def is_reading(self):
        return True
