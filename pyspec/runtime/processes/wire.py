"""Links between nodes: framed messages over TLS, with one connection per direction and bounded buffers.

A link that is slow or down drops messages, which the protocols tolerate. A peer that sends an invalid message is
disconnected. Peers negotiate a layout version and a data version when they connect. Messages that need a later one are
not sent; see `Codec.encode` and `pyspec.runtime.core.versions`.
"""

import asyncio
import contextlib
import ssl
import struct
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import Any, Protocol

from pyspec.runtime.core.codec import Codec, CodecError, TooNew
from pyspec.runtime.core.journal import Journal
from pyspec.runtime.core.versions import ANY, FIRST
from pyspec.runtime.processes import certs

LENGTH = struct.Struct("<I")
LARGEST = 64 << 20
MOST_QUEUED = 128 << 20
PIECE = 1 << 18
"""The bytes passed to TLS in one write. With larger writes it copies the remainder for every record."""

SHORTEST_WAIT, LONGEST_WAIT = 0.05, 1.0
SPOKEN = "pyspec-cluster/"
"""The prefix of versions in ALPN (RFC 7301): `2` is layout 2, and `2+3` the same with data version 3.

The first release offers no ALPN protocol.
"""

Receiver = Callable[[str, Any], str | None]
"""Handles a peer's message. Returns None, or the reason why it was rejected."""


class Greetings(Protocol):
    """Lets nodes compare what they know before they listen to each other.

    A greeting is a frame of plain bytes. It is the first on each link, and may be repeated. A peer of an earlier data
    version gets none, and is never heard.
    """

    def greet(self) -> bytes:
        """Return this node's greeting."""

    def judge(self, peer: str, greeting: bytes) -> str | None:
        """Return why a peer's messages must be ignored, or None."""


def agree(tls: ssl.SSLContext, version: int, data: int = FIRST) -> ssl.SSLContext:
    """Make a TLS context offer this layout version and data version, and all earlier ones."""
    endings = [*(f"+{number}" for number in range(data, FIRST, -1)), ""]
    tls.set_alpn_protocols([f"{SPOKEN}{number}{ending}" for number in range(version, 0, -1) for ending in endings])
    return tls


def agreed(transport: asyncio.BaseTransport) -> int:
    """The latest layout version that both sides of a link speak."""
    return _chosen(transport)[0]


def _chosen(transport: asyncio.BaseTransport) -> tuple[int, int]:
    """Return the layout version and the data version of a link."""
    chosen = transport.get_extra_info("ssl_object").selected_alpn_protocol()
    if not chosen:
        return 1, ANY
    layout, _, data = chosen.removeprefix(SPOKEN).partition("+")
    return int(layout), int(data or FIRST)


class Incoming(asyncio.Protocol):
    """A connection on which a peer sends us messages."""

    def __init__(self, wire: Wire) -> None:
        self._wire = wire
        self._buffer = bytearray()
        self._transport: asyncio.Transport | None = None
        self._peer = ""
        self._is_heard = wire.greetings is None
        self._is_outdated = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Identify the peer by its certificate."""
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        self._peer = certs.common_name(transport.get_extra_info("peercert")) or ""
        self._is_outdated = self._wire.is_outdated(_chosen(transport)[1])
        if self._is_outdated:
            self._wire.note_problem(self._peer, "greeting", "it runs an earlier version of pyspec: upgrade it")
        if not self._wire.admits(self._peer, transport):
            transport.abort()

    def connection_lost(self, exc: Exception | None) -> None:
        """Forget the connection."""
        if self._transport is not None:
            self._wire.left(self._transport)

    def data_received(self, data: bytes) -> None:
        """Take whole frames out of the stream."""
        buffer = self._buffer
        buffer += data
        position = 0
        while len(buffer) - position >= LENGTH.size:
            (length,) = LENGTH.unpack_from(buffer, position)
            if length > LARGEST:
                self._refuse("a frame that is too large")
                return
            start = position + LENGTH.size
            if len(buffer) < start + length:
                break
            if not self._take(bytes(buffer[start : start + length])):
                return
            position = start + length
        del buffer[:position]

    def _take(self, payload: bytes) -> bool:
        if self._is_outdated:
            return True
        try:
            message = self._wire.codec.decode(payload, foreign=True)
        except CodecError as problem:
            self._refuse(str(problem))
            return False
        if type(message) is bytes and self._wire.greetings is not None:
            # The connection stays open either way. The peer would only dial again, many times a second.
            objection = self._wire.greetings.judge(self._peer, message)
            self._wire.note_problem(self._peer, "greeting", objection)
            self._is_heard = objection is None
            return True
        if type(message) not in self._wire.accepted:
            self._refuse("a value that is not a message")
            return False
        if not self._is_heard:
            return True
        complaint = self._wire.receive(self._peer, message)
        if complaint is not None:
            self._refuse(complaint)
        return complaint is None

    def _refuse(self, why: str) -> None:
        self._wire.journal.write("peer_refused", peer=self._peer, why=why)
        self._buffer.clear()
        if self._transport is not None:
            self._transport.abort()


class Outgoing:
    """The connection to one peer. It reconnects with backoff and drops messages while it is down."""

    def __init__(self, wire: Wire, peer: str, host: str, port: int) -> None:
        self._wire = wire
        self._peer = peer
        self._address = (host, port)
        self._transport: asyncio.Transport | None = None
        self._queue: list[bytes] = []
        self._skipped: set[str] = set()
        self.version, self.data_version = 1, wire.codec.data.latest
        self.was_connected = False
        self.peer_is_up = asyncio.Event()
        self._task = asyncio.get_running_loop().create_task(self._dial())

    async def _dial(self) -> None:
        wait = SHORTEST_WAIT
        while True:
            try:
                closed = await self._connect()
                wait = SHORTEST_WAIT
                await closed
            except (OSError, ssl.SSLError, TimeoutError) as problem:
                wait = min(2 * wait, LONGEST_WAIT)
                if isinstance(problem, ssl.SSLCertVerificationError):
                    advice = f"all nodes need copies of one folder of certificates, here {self._wire.folder}"
                    why = f"its certificate does not match ({problem.verify_message}): {advice}"
                    self._wire.note_problem(self._peer, "link", why)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(wait * self._wire.random.uniform(0.5, 1.0)):
                    await self.peer_is_up.wait()
            self.peer_is_up.clear()

    async def _connect(self) -> asyncio.Future[None]:
        loop = asyncio.get_running_loop()
        closed: asyncio.Future[None] = loop.create_future()
        async with asyncio.timeout(2.0):
            connecting = loop.create_connection(lambda: _Closing(closed), *self._address, ssl=self._wire.client_tls)
            transport, _ = await connecting
        if (name := certs.common_name(transport.get_extra_info("peercert"))) != self._peer:
            transport.abort()
            self._wire.note_problem(self._peer, "link", f"the node at its address has the certificate of {name}")
            raise OSError("the peer's certificate names another node")
        self.version, self.data_version = _chosen(transport)
        self.was_connected = True
        self._wire.note_problem(self._peer, "link", None)
        self._skipped.clear()
        self._wire.journal.write("peer_connected", peer=self._peer, data=self.data_version, version=self.version)
        self._transport = transport
        self.greet()
        return closed

    def greet(self) -> None:
        """Send this node's greeting, if the peer expects one."""
        if self._wire.greetings is not None and not self._wire.is_outdated(self.data_version):
            self.send(self._wire.codec.encode(self._wire.greetings.greet()))

    @property
    def connected(self) -> bool:
        """Whether the link is up."""
        return self._transport is not None and not self._transport.is_closing()

    def leave_out(self, what: str) -> None:
        """Log, once per connection, that a type or field cannot be sent to this older peer."""
        if what not in self._skipped:
            self._skipped.add(what)
            self._wire.journal.write("peer_too_old", peer=self._peer, version=self.version, untold=what)

    def send(self, payload: bytes) -> None:
        """Queue a message. Messages from the same loop iteration are written together."""
        if self._transport is None or self._transport.is_closing():
            return
        if self._transport.get_write_buffer_size() > MOST_QUEUED:
            return
        if not self._queue:
            asyncio.get_running_loop().call_soon(self._flush)
        self._queue.append(LENGTH.pack(len(payload)))
        self._queue.append(payload)

    @property
    def versions(self) -> tuple[int, int]:
        """The layout version and the data version of the connection."""
        return self.version, self.data_version

    def send_later(self, payload: bytes, versions: tuple[int, int]) -> None:
        """Queue a delayed message, unless the peer has restarted in another version since it was encoded."""
        if versions == self.versions:
            self.send(payload)

    def _flush(self) -> None:
        data, self._queue = b"".join(self._queue), []
        for place in range(0, len(data), PIECE):
            if self._transport is not None and not self._transport.is_closing():
                self._transport.write(data[place : place + PIECE])

    async def close(self) -> None:
        """Stop reconnecting and close the connection."""
        self._task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await self._task
        if self._transport is not None:
            self._transport.close()


class _Closing(asyncio.Protocol):
    """The side of an outgoing connection that only waits for its end."""

    def __init__(self, closed: asyncio.Future[None]) -> None:
        self._closed = closed

    def connection_lost(self, exc: Exception | None) -> None:
        if not self._closed.done():
            self._closed.set_result(None)


class Wire:
    """All links of one node."""

    def __init__(
        self, node: str, folder: Path, codec: Codec, accepted: tuple[type, ...], receive: Receiver, journal: Journal
    ) -> None:
        self.codec = codec
        self.folder = folder
        self.greetings: Greetings | None = None
        self._problems: dict[tuple[str, str], str] = {}
        self.accepted = frozenset(accepted)
        self.journal = journal
        self.random = Random()
        self.client_tls = agree(certs.context(folder, node, server=False), codec.version, codec.data.latest)
        self._server_tls = agree(certs.context(folder, node, server=True), codec.version, codec.data.latest)
        self._node = node
        self._receive = receive
        self._links: dict[str, Outgoing] = {}
        self._known: frozenset[str] = frozenset()
        self._incoming: dict[asyncio.Transport, str] = {}
        self._server: asyncio.Server | None = None
        self.blocked: frozenset[str] = frozenset()
        self.loss = 0.0
        self.delay = 0.0

    async def listen(self, host: str, port: int) -> None:
        """Accept connections from peers."""
        loop = asyncio.get_running_loop()
        self._server = await loop.create_server(lambda: Incoming(self), host, port, ssl=self._server_tls)

    async def connect(self, addresses: dict[str, tuple[str, int]]) -> None:
        """Talk to exactly these peers from now on."""
        self._known = frozenset(addresses)
        for peer in [peer for peer in self._links if peer not in addresses]:
            await self._links.pop(peer).close()
        for peer, (host, port) in addresses.items():
            if peer != self._node and peer not in self._links:
                self._links[peer] = Outgoing(self, peer, host, port)

    def admits(self, peer: str, transport: asyncio.Transport) -> bool:
        """Whether to accept an authenticated peer: it is not this node, and the connection limit is not reached."""
        if not peer or peer == self._node or len(self._incoming) > 64:
            self.journal.write("peer_refused", peer=peer, why="not a peer")
            return False
        self._incoming[transport] = peer
        if self.greetings is not None and (link := self._links.get(peer)) and not link.connected:
            link.peer_is_up.set()  # it waits for our greeting
        return True

    def is_outdated(self, data_version: int) -> bool:
        """Whether this node greets, and so ignores a peer of this data version."""
        return self.greetings is not None and data_version < self.codec.data.latest

    def greet_all(self) -> None:
        """Repeat the greeting on every link."""
        for link in self._links.values():
            link.greet()

    def note_problem(self, peer: str, stage: str, why: str | None) -> None:
        """Record why a peer is refused at some stage of connecting, or that it no longer is. Log each change."""
        if why is None:
            self._problems.pop((peer, stage), None)
        elif self._problems.get((peer, stage)) != why:
            self._problems[peer, stage] = why
            self.journal.write("peer_refused", peer=peer, why=why)

    def list_problems(self) -> list[str]:
        """Say which peers are refused, and why."""
        return [f"{peer} is refused, because {why}" for (peer, _), why in sorted(self._problems.items())]

    def left(self, transport: asyncio.Transport) -> None:
        """Forget a closed connection."""
        self._incoming.pop(transport, None)

    def incoming(self) -> list[str]:
        """Return the peers from which messages can still arrive."""
        return sorted(set(self._incoming.values()))

    def data_version(self) -> int:
        """Return the lowest data version among this node and its peers, as they were when last connected."""
        lowest = self.codec.data.latest
        for link in self._links.values():  # `min` takes several times as long, and each call of a client asks
            if link.data_version < lowest:
                lowest = link.data_version
        return lowest

    def known_data_version(self) -> int:
        """Like `data_version`, but a peer that was never connected may have any version."""
        return self.data_version() if all(link.was_connected for link in self._links.values()) else ANY

    def receive(self, peer: str, message: Any) -> str | None:
        """Deliver a message unless its sender is blocked. Return the reason if the core rejects it."""
        return None if peer in self.blocked else self._receive(peer, message)

    def send(self, peer: str, message: Any) -> None:
        """Send a message, subject to the injected faults. It is dropped if there is no link."""
        link = self._links.get(peer)
        if link is None or not link.connected:
            return
        if peer in self.blocked or (self.loss and self.random.random() < self.loss):
            return
        if not self.codec.data.readable(message, link.data_version):
            link.leave_out(f"{type(message).__name__} with data of version {self.codec.data.needed(message)}")
            return
        try:
            payload = self.codec.encode(message, link.version)
        except TooNew as problem:
            link.leave_out(str(problem))
            return
        if self.delay:
            delay = self.random.uniform(0, self.delay)
            asyncio.get_running_loop().call_later(delay, link.send_later, payload, link.versions)
        else:
            link.send(payload)

    def too_old_for(self, value: Any) -> list[str]:
        """Return the connected peers whose version cannot read the data in a value."""
        readable = self.codec.data.readable
        return [peer for peer, link in self._links.items() if link.connected and not readable(value, link.data_version)]

    async def close(self) -> None:
        """Close all connections."""
        if self._server is not None:
            self._server.close()
        for transport in list(self._incoming):
            transport.close()
        for link in self._links.values():
            await link.close()
