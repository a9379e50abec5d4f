"""Two client protocols on one port: what a connection says first decides which it speaks."""

import asyncio
import importlib
from typing import Any, Protocol

from pyspec.base import implementations
from pyspec.base.moved import moved
from pyspec.runtime.fronts.front import Connection, Front


class Service(Protocol):
    """Another protocol than that of Redis: a module that has one is named by `Protocol.front`."""

    def speaks(self, data: bytes) -> bool:
        """Whether a connection that begins so is one of its clients."""

    def connect(self) -> asyncio.Protocol:
        """The protocol of a new connection."""

    def changed(self, events: tuple[Any, ...] | None) -> None:
        """What this node has just executed; None if that is not known."""

    def close(self) -> None:
        """Hang up everywhere."""


def service(front: Front) -> Service | None:
    """The other protocol that a node speaks, if there is one."""
    name = front.protocol.front
    if not name:
        return None
    released = moved().get(f"impl.runtime.fronts.{name}")  # releases named their own front ends by one word
    module = implementations.load(released) if released else importlib.import_module(name)
    found: Service = module.Service(front)
    return found


class Greeter(asyncio.Protocol):
    """A connection that has not said anything."""

    def __init__(self, front: Front, other: Service) -> None:
        self._front, self._other = front, other
        self._transport: asyncio.Transport | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Wait for the first bytes, if there is room."""
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        if len(self._front.silent) >= self._front.most_connections:
            transport.abort()
        else:
            self._front.silent.add(self)

    def connection_lost(self, exc: Exception | None) -> None:
        """It never said anything."""
        self._front.silent.discard(self)

    def data_received(self, data: bytes) -> None:
        """Hand over."""
        assert self._transport is not None
        self._front.silent.discard(self)
        chosen: Any = self._other.connect() if self._other.speaks(data) else Connection(self._front)
        self._transport.set_protocol(chosen)
        chosen.connection_made(self._transport)
        chosen.data_received(data)
