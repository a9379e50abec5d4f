"""The ZooKeeper front end. Session changes and writes are replicated; reads and watches are local to the node.

A watch is set at the moment its read's reply is written, so no event precedes that reply and none is missed.
"""

import asyncio
import base64
import hashlib
import hmac
import struct
from collections.abc import Callable
from typing import Any

from impl.zab.front import jute, writes
from impl.zab.front.watches import ANY, Mode, Watches
from impl.zab.front.writes import LARGEST, LONGEST_ID
from impl.zab.tree import (
    CHANGED,
    CHILD,
    CLOSED,
    CREATED,
    DELETED,
    FENCED,
    LOOK,
    MOVED,
    MOVES_SINCE,
    READ,
    TREE,
    Code,
    Identity,
    Refused,
    permits,
)
from pyspec.runtime.core.effects import Command, Failure
from pyspec.runtime.fronts.front import Front

VERSION = "3.9.4"
"""The ZooKeeper version whose behaviour is followed."""

SHORTEST, LONGEST = 4000, 40_000
"""The range of session timeouts in milliseconds, as in ZooKeeper with a tickTime of 2000."""

GATHER = 0.25
"""Seconds for which session renewals are collected, so that they share one log entry."""

MOST_WAITING = 2 * LARGEST
"""A connection is not read while this many bytes of its requests wait."""

MOST_UNSENT = 64 << 20
"""A connection is closed if this many bytes of replies and watch events wait for the client to read them."""

LARGEST_BEFORE_AUTH = 4096
MOST_IDENTITIES = 32
READS = {
    "exists": "stat",
    "data": "data",
    "acl": "acl",
    "children": "children",
    "children2": "children",
    "descendants": "descendants",
}
WRITES = frozenset(("create", "create2", "container", "create_ttl", "delete", "set", "set_acl", "check", "multi"))
WORDS = frozenset((b"ruok", b"srvr", b"stat", b"envi", b"isro"))
"""The supported four-letter admin commands."""

Paths = tuple[str, ...]
Then = Callable[[int, int, Any], None]
"""A callback for a result: the last zxid, an error code, and a value."""


class Service:
    """What all connections of a node share."""

    def __init__(self, front: Front) -> None:
        self.front = front
        self.watches: Watches[Connection] = Watches()
        self.clients: set[Connection] = set()
        self._alive: set[int] = set()

    def speaks(self, data: bytes) -> bool:
        """Whether a connection's first bytes are ZooKeeper's: a frame length, or a four-letter command."""
        return data[:1] == b"\0" or data.strip() in WORDS

    def connect(self) -> asyncio.Protocol:
        """Return the handler for a new connection."""
        return Connection(self)

    def changed(self, events: tuple[Any, ...] | None) -> None:
        """Fire watches. If the events are unknown, as after a snapshot, disconnect all clients so that they re-read."""
        if events is None:
            self.close()
            return
        for kind, what, *acl in events:
            if kind in (CLOSED, MOVED):
                for client in [one for one in self.clients if one.session == what and not one.closing]:
                    client.end()
                continue
            for client in self.watches.trigger(kind, what):
                if not acl or permits(acl[0], READ, client.identities):
                    client.notify(kind, what)

    def close(self) -> None:
        """Close all connections."""
        for client in list(self.clients):
            client.end()

    def alive(self, session: int) -> None:
        """Note a request of a session, to be replicated with the next batch of session renewals."""
        if not self._alive:
            asyncio.get_running_loop().call_later(GATHER, self._renew_sessions)
        self._alive.add(session)

    def _renew_sessions(self) -> None:
        sessions, self._alive = self._alive, set()

        def done(results: tuple[Any, ...]) -> None:
            if isinstance(results[0], Failure):  # the renewal reached no quorum: these clients should try another node
                for client in [one for one in self.clients if one.session in sessions]:
                    client.end()

        self.front.submit(((TREE, 0, (), "touch", *sorted(sessions)),), False, done, 16 * len(sessions))


class Connection(asyncio.Protocol):
    """One client connection. Its requests are executed one at a time, in order."""

    def __init__(self, service: Service) -> None:
        self.service = service
        self.session = 0
        self.closing = False
        self.identities: tuple[Identity, ...] = ()
        self._trusted = not service.front.password
        self._unopened: tuple[bytes, int] | None = None
        self._transport: asyncio.Transport | None = None
        self._input = bytearray()
        self._moved = 0
        self._to_skip = 0
        self._request_size = 0
        self._busy = False
        self._congested = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Accept the client if there is room."""
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        peer = transport.get_extra_info("peername")
        front = self.service.front
        if not peer or len(self.service.clients) + len(front.connections) >= front.most_connections:
            self.end()
        else:
            self.identities = (("ip", peer[0]),)
            self.service.clients.add(self)

    def connection_lost(self, exc: Exception | None) -> None:
        """Drop the connection's watches. Its session lives on until it is closed or expires."""
        self._transport, self.closing = None, True
        self.service.clients.discard(self)
        self.service.watches.forget(self)

    def end(self) -> None:
        """Close the connection."""
        self.closing = True
        if self._transport is not None:
            self._transport.close()

    def write(self, data: bytes) -> None:
        """Send data if the connection is still open."""
        if self._transport is None or self._transport.is_closing():
            return
        if self._transport.get_write_buffer_size() > MOST_UNSENT:
            self.closing = True
            self._transport.abort()
        else:
            self._transport.write(data)

    def notify(self, kind: int, path: str) -> None:
        """Send the event of a watch."""
        self.write(jute.event(kind, path))

    def pause_writing(self) -> None:
        """Stop executing requests while the client does not read its replies."""
        self._congested = True

    def resume_writing(self) -> None:
        """Continue once the client reads its replies again."""
        self._congested = False
        self._process_frames()

    # ------------------------------------------------------------------------------------------ requests

    def data_received(self, data: bytes) -> None:
        """Execute the requests that are complete."""
        self._input += data
        if not self.session and not self._busy and (word := bytes(self._input[:16]).strip()) in WORDS:
            self.write(self._four_letter_reply(word))
            self.end()
        self._process_frames()

    def _four_letter_reply(self, word: bytes) -> bytes:
        """Return the reply to a four-letter command."""
        if word in (b"ruok", b"isro"):
            return b"imok" if word == b"ruok" else b"rw"
        if word == b"envi":
            return f"Environment:\nzookeeper.version={VERSION}\n".encode()
        if not self._trusted:
            return word + b" is not executed because the cluster has a password.\n"
        status = self.service.front.status()
        rows = {"Zookeeper version": VERSION, "Connections": len(self.service.clients), "Mode": status["role"]}
        return "".join([f"{name}: {value}\n" for name, value in rows.items()]).encode()

    def _process_frames(self) -> None:
        while not (self._busy or self._congested or self.closing) and self._take_frame():
            pass
        if self._transport is not None and not self._transport.is_closing():
            if len(self._input) > MOST_WAITING:
                self._transport.pause_reading()
            else:
                self._transport.resume_reading()

    def _take_frame(self) -> bool:
        """Execute the next request. Return False if it has not arrived yet."""
        skipped = min(self._to_skip, len(self._input))
        self._to_skip -= skipped
        del self._input[:skipped]
        if len(self._input) < 4:
            return False
        size = int.from_bytes(self._input[:4], "big", signed=True)
        if size < 8 or (size > LARGEST_BEFORE_AUTH and not (self.session and self._trusted)):
            self.end()
            return False
        # Of a request that is too large, only the number is read.
        if len(self._input) < 4 + (size if size <= LARGEST else 4):
            return False
        number = int.from_bytes(self._input[4:8], "big", signed=True)
        self._to_skip, self._request_size = 4 + size, size
        if size > LARGEST:
            self.write(jute.frame(number, 0, Code.BAD_ARGUMENTS))
        else:
            self._execute(number, bytes(self._input[4 : 4 + size]))
        return True

    def _execute(self, number: int, frame: bytes) -> None:
        try:
            decoded: Any = jute.request(frame) if self.session else jute.greeting(frame)
        except struct.error, ValueError:
            if self.session and self._trusted:
                self.write(jute.frame(number, 0, Code.MARSHALLING_ERROR))
            else:
                self.end()
            return
        try:
            (self._answer if self.session else self._greet)(*decoded)
        except Refused as problem:
            self.write(jute.frame(number, 0, problem.code))

    def _submit(self, commands: tuple[Command, ...], then: Callable[[tuple[Any, ...]], None]) -> None:
        """Submit commands to the core.

        On failure, close the connection: that is how clients learn of unknown outcomes.
        """
        loop = asyncio.get_running_loop()

        def done(results: tuple[Any, ...]) -> None:
            self._busy = False
            # If an older member has returned, a client that reconnects gets a connection without `move` and `via`.
            is_fenced = commands[0][0] == TREE and commands[0][3] in ("move", "via")
            if isinstance(results[0], Failure) and results[0].text.startswith("ERR") and not is_fenced:
                results = ((0, Code.UNIMPLEMENTED, None),)  # an older member could not execute it
            if isinstance(results[0], Failure) or results[0][1] == Code.SESSION_MOVED:
                self.end()
            elif self._transport is not None:
                try:
                    then(results)
                    self._process_frames()
                except Exception as problem:  # noqa: BLE001  # this runs in a step of the core, which must not fail
                    loop.call_exception_handler({"message": "cannot answer a ZooKeeper client", "exception": problem})
                    self.end()

        self._busy = True
        size = self._request_size + sum([len(who) for _, who in self.identities])
        self.service.front.submit(commands, commands[0][0] == LOOK, done, size)

    def _look(self, name: str, argument: Any, then: Then) -> None:
        self._submit(((LOOK, self.identities, name, argument),), lambda results: then(*results[0]))

    def _order(self, session: int, command: jute.Named, then: Then) -> None:
        if self._moved and command[0] in FENCED:
            command = ("via", self._moved, *command)
        self._submit(((TREE, session, self.identities, *command),), lambda results: then(*results[0]))

    # ------------------------------------------------------------------------------------------ sessions

    def _greet(self, seen: int, timeout: int, session: int, password: bytes) -> None:
        """Open or resume a session. A client that has seen a later zxid than ours is disconnected."""
        timeout = min(max(timeout, SHORTEST), LONGEST)
        new = not session
        moves = not new and self.service.front.data_version() >= MOVES_SINCE
        if new:
            draw = self.service.front.random_bytes
            session, password = int.from_bytes(draw(7), "big") + 1, draw(16)

        def welcome(zxid: int, error: int, granted: int | None) -> None:
            if error:
                self.write(jute.welcome(0, 0, bytes(16)))
            elif seen <= zxid:
                self.session, self._moved = session, zxid if moves else 0
                self.write(jute.welcome(granted or timeout, session, password))
            if not self.session:
                self.end()

        if not new:
            self._order(session, ("move" if moves else "resume", password), welcome)
        elif self._trusted:
            self._order(session, ("open", password, timeout), welcome)
        else:  # clients authenticate only after the reply, and until then nothing is stored for them
            self._unopened = (password, timeout)
            welcome(seen, 0, None)

    def _authenticate(self, number: int, scheme: str, proof: bytes) -> None:
        """Add an identity of the `digest` scheme: the user name and the SHA1 of `name:password`.

        The cluster's password counts with any user name. Other passwords are valid too, for access control lists.
        """
        user, _, password = proof.partition(b":")
        digest = base64.b64encode(hashlib.sha1(proof, usedforsecurity=False).digest()).decode()
        who = f"{user.decode(errors='replace')}:{digest}"
        if scheme == "digest":
            self.identities = tuple(dict.fromkeys((*self.identities, (scheme, who))))
            self._trusted |= hmac.compare_digest(password, self.service.front.password.encode())
        if scheme not in ("digest", "ip") or len(who.encode()) > LONGEST_ID or len(self.identities) > MOST_IDENTITIES:
            self.write(jute.frame(number, 0, jute.AUTH_FAILED))
            self.end()
        elif self._trusted and self._unopened is not None:
            opening, self._unopened = ("open", *self._unopened), None
            self._order(self.session, opening, lambda zxid, error, _: self.write(jute.frame(number, 0, error)))
        else:
            self.write(jute.frame(number, 0))

    def _answer_stranger(self, number: int, name: str) -> None:
        """Answer a client that has not given the cluster's password."""
        error = jute.AUTH_FAILED if len(self.identities) > 1 else Code.AUTH_REQUIRED
        self.write(jute.frame(number, 0, 0 if name in ("ping", "close") else error))
        if name != "ping":
            self.end()

    # ------------------------------------------------------------------------------------------ operations

    def _answer(self, number: int, operation: jute.Named) -> None:
        name, *arguments = operation
        if name == "auth":
            self._authenticate(number, *arguments)
        elif not self._trusted:
            self._answer_stranger(number, name)
        elif self.service.front.status()["leader"] is None:
            # This node cannot renew the session, so its client must not take a reply as a sign that the session lives.
            self.end()
        else:
            self.service.alive(self.session)
            if name in WRITES:
                self._write(number, operation, writes.command(operation, self.identities))
            elif name in READS:
                self._read(number, name, *arguments)
            else:
                self._other(number, name, arguments)

    def _other(self, number: int, name: str, arguments: list[Any]) -> None:
        """Execute an operation that neither reads nor writes one znode."""

        def reply(zxid: int, error: int, value: Any) -> None:
            self._reply(number, (name, *arguments), zxid, error, value)

        if name == "ping":
            reply(0, 0, None)
        elif name == "sync":
            self._order(self.session, ("touch", self.session), lambda zxid, error, _: reply(zxid, error, arguments[0]))
        elif name == "close":
            self.closing = True
            self._order(self.session, ("close",), reply)
        elif name == "multi_read":
            self._look("multi", tuple([one[:2] for one in arguments]), reply)
        elif name == "ephemerals":
            prefix = "" if arguments[0].strip() in ("", "/") else arguments[0]
            self._look(name, self.session, lambda zxid, _, all_: reply(zxid, 0, _starting(prefix, all_)))
        elif name == "who_am_i":
            reply(0, 0, [(kind, who if kind == "ip" else who.partition(":")[0]) for kind, who in self.identities])
        elif name in ("watch", "watch2"):
            self._restore_watches(number, *arguments)
        elif name in ("add_watch", "check_watches", "remove_watches"):
            self._change_watches(name, *arguments)
            reply(0, 0, None)
        else:
            raise Refused(Code.UNIMPLEMENTED)

    def _reply(self, number: int, operation: jute.Named, zxid: int, error: int, value: Any) -> None:
        name = operation[0]
        if error:
            data = b""
        else:
            data = jute.results(operation[1:], value) if name in jute.INNER else jute.body(name, value)
        self.write(jute.frame(number, zxid, error, data))
        if name == "close" or error == Code.SESSION_EXPIRED:
            self.end()

    def _write(self, number: int, operation: jute.Named, command: jute.Named) -> None:
        self._order(self.session, command, lambda *result: self._reply(number, operation, *result))

    def _read(self, number: int, name: str, path: str, watch: bool) -> None:
        def reply(zxid: int, error: int, value: Any) -> None:
            if watch and (not error or (name == "exists" and error == Code.NO_NODE)):
                try:
                    self.service.watches.add(self, (Mode.CHILDREN if READS[name] == "children" else Mode.DATA, path))
                except Refused as problem:
                    error = problem.code
            self._reply(number, (name,), zxid, error, value)

        self._look(READS[name], path, reply)

    # ------------------------------------------------------------------------------------------ watches

    def _change_watches(self, name: str, path: str, kind: int) -> None:
        """Add a persistent watch, or check or remove this connection's watches of a WatcherType."""
        watches = self.service.watches
        if kind not in ((0, 1) if name == "add_watch" else (*Mode, ANY)):
            raise Refused(Code.MARSHALLING_ERROR)
        if name == "add_watch":
            watches.add(self, (Mode.RECURSIVE if kind else Mode.PERSISTENT, path))
            return
        found = [(mode, path) for mode in Mode if kind in (mode, ANY) and watches.has(self, (mode, path))]
        if not found:
            raise Refused(Code.NO_WATCHER)
        if name == "remove_watches":
            for watch in found:
                watches.remove(self, watch)

    def _restore_watches(self, number: int, seen: int, *lists: Paths) -> None:
        """Restore the watches of a client that has reconnected, and fire the one-time ones that have missed a change.

        `lists` has the paths of data, existence and child watches, and perhaps of persistent and recursive ones.
        """
        modes = (Mode.DATA, None, Mode.CHILDREN, Mode.PERSISTENT, Mode.RECURSIVE)
        wanted = [(mode, path) for mode, paths in zip(modes, lists) for path in paths]

        def reply(results: tuple[Any, ...]) -> None:
            try:
                for (mode, path), (_, error, value) in zip(wanted, results, strict=True):
                    if event := _missed(mode, None if error else value[1], seen):
                        self.notify(event, path)
                    else:
                        self.service.watches.add(self, (mode or Mode.DATA, path))
            except Refused:  # clients ignore an error in this reply, and would wait for events that never come
                self.end()
            self.write(jute.frame(number, results[0][0] if results else 0))

        if wanted:
            self._submit(tuple([(LOOK, self.identities, "exists", path) for _, path in wanted]), reply)
        else:
            reply(())


def _starting(prefix: str, paths: Paths) -> list[str]:
    return [path for path in paths if path.startswith(prefix)]


def _missed(mode: Mode | None, stat: tuple[int, ...] | None, seen: int) -> int:
    """Return the event that a watch has missed since zxid `seen`, or 0. The mode None waits for a znode's creation."""
    if mode is None:
        return CREATED if stat else 0
    if mode in (Mode.PERSISTENT, Mode.RECURSIVE):
        return 0
    if stat is None:
        return DELETED
    if mode == Mode.DATA:
        return CHANGED if stat[1] > seen else 0
    return CHILD if stat[-1] > seen else 0
