"""Runs the real front ends of a simulated cluster, so that clients can send them bytes."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from random import Random
from typing import Any

from pyspec.runtime.core.effects import Command
from pyspec.runtime.fronts.front import Connection, Done, Front, Results
from pyspec.runtime.fronts.greeter import Greeter, service
from pyspec.runtime.simulator.loop import NodeLoop
from pyspec.runtime.simulator.simulation import Simulation

LATENCY = 0.0002
"""Seconds from a client to its node. Replies take no time, so a reply shows what the nodes held when it was sent."""
FIRST_BYTES = 16
"""A front end needs these at once to recognize its protocol."""


@dataclass(slots=True)
class Submission:
    """What a Redis connection gave the core, with the `reads` flags of its submissions that were then in flight."""

    commands: tuple[Command, ...]
    reads: bool
    beside: frozenset[bool]
    results: Results | None = None


class SimulatedFront:
    """The front end of one incarnation of a node."""

    def __init__(self, simulation: Simulation, node: str) -> None:
        host = simulation.hosts[node]
        self.node = node
        self.loop = NodeLoop(simulation, host)  # type: ignore[abstract]  # it has no sockets or processes
        self.random = Random(f"{node} {host.incarnation}")
        self.links: list[ClientLink] = []
        self._simulation = simulation
        self._core: Any = host.node
        self.front = Front(
            simulation.protocol,
            "",
            self._submit,
            lambda: {"node": node} | simulation.protocol.observe(self._core.state),
            lambda words: "faults are not enabled on this node",
            addresses={name: f"{name}:1" for name in simulation.nodes},
            random_bytes=self.random.randbytes,
            data_version=lambda: simulation.protocol.codec.data.latest,
        )
        self.service = service(self.front)
        host.crashed = self.close
        if self.service is not None:
            host.changed = partial(self.loop.enter, self.service.changed)

    def _submit(self, commands: tuple[Command, ...], reads: bool, done: Done, size: int) -> None:
        self.loop.call_soon(self._request, commands, reads, done)

    def _request(self, commands: tuple[Command, ...], reads: bool, done: Done) -> None:
        if not self.loop.is_closed():
            self._simulation.request(self.node, commands, partial(self.loop.enter, done), reads)

    def close(self) -> None:
        """Break all connections, as a crash does."""
        for link in self.links:
            link.close()
        self.loop.close()


class ClientLink(asyncio.Transport):
    """A client's connection. The front end uses it as a transport, and `receive` gets what that writes."""

    def __init__(self, server: SimulatedFront, receive: Callable[[bytes], None]) -> None:
        super().__init__({"peername": ("127.0.0.1", len(server.links))})
        self.node = server.node
        self.submissions: list[Submission] = []
        self._server = server
        self._receive = receive
        self._closing = False
        front = replace(server.front, submit=self._submit)
        self._protocol: Any = Connection(front) if server.service is None else Greeter(front, server.service)
        server.links.append(self)
        server.loop.call_soon(self._protocol.connection_made, self)

    def _submit(self, commands: tuple[Command, ...], reads: bool, done: Done, size: int) -> None:
        beside = frozenset(earlier.reads for earlier in self.submissions if earlier.results is None)
        submission = Submission(commands, reads, beside)
        self.submissions.append(submission)

        def answer(results: Results) -> None:
            submission.results = results
            done(results)

        self._server.front.submit(commands, reads, answer, size)

    def send(self, data: bytes) -> None:
        """Send the client's bytes, often in two pieces as TCP may."""
        cut = FIRST_BYTES + self._server.random.randrange(2 * len(data))
        for piece in filter(None, (data[:cut], data[cut:])):
            self._server.loop.call_later(LATENCY, self._arrive, piece)

    def _arrive(self, data: bytes) -> None:
        if not self._closing:
            self._protocol.data_received(data)

    def write(self, data: Any) -> None:
        """Give the client a reply."""
        if not self._closing:
            self._receive(bytes(data))

    def close(self) -> None:
        """End the connection, from either side."""
        if not self._closing:
            self._closing = True
            self._server.loop.call_soon(self._protocol.connection_lost, None)

    abort = close

    def is_closing(self) -> bool:
        """Whether the connection has ended."""
        return self._closing

    def set_protocol(self, protocol: asyncio.BaseProtocol) -> None:
        """Hand the connection to the front end that speaks its protocol."""
        self._protocol = protocol

    def get_write_buffer_size(self) -> int:
        """Clients read at once."""
        return 0

    def is_reading(self) -> bool:
        """Clients send too little to cause backpressure."""
        return True

    def resume_reading(self) -> None:
        """Reading never pauses."""


class SimulatedFronts:
    """The front ends of all nodes. Each starts with its first connection."""

    def __init__(self, simulation: Simulation) -> None:
        self.simulation = simulation
        self._servers: dict[str, SimulatedFront] = {}

    def connect(self, node: str, receive: Callable[[bytes], None]) -> ClientLink | None:
        """Open a connection. Return None if the node is down."""
        if self.simulation.hosts[node].node is None:
            return None
        if node not in self._servers or self._servers[node].loop.is_closed():
            self._servers[node] = SimulatedFront(self.simulation, node)
        return ClientLink(self._servers[node], receive)

    def close(self) -> None:
        """End the front ends' tasks."""
        for server in self._servers.values():
            if not server.loop.is_closed():
                server.close()
