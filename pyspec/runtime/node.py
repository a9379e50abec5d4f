"""One node: a protocol's state, its store, and the effects that wait for the disk. Both hosts drive this class."""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from pyspec.runtime.core.effects import (
    Changed,
    Effect,
    Event,
    Note,
    Peers,
    Persist,
    Receive,
    Reply,
    Request,
    Result,
    Rewrite,
    Save,
    Saved,
    Send,
)
from pyspec.runtime.core.protocol import Protocol, Setup
from pyspec.runtime.storage.store import Write

Observer = Callable[[Event | None, tuple[Effect, ...], Any], None]


@dataclass(frozen=True, slots=True)
class Sealed:
    """A write that ends the current volume. `save` is then written in the background, and later writes follow it."""

    write: Write
    save: Save


@dataclass(slots=True)
class Outlets:
    """The callbacks that receive a node's effects.

    `observe` sees every step: its event (None at boot), its effects and the new state. `beside` says that the host can
    write in the background, so `next_write` may return a `Sealed`.
    """

    send: Callable[[str, Any], None]
    reply: Callable[[int, tuple[Result, ...]], None]
    peers: Callable[[tuple[tuple[str, str], ...]], None]
    observe: Observer | None = None
    changed: Callable[[tuple[Any, ...] | None], None] = lambda events: None
    beside: bool = False


class Node:
    """Runs a core. The host passes events to `handle`, writes what `next_write` returns, and then calls `written`.

    A held effect is released once every record persisted before it has been written.
    """

    def __init__(self, protocol: Protocol, setup: Setup, outlets: Outlets) -> None:
        self._protocol = protocol
        self._setup = setup
        self._outlets = outlets
        self._records: list[Any] = []
        self._fresh: tuple[Any, ...] | None = None
        self._persisted = 0
        self._durable = 0
        self._writing: int | None = None
        self._held: deque[tuple[int, Send | Reply]] = deque()
        self._local: deque[Any] = deque()
        self._sealed: tuple[Sealed, int] | None = None
        self.state: Any = None

    def boot(self, records: tuple[Any, ...], clock: int, random: int) -> None:
        """Start from durable records."""
        self.state, effects = self._protocol.boot(self._setup, records, clock, random)
        self._carry_out(None, effects)
        self._drain(clock)

    def handle(self, event: Event) -> None:
        """Take one step, and the steps that its messages to itself cause."""
        self._step(event)
        self._drain(event.clock)

    def receive(self, event: Receive | Request) -> Exception | None:
        """Handle a message or a request. If the core raises, leave the state unchanged and return the exception.

        Dropping a message or refusing a request is always allowed, so no peer or client can crash this node.
        """
        try:
            state, effects = self._protocol.step(self.state, event)
        except Exception as problem:  # noqa: BLE001  # a bad message from a peer must not stop this node
            return problem
        self.state = state
        self._carry_out(event, effects)
        self._drain(event.clock)
        return None

    def _drain(self, clock: int) -> None:
        while self._local:
            message = self._local.popleft()
            self._step(message if type(message) is Saved else Receive(self._setup.node, message, clock))

    def _step(self, event: Event) -> None:
        self.state, effects = self._protocol.step(self.state, event)
        self._carry_out(event, effects)

    def _carry_out(self, event: Event | None, effects: tuple[Effect, ...]) -> None:
        if self._outlets.observe is not None:
            self._outlets.observe(event, effects, self.state)
        for effect in effects:
            kind = type(effect)
            if kind is Send or kind is Reply:
                self._send_or_hold(effect)  # type: ignore[arg-type]  # one of the two
            elif kind is Persist:
                self._records.extend(effect.records)  # type: ignore[union-attr]
                self._persisted += 1
            elif kind is Rewrite:
                self._records, self._fresh = [], effect.records  # type: ignore[union-attr]
                self._persisted += 1
            elif kind is Save:
                self._save(effect)  # type: ignore[arg-type]  # it is one
            elif kind is Peers:
                self._outlets.peers(effect.addresses)  # type: ignore[union-attr]
            elif kind is Changed:
                self._outlets.changed(effect.events)  # type: ignore[union-attr]
            elif kind is not Note:
                raise TypeError(f"not an effect: {effect!r}")

    def _save(self, save: Save) -> None:
        """Write large data in the background if the host can, or else as one ordinary write."""
        self._persisted += 1
        if self._outlets.beside:
            self._sealed = (Sealed(Write(tuple(self._records), self._fresh), save), self._persisted)
            self._records, self._fresh = [], None
        else:
            records = tuple([record for piece in save.pieces for record in piece])
            self._records, self._fresh = [], records
            self._local.append(Saved(records))

    def _send_or_hold(self, effect: Send | Reply) -> None:
        if effect.held and self._durable < self._persisted:
            self._held.append((self._persisted, effect))
        else:
            self._release(effect)

    def _release(self, effect: Send | Reply) -> None:
        if type(effect) is Reply:
            self._outlets.reply(effect.ticket, effect.results)
        elif effect.to == self._setup.node:  # type: ignore[union-attr]
            self._local.append(effect.message)  # type: ignore[union-attr]
        else:
            self._outlets.send(effect.to, effect.message)  # type: ignore[union-attr]

    def next_write(self) -> Write | Sealed | None:
        """Return everything persisted since the last flush.

        Return None if there is nothing, or a flush is in progress.
        """
        if self._writing is not None or self._durable == self._persisted:
            return None
        if self._sealed is not None:
            (sealed, self._writing), self._sealed = self._sealed, None
            return sealed
        write = Write(tuple(self._records), self._fresh)
        self._records, self._fresh, self._writing = [], None, self._persisted
        return write

    def written(self, clock: int) -> None:
        """Mark the last write as durable, and release the effects that waited for it."""
        if self._writing is None:
            raise RuntimeError("no write is in progress")
        self._durable, self._writing = self._writing, None
        while self._held and self._held[0][0] <= self._durable:
            self._release(self._held.popleft()[1])
        self._drain(clock)

    @property
    def durable(self) -> int:
        """The number of writes since boot that are durable."""
        return self._durable

    @property
    def persisted(self) -> int:
        """The number of writes since boot, durable or not."""
        return self._persisted

    @property
    def idle(self) -> bool:
        """Whether nothing waits for the disk."""
        return self._durable == self._persisted
