"""Redis client connections: batch commands for the core and reply in order.

A connection splits its input into *segments*, each answered as a whole. A segment is a *run* (consecutive commands for
the core) or one command that `pyspec.runtime.fronts.local` answers. Replies leave in segment order. While reads are in
flight, later commands wait; while writes are in flight, later reads are sent as writes. So a client's commands always
take effect in the order in which it sent them.
"""

import asyncio
import os
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from itertools import chain, count
from operator import itemgetter
from typing import Any

from pyspec.runtime.core.effects import Command, Failure, Result
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.core.versions import FIRST
from pyspec.runtime.fronts import local
from pyspec.runtime.fronts.resp import STRANGER, Limits, Parser, ProtocolError, ReplyTooLarge, encode, encode_all

Results = tuple[Result, ...]
Done = Callable[[Results], None]
Submit = Callable[[tuple[Command, ...], bool, Done, int], None]
"""Submits a run: its commands, whether all are reads, a callback for the results, and its size in bytes."""

FIRST_RUN, MOST_IN_RUN = 64, 1024
LARGE_REPLY = 4 << 20
"""If the replies to one run exceed this many bytes, the connection's runs become shorter."""

LARGE_RUN = 1 << 20
"""The byte limit of a run, which has to fit into one log entry and one message."""

MOST_WAITING = 8192
NAME = itemgetter(0)
NO_AUTH = Failure("NOAUTH Authentication required.")


def _draw_bytes(count: int) -> bytes:
    return os.urandom(count)  # looked up on each call, because `pyspec.sim` replaces it


@dataclass(slots=True)
class Front:
    """The Redis front end of a node: the protocol, the password, and callbacks into the host."""

    protocol: Protocol
    password: str
    submit: Submit
    status: Callable[[], dict[str, Any]]
    fault: Callable[[tuple[str, ...]], str | None]
    most_connections: int = 1000
    connections: set[Connection] = field(default_factory=set)
    silent: set[asyncio.Protocol] = field(default_factory=set)
    scripts: dict[bytes, Any] = field(default_factory=dict)
    numbers: count[int] = field(default_factory=lambda: count(1))
    names: frozenset[bytes] = frozenset()
    plain: frozenset[bytes] = frozenset()
    addresses: Mapping[str, str] = field(default_factory=dict)
    random_bytes: Callable[[int], bytes] = _draw_bytes
    data_version: Callable[[], int] = field(default=lambda: FIRST)
    """The data version that all nodes are known to have."""

    def __post_init__(self) -> None:
        """Compute the names of all commands, and of those that can be batched in a run."""
        self.names = local.offered(self.protocol)
        self.plain = (self.protocol.reads | self.protocol.writes).difference(self.protocol.alone, local.SPECIAL)


class Connection(asyncio.Protocol):
    """One Redis client connection."""

    def __init__(self, front: Front) -> None:
        self.front = front
        self.trusted = not front.password
        self.version = 2
        self.name = b""
        self.number = next(front.numbers)
        self.address = ""
        self.parser = Parser(Limits() if self.trusted else STRANGER, front.names)
        self.muted = 0
        self.queued: list[Command] | None = None
        self.queued_bytes = 0
        self.aborted = False
        self.watched: dict[bytes, int] = {}
        self._transport: asyncio.Transport | None = None
        self._backlog: deque[Command] = deque()
        self._segments: deque[list[bytes | None]] = deque()
        self._reads = 0
        self._writes = 0
        self._run = FIRST_RUN
        self._paused = False
        self._ending = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Accept the client, unless the connection limit is reached."""
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        host, port, *_ = transport.get_extra_info("peername") or ("?", 0)
        self.address = f"{host}:{port}"
        if len(self.front.connections) >= self.front.most_connections:
            transport.write(encode(Failure("ERR max number of clients reached")))
            transport.close()
            return
        self.front.connections.add(self)

    def connection_lost(self, exc: Exception | None) -> None:
        """Drop queued commands. Those that were already submitted still run."""
        self.front.connections.discard(self)
        self._transport = None
        self._backlog.clear()

    def data_received(self, data: bytes) -> None:
        """Parse and process the client's bytes."""
        if self._ending:
            return
        commands: list[Command] = []
        try:
            self.parser.take(data, commands)
            self._admit(commands)
        except ProtocolError as problem:
            self._admit(commands)
            self.process()
            self.segment(encode(Failure(f"ERR Protocol error: {problem}")))
            self.end()
            return
        self.process()
        self._apply_backpressure()

    def _admit(self, commands: list[Command]) -> None:
        """Queue or submit commands. If they look like an HTTP request, close the connection and run none of them."""
        names = set(map(NAME, commands))
        if any(name.upper() in local.ATTACKS for name in names):
            self.end()
            self.abort()
        elif not self._submit_directly(commands, names):
            self._backlog.extend(commands)

    def _submit_directly(self, commands: list[Command], names: set[bytes]) -> bool:
        """Fast path: submit the commands directly if they form one run and nothing is queued. Return whether it did."""
        free = self.trusted and self.queued is None and not (self._backlog or self._reads or self._paused or self.muted)
        protocol = self.front.protocol
        if not (free and 0 < len(commands) <= self._run and names <= self.front.plain):
            return False
        size = sum(map(len, chain.from_iterable(commands)))
        if size >= LARGE_RUN or any(map(protocol.check, commands)):
            return False
        self._dispatch(tuple(commands), names.isdisjoint(protocol.writes), size)
        return True

    def pause_writing(self) -> None:
        """Stop reading commands while the client is not reading its replies."""
        self._paused = True
        self._apply_backpressure()

    def resume_writing(self) -> None:
        """Continue once the client reads its replies again."""
        self._paused = False
        self.process()
        self._apply_backpressure()

    def _apply_backpressure(self) -> None:
        """Apply backpressure: read only while the client reads its replies and few enough commands are waiting."""
        if self._transport is None or self._transport.is_closing():
            return
        full = self._paused or len(self._backlog) + self._reads + self._writes > MOST_WAITING
        if full and self._transport.is_reading():
            self._transport.pause_reading()
        elif not full and not self._transport.is_reading():
            self._transport.resume_reading()

    def process(self) -> None:
        """Process queued commands as far as ordering and backpressure allow."""
        while self._backlog and not self._reads and not self._ending and not self._paused:
            if self.trusted and self.queued is None:
                commands, reads, size = self._take_run()
                if commands:
                    self._dispatch(tuple(commands), reads, size)
                    continue
            command = self._backlog.popleft()
            if not self.trusted and command[0] not in local.FOR_STRANGERS:
                problem = local.complaint(self, command)
                self.segment(encode(NO_AUTH if problem is None else Failure(problem)))
            else:
                local.handle(self, command)

    def _take_run(self) -> tuple[list[Command], bool, int]:
        """Take the longest possible run from the queue. Return it, whether it only reads, and its size."""
        backlog, protocol, alone = self._backlog, self.front.protocol, self.front.protocol.alone
        commands: list[Command] = []
        only_reads, size = True, 0
        most = 1 if self.muted > 0 else self._run
        while backlog and len(commands) < most and size < LARGE_RUN:
            command = backlog[0]
            if alone and commands and (command[0] in alone or commands[0][0] in alone):
                break
            if command[0] in protocol.writes:
                only_reads = False
            elif command[0] not in protocol.reads:
                break
            if command[0] in local.SPECIAL or protocol.check(command) is not None:
                break
            size += sum(map(len, command))
            commands.append(backlog.popleft())
        return commands, only_reads, size

    def _dispatch(self, commands: tuple[Command, ...], reads: bool, size: int) -> None:
        def answer(results: Results) -> bytes:
            reply = encode_all(results, self.version)
            self._run = min(2 * self._run, MOST_IN_RUN) if len(reply) < LARGE_REPLY else max(1, self._run // 8)
            return reply

        self.submit(commands, reads and not self._writes, answer, size)

    def submit(self, commands: tuple[Command, ...], reads: bool, answer: Callable[[Results], bytes], size: int) -> None:
        """Submit commands to the core. `answer` encodes their results as the reply."""
        slot: list[bytes | None] = [None]
        self._segments.append(slot)
        count = len(commands)
        muted = self._mute()
        if reads:
            self._reads += count
        else:
            self._writes += count

        def done(results: Results) -> None:
            try:
                reply = answer(results)
            except ReplyTooLarge as problem:
                reply = encode(Failure(str(problem)))
                # Later replies would be taken for those that are left out.
                while any(one is slot for one in self._segments) and self._segments[-1] is not slot:
                    self._segments.pop()
                self.end()
            slot[0] = b"" if muted else reply
            if reads:
                self._reads -= count
            else:
                self._writes -= count
            self._drain()
            if self._backlog:
                self.process()
            self._apply_backpressure()

        # Behind a write, WATCH too must go through the log, or it could miss that write.
        self.front.submit(commands, reads and not self._writes, done, size)

    def _mute(self) -> bool:
        """Whether the reply to the current command is suppressed by CLIENT REPLY. This uses up a SKIP."""
        muted = self.muted
        self.muted = min(muted, 0)
        return muted != 0

    def segment(self, reply: bytes) -> None:
        """Queue a finished reply behind all earlier ones."""
        self._segments.append([b"" if self._mute() else reply])
        self._drain()

    def _drain(self) -> None:
        segments, ready = self._segments, []
        while segments and segments[0][0] is not None:
            ready.append(segments.popleft()[0] or b"")
        if self._transport is None or not ready:
            return
        self._transport.write(b"".join(ready))
        if self._ending and not segments:
            self._transport.close()

    def end(self) -> None:
        """Close the connection once everything before is answered."""
        self._ending = True
        self._backlog.clear()
        if not self._segments and self._transport is not None:
            self._transport.close()

    def abort(self) -> None:
        """Close the connection at once."""
        if self._transport is not None:
            self._transport.abort()
