"""Client connections: Redis commands in order, answered in order, grouped for the core.

A connection splits what it receives into *segments*, each answered as a whole: a run of commands for the core, or one
command that is answered here (`pyspec.runtime.fronts.local`). Replies leave in the order of the segments.
While reads are under way, later commands of the same connection wait; while writes are under way, later reads travel
with the writes. So a client always sees its own commands take effect in the order in which it sent them.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from itertools import chain, count, repeat
from operator import itemgetter
from typing import Any

from pyspec.runtime.core.effects import Command, Failure, Result
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.fronts import local
from pyspec.runtime.fronts.resp import STRANGER, Limits, Parser, ProtocolError, encode

Results = tuple[Result, ...]
Done = Callable[[Results], None]
Submit = Callable[[tuple[Command, ...], bool, Done, int], None]
"""Takes a run: its commands, whether all only read, what to do with the results, and its size in bytes."""

FIRST_RUN, MOST_IN_RUN = 64, 1024
LARGE_REPLY = 4 << 20
"""Bytes of one run's replies above which the runs of a connection become shorter."""

LARGE_RUN = 1 << 20
"""Bytes of commands above which a run is cut: it becomes a part of one entry of a log, and of one message."""

MOST_WAITING = 8192
NAME = itemgetter(0)
NO_AUTH = Failure("NOAUTH Authentication required.")


@dataclass(slots=True)
class Front:
    """What every connection of a node shares: the protocol, the password, and the ways into the host."""

    protocol: Protocol
    password: str
    submit: Submit
    status: Callable[[], dict[str, Any]]
    fault: Callable[[tuple[str, ...]], str | None]
    most_connections: int = 1000
    connections: set["Connection"] = field(default_factory=set)
    silent: set[asyncio.Protocol] = field(default_factory=set)
    scripts: dict[bytes, Any] = field(default_factory=dict)
    numbers: "count[int]" = field(default_factory=lambda: count(1))
    names: frozenset[bytes] = frozenset()
    plain: frozenset[bytes] = frozenset()
    addresses: Mapping[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        """Know the names of the commands there are, and of those that go to the core with any others."""
        self.names = local.offered(self.protocol)
        self.plain = (self.protocol.reads | self.protocol.writes).difference(self.protocol.alone, local.SPECIAL)


class Connection(asyncio.Protocol):
    """One client."""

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
        self.spoiled = False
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
        """Let the client in, if there is room."""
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
        """The client has gone; what it asked for goes on."""
        self.front.connections.discard(self)
        self._transport = None
        self._backlog.clear()

    def data_received(self, data: bytes) -> None:
        """Bytes from the client."""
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
        self._regulate()

    def _admit(self, commands: list[Command]) -> None:
        """Let commands wait for their turn, unless they are an HTTP request: then nothing of it is carried out."""
        names = set(map(NAME, commands))
        if any(name.upper() in local.ATTACKS for name in names):
            self.end()
            self.abort()
        elif not self._at_once(commands, names):
            self._backlog.extend(commands)

    def _at_once(self, commands: list[Command], names: set[bytes]) -> bool:
        """The quick way: if nothing is before them, and they are one run, commands go to the core as they have come."""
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
        """The client does not read its replies: read no more of its commands."""
        self._paused = True
        self._regulate()

    def resume_writing(self) -> None:
        """The client reads again."""
        self._paused = False
        self.process()
        self._regulate()

    def _regulate(self) -> None:
        """Take bytes in only while the client takes replies out and not too much is waiting."""
        if self._transport is None or self._transport.is_closing():
            return
        full = self._paused or len(self._backlog) + self._reads + self._writes > MOST_WAITING
        if full and self._transport.is_reading():
            self._transport.pause_reading()
        elif not full and not self._transport.is_reading():
            self._transport.resume_reading()

    def process(self) -> None:
        """Work on what has been received, as far as order allows and the client takes its replies."""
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
        """The longest run of commands for the core, whether all of them only read, and its size."""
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
            version = self.version
            reply = b"".join(map(encode, results, repeat(version)))
            self._run = min(2 * self._run, MOST_IN_RUN) if len(reply) < LARGE_REPLY else max(1, self._run // 8)
            return reply

        self.submit(commands, reads and not self._writes, answer, size)

    def submit(self, commands: tuple[Command, ...], reads: bool, answer: Callable[[Results], bytes], size: int) -> None:
        """Send commands to the core; `answer` makes the reply of their results."""
        slot: list[bytes | None] = [None]
        self._segments.append(slot)
        count = len(commands)
        muted = self._mute()
        if reads:
            self._reads += count
        else:
            self._writes += count

        def done(results: Results) -> None:
            reply = answer(results)
            slot[0] = b"" if muted else reply
            if reads:
                self._reads -= count
            else:
                self._writes -= count
            self._drain()
            if self._backlog:
                self.process()
            self._regulate()

        self.front.submit(commands, reads, done, size)

    def _mute(self) -> bool:
        """Whether the client does not want the reply to what it says now (CLIENT REPLY)."""
        muted = self.muted
        self.muted = min(muted, 0)
        return muted != 0

    def segment(self, reply: bytes) -> None:
        """Answer something at once, after what came before it."""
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
