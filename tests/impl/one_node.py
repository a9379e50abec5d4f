"""A cluster of one node with its ZooKeeper or MongoDB front end, in this process, without sockets or disks."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from pyspec.runtime.core import protocol
from pyspec.runtime.core.effects import Event, Request, Tick
from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.fronts.front import Done, Front
from pyspec.runtime.fronts.greeter import service
from pyspec.runtime.node import Node, Outlets


class Link(asyncio.Transport):
    """A client's connection. `received` has what the server wrote."""

    def __init__(self, handler: asyncio.Protocol) -> None:
        super().__init__({"peername": ("127.0.0.1", 1)})
        self.handler, self.received, self.closed, self.reading, self.unsent = handler, b"", False, True, 0
        handler.connection_made(self)

    async def exchange(self, data: bytes) -> bytes:
        """Send bytes, and return what the server writes until it has been idle for some turns of the event loop."""
        if not self.closed:
            self.handler.data_received(data)
        size = -1
        while size < len(self.received):
            size = len(self.received)
            for _ in range(12):
                await asyncio.sleep(0)
        received, self.received = self.received, b""
        return received

    def write(self, data: Any) -> None:
        self.received += data

    def close(self) -> None:
        if not self.closed:
            self.closed = True
            asyncio.get_running_loop().call_soon(self.handler.connection_lost, None)

    abort = close

    def is_closing(self) -> bool:
        return self.closed

    def get_write_buffer_size(self) -> int:
        return self.unsent

    def pause_reading(self) -> None:
        self.reading = False

    def resume_reading(self) -> None:
        self.reading = True


class OneNode:
    """`submitted` lists the commands that reached the core. `view` overrides fields of the node's status."""

    def __init__(self, name: str, password: str) -> None:
        self.protocol, self.clock = protocol.find(name), 0
        self.submitted: list[Any] = []
        self.view: dict[str, Any] = {"node": "n1"}
        self.links: list[Link] = []
        self._waiting: dict[int, Done] = {}
        self.front = Front(self.protocol, password, self._submit, self.status, lambda _: None, addresses={"n1": "a:1"})
        self.service = service(self.front)
        outlets = Outlets(print, self._reply, lambda _: None, None, self.service.changed)
        self.node = Node(self.protocol, Setup("n1", ("n1",)), outlets)
        self.node.boot((), 0, 1)
        while self.status()["leader"] is None:
            self.tick(50)
        for _ in range(3):  # the leader first replicates the wall-clock time, at most once a second
            self.tick(1000)

    @property
    def value(self) -> Any:
        """The tree, or the document store."""
        return self.node.state.replica.value.second

    def status(self) -> dict[str, Any]:
        return self.protocol.observe(self.node.state) | self.view

    def connect(self) -> Link:
        self.links.append(Link(self.service.connect()))
        return self.links[-1]

    def tick(self, milliseconds: int) -> None:
        self.clock += milliseconds
        self.handle(Tick(self.clock, 1, 10**12 + self.clock))

    def handle(self, event: Event) -> None:
        self.node.handle(event)
        while self.node.next_write() is not None:
            self.node.written(self.clock)

    def _submit(self, commands: Any, reads: bool, done: Done, size: int) -> None:
        self.submitted += commands
        self._waiting[len(self.submitted)] = done
        asyncio.get_running_loop().call_soon(self.handle, Request(len(self.submitted), commands, self.clock, reads))

    def _reply(self, ticket: int, results: Any) -> None:
        self._waiting.pop(ticket)(results)


def run(name: str, scenario: Callable[[OneNode], Awaitable[None]], password: str = "") -> None:
    """Run a scenario on a new node. Any exception in the core or the front end fails it."""
    problems: list[dict[str, Any]] = []

    async def main() -> None:
        asyncio.get_running_loop().set_exception_handler(lambda _, context: problems.append(context))
        node = OneNode(name, password)
        try:
            await scenario(node)
        finally:
            for link in node.links:
                link.close()
            await asyncio.sleep(0)
            if problems:
                raise AssertionError(problems[0]["message"]) from problems[0].get("exception")

    asyncio.run(main())
