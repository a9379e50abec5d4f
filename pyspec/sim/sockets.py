"""Simulated TCP and UDP sockets. asyncio's own transports, servers and streams run on top of them."""

from __future__ import annotations

import errno
import os
import socket
from collections import deque
from functools import partial
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any, NoReturn

from pyspec.sim import silence
from pyspec.sim.addresses import LOOPBACK, WILDCARDS, is_local
from pyspec.sim.network import Channel, Link, Network, Packet, note_sending
from pyspec.sim.process import Halt, Process
from pyspec.sim.records import Kind

FIRST_DESCRIPTOR = 1 << 24  #: far above real descriptors, so a system call on a simulated socket fails
_EPHEMERAL_PORTS = range(32768, 61000)
_LARGEST_DATAGRAM = 65507
_COALESCING_SECONDS = 0.001
Address = tuple[str, int]


def _error(code: int) -> OSError:
    return OSError(code, os.strerror(code))


def refuse_address(process: Process, host: object) -> NoReturn:
    """Stop a program that uses a host outside the simulated network."""
    process.refuse(f"uses the host {host!r}, which is not a simulated node; take addresses from me.addresses")


class Socket(socket.socket):
    """What both kinds of socket share. There is no real descriptor behind it."""

    kind: socket.SocketKind
    process: Process
    network: Network

    def __init__(self, *args: object, **kwargs: object) -> None:
        """Do nothing: Python calls this after `socket.socket(...)` has returned a socket that is already open."""

    @classmethod
    def open(cls, process: Process, network: Network, family: int) -> Any:
        """Return a new socket of a process."""
        self = socket.SocketType.__new__(cls)
        self.process, self.network, self._family = process, network, socket.AddressFamily(family)
        self._prepare()
        process.sockets[self.number] = self
        return self

    def _prepare(self) -> None:
        self.number = FIRST_DESCRIPTOR + next(self.process.numbers)
        self._closed, self._io_refs = False, 0
        self._family: socket.AddressFamily
        self._timeout: float | None = None
        self._options: dict[tuple[int, int], Any] = {}
        self.local: Address | None = None
        self.remote: Address | None = None
        self.error = 0
        self.inbox: deque[Packet] = deque()
        self.awaited = 0  #: the events that the loop's selector waits for

    family = property(lambda self: self._family)
    type = property(lambda self: self.kind)
    proto = property(lambda self: socket.IPPROTO_TCP if self.kind == socket.SOCK_STREAM else socket.IPPROTO_UDP)
    timeout = property(lambda self: self._timeout)

    def __hash__(self) -> int:
        return self.number

    def __repr__(self) -> str:
        return f"<simulated socket of {self.process.name}, laddr={self.local}, raddr={self.remote}>"

    def __del__(self) -> None:
        """Do nothing: a socket stays open until it is closed or its process dies."""

    def fileno(self) -> int:
        return -1 if self._closed else self.number

    def setblocking(self, flag: bool, /) -> None:
        self._timeout = None if flag else 0.0

    def getblocking(self) -> bool:
        return self._timeout != 0

    def settimeout(self, value: float | None, /) -> None:
        self._timeout = value

    def gettimeout(self) -> float | None:
        return self._timeout

    def set_inheritable(self, inheritable: bool) -> None:
        """Do nothing: a node has no child processes."""

    def setsockopt(self, level: int, option: int, value: Any, length: int | None = None, /) -> None:
        self._options[level, option] = value

    def getsockopt(self, level: int, option: int, length: int | None = None, /) -> Any:
        if (level, option) == (socket.SOL_SOCKET, socket.SO_ERROR):
            code, self.error = self.error, 0
            return code
        return self._options.get((level, option), 0 if length is None else bytes(length))

    def getsockname(self) -> Any:
        return self._shown(self.local or (WILDCARDS[self._family == socket.AF_INET6], 0))

    def getpeername(self) -> Any:
        if self.remote is None:
            raise _error(errno.ENOTCONN)
        return self._shown(self.remote)

    def bind(self, address: Any, /) -> None:
        ip, port = self._resolve(address)
        machine, ports = self.process.machine, self.process.ports
        if not self.network.directory.is_inside(ip):
            refuse_address(self.process, address[0])
        if self.local is not None:
            raise _error(errno.EINVAL)
        if not is_local(ip) and ip != machine.ip:
            raise _error(errno.EADDRNOTAVAIL)
        port = port or self._free_port()
        other = ports.setdefault((self.kind, port), self)
        if other is not self and other.family == self.family and {ip, *WILDCARDS} & {other.local[0]}:
            raise _error(errno.EADDRINUSE)
        self.local = ip, port
        self.network.directory.note_binding(machine, ip, port)

    def connect_ex(self, address: Any, /) -> int:
        try:
            self.connect(address)
        except OSError as problem:
            return problem.errno or errno.EINVAL
        return 0

    def sendall(self, data: Any, flags: int = 0, /) -> None:
        self.send(data)

    def sendmsg(self, buffers: Any, *_: Any) -> int:
        return self.send(b"".join(buffers))

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        view = memoryview(buffer).cast("B")
        data = self.recv(nbytes or len(view), flags)
        view[: len(data)] = data
        return len(data)

    def close(self) -> None:
        self._closed = True
        self.process.sockets.pop(self.number, None)
        if self.local is not None and self.process.ports.get((self.kind, self.local[1])) is self:
            del self.process.ports[self.kind, self.local[1]]

    def abandon(self) -> None:
        """Close the socket of a process that has died, as its operating system would."""
        self.close()

    def ready(self) -> int:
        """Return the selector events that would not block."""
        return EVENT_READ | EVENT_WRITE if self.inbox or self.error else EVENT_WRITE

    def _wake(self, kind: Kind, sender: str, data: object) -> None:
        """Run a step of the process if its loop waits for what has happened."""
        if self.awaited & self.ready():
            self.process.woken[self.number] = self
            self.process.step(kind, sender, data)

    def _shown(self, address: Address) -> Any:
        return (*address, 0, 0) if self._family == socket.AF_INET6 else address

    def _resolve(self, address: Any) -> Address:
        self._check_usable()
        host, port = address[:2]
        if not isinstance(port, int):
            raise TypeError(f"{type(port).__name__!r} object cannot be interpreted as an integer")
        if not 0 <= port <= 65535:
            raise OverflowError("port must be 0-65535")
        return self.network.directory.resolve(host) or refuse_address(self.process, host), port

    def _route(self, ip: str, port: int) -> Link:
        machine, directory = self.process.machine, self.network.directory
        if not directory.is_inside(ip):
            refuse_address(self.process, ip)
        return self.network.link(machine, directory.route(machine, self.kind, ip, port))

    def _source(self, target_ip: str) -> Address:
        """Return the address that a peer sees."""
        ip, port = self.local or (WILDCARDS[0], 0)
        if ip in WILDCARDS or is_local(ip) != is_local(target_ip):
            ip = LOOPBACK if is_local(target_ip) else self.process.machine.ip
        return ip, port or self._free_port()

    def _free_port(self) -> int:
        """Return a port that is not bound. Nodes draw from different residues, since they share the loopback."""
        nodes, process = len(self.network.directory.addresses), self.process
        ports = _EPHEMERAL_PORTS[process.machine.index :: nodes]
        while True:
            port = ports[(next(process.numbers) + 1000 * process.machine.starts) % len(ports)]
            if (self.kind, port) not in process.ports:
                return port

    def _check_usable(self) -> None:
        if self.process.dead:
            raise Halt
        if self._closed:
            raise _error(errno.EBADF)

    def _raise_pending_error(self) -> None:
        if self.error:
            code, self.error = self.error, 0
            raise _error(code)

    def _would_block(self, code: int = errno.EAGAIN) -> NoReturn:
        if self._timeout != 0:
            self.process.refuse("waits on a blocking socket, which would stop all nodes; use asyncio's streams")
        raise _error(code)


class DatagramSocket(Socket):
    """A UDP socket."""

    kind = socket.SOCK_DGRAM

    def connect(self, address: Any, /) -> None:
        self.remote = self._resolve(address)
        if self.local is None:
            self.bind(self._source(self.remote[0]))

    def send(self, data: Any, flags: int = 0, /) -> int:
        if self.remote is None:
            raise _error(errno.EDESTADDRREQ)
        return self.sendto(data, self.remote)

    def sendto(self, data: Any, *rest: Any) -> int:
        ip, port = self._resolve(rest[-1])
        self._raise_pending_error()
        data = bytes(data)
        if len(data) > _LARGEST_DATAGRAM:
            raise _error(errno.EMSGSIZE)
        if self.local is None:
            self.bind(("", 0))
        link = self._route(ip, port)
        causes = note_sending(self.process, link.target)
        self.network.send_datagram(link, self._deliver, (data, self._source(ip), port), causes)
        return len(data)

    def recvfrom(self, size: int, flags: int = 0, /) -> tuple[bytes, Any]:
        self._check_usable()
        self._raise_pending_error()
        if not self.inbox:
            self._would_block()
        packet = self.inbox[0] if flags and flags & socket.MSG_PEEK else self.inbox.popleft()
        self.process.causes += packet.causes
        return packet.data[0][:size], self._shown(packet.data[1])

    def recv(self, size: int, flags: int = 0, /) -> bytes:
        return self.recvfrom(size, flags)[0]

    def recvfrom_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> tuple[int, Any]:
        data, sender = self.recvfrom(nbytes or len(buffer), flags)
        buffer[: len(data)] = data
        return len(data), sender

    def _deliver(self, packet: Packet) -> None:
        link = packet.channel.link
        data, source, port = packet.data
        receiver = link.target.process and link.target.process.ports.get((self.kind, port))
        if receiver and (receiver.remote is None or receiver.remote[1] == source[1]):
            receiver.inbox.append(packet)
            receiver._wake("message", link.source.name, data)
        elif self.remote is not None:  # only a connected socket learns that the port is closed
            self.network.send_datagram(self.network.link(link.target, link.source), self._refused, None, ())

    def _refused(self, packet: Packet) -> None:
        if not self._closed:
            self.error = errno.ECONNREFUSED
            self._wake("network", packet.channel.link.source.name, "port unreachable")


class StreamSocket(Socket):
    """A TCP socket. Its send buffer has no limit."""

    kind = socket.SOCK_STREAM

    def _prepare(self) -> None:
        super()._prepare()
        self._backlog: deque[StreamSocket] | None = None  #: a listener's connections that wait for `accept`
        self._peer: StreamSocket | None = None
        self._channel: Channel | None = None  #: for outgoing packets
        self._last_write: Packet | None = None
        self._connecting = self._got_end = self._sent_end = self._is_reset = False
        self._end_causes: tuple[int, ...] = ()
        self._has_vanished = False  #: its machine lost power, and the peer was not told

    def setsockopt(self, level: int, option: int, value: Any, length: int | None = None, /) -> None:
        super().setsockopt(level, option, value, length)
        self._keep_alive()

    def ready(self) -> int:
        if self._connecting:
            return 0
        readable = self.inbox or self._got_end or self._is_reset or self._backlog
        return EVENT_READ | EVENT_WRITE if readable else EVENT_WRITE

    def listen(self, backlog: int = 0, /) -> None:
        if self.local is None:
            self.bind(("", 0))
        if self._backlog is None:
            self._backlog = deque()

    def accept(self) -> tuple[socket.socket, Any]:
        self._check_usable()
        if not self._backlog:
            self._would_block()
        connection = self._backlog.popleft()
        return connection, connection.getpeername()

    def connect(self, address: Any, /) -> None:
        remote = self._resolve(address)
        if self._channel is not None:
            self._raise_pending_error()
            raise _error(errno.EALREADY if self._connecting else errno.EISCONN)
        link = self._route(*remote)
        if self._timeout == 0:
            self.local, self.remote, self._connecting = self._source(remote[0]), remote, True
            self._attach(link)
            if link.target.is_off:
                self._time_out_after(silence.CONNECT_SECONDS, link)
            if link.is_cut:
                link.target.effects["partition"] += 1
                self.break_connection(max(self.network.conditions.delay[1], 0.001))
            else:
                self._send_control(self._reach_listener)
        self._would_block(errno.EINPROGRESS)

    def send(self, data: Any, flags: int = 0, /) -> int:
        channel, peer, process = self._channel, self._peer, self.process
        if channel is None or peer is None or self._is_reset or self._sent_end or self._closed or process.dead:
            self._fail_to_send()
        data, link, network = bytes(data), channel.link, self.network
        if peer._has_vanished:
            self._time_out_after(silence.write_seconds(self._options), link)
        causes, conditions, last = note_sending(process, link.target), network.conditions, self._last_write
        if conditions.coalescing and last and link.random() < conditions.coalescing and self._can_join(last):
            last.data += data
            last.causes += causes
        elif data:
            cut = 0
            if conditions.splitting and len(data) > 1 and link.random() < conditions.splitting:
                cut = 1 + int(link.random() * (len(data) - 1))
                network.send(Packet(channel, peer._receive, data[:cut], causes))
            self._last_write = Packet(channel, peer._receive, data[cut:], causes)
            network.send(self._last_write)
        return len(data)

    def recv(self, size: int, flags: int = 0, /) -> bytes:
        self._check_usable()
        inbox, data = self.inbox, b""
        if not inbox:
            return self._read_nothing()
        if flags and flags & socket.MSG_PEEK:
            return b"".join(packet.data for packet in inbox)[:size]
        while inbox and len(data) < size:
            packet, room = inbox[0], size - len(data)
            self.process.causes += packet.causes
            data += packet.data[:room]
            if len(packet.data) > room:
                packet.data = packet.data[room:]
            else:
                inbox.popleft()
        return data

    def shutdown(self, how: int, /) -> None:
        self._check_usable()
        if self._peer is None or self._is_reset:
            raise _error(errno.ENOTCONN)
        if how != socket.SHUT_RD:
            self._send_end()

    def close(self) -> None:
        if not self.process.dead:
            self._close(abort=bool(self.inbox))

    def abandon(self) -> None:
        if not self.process.machine.is_off:
            self._close(abort=bool(self.inbox) or self.process.power_loss)
            return
        Socket.close(self)
        self._has_vanished = True
        if self._peer is not None:
            self._peer._keep_alive()

    def _keep_alive(self) -> None:
        """Probe a peer that has vanished, if the program asked for that. Probes of a live peer change nothing."""
        peer, times = self._peer, silence.keep_alive_seconds(self._options)
        if peer is not None and peer._has_vanished and times is not None and self._channel is not None:
            scheduler = self.network.scheduler
            scheduler.add(scheduler.now + times.first_probe, None, self._send_control, peer._receive)
            self._time_out_after(times.giving_up, self._channel.link)

    def _time_out_after(self, seconds: float, link: Link) -> None:
        """Give up the connection if the other machine stays off for so long."""
        scheduler, starts = self.network.scheduler, link.target.starts

        def give_up(_: None) -> None:
            if link.target.is_off and link.target.starts == starts and not self._closed and not self._is_reset:
                self._connecting = False
                self._is_reset = True
                self.error = errno.ETIMEDOUT
                self._wake("network", link.target.name, "connection timed out")

        scheduler.add(scheduler.now + seconds, self.process.machine, give_up, None)

    def break_connection(self, delay: float = 0.0) -> None:
        """Lose what this socket has in flight, and reset it."""
        assert self._channel is not None
        self._channel.is_broken = True
        self._channel.link.streams.pop(self, None)
        scheduler = self.network.scheduler
        scheduler.add(scheduler.now + delay, self.process.machine, self._receive_reset, None)

    def _attach(self, link: Link) -> None:
        self._channel = Channel(link)
        link.streams[self] = None

    def _close(self, abort: bool) -> None:
        if self._closed:
            return
        Socket.close(self)
        for connection in self._backlog or ():
            connection._close(abort=True)
        if self._peer is not None and not self._is_reset:
            if abort:
                self._send_control(self._peer._receive_reset)
            else:
                self._send_end()
        if self._peer is None or self._peer._closed:
            # Until both ends are closed, a partition must still be able to lose what is in flight.
            for end in (self, self._peer):
                if end is not None and end._channel is not None:
                    end._channel.link.streams.pop(end, None)

    def _can_join(self, last: Packet) -> bool:
        return not last.has_arrived and self.process.machine.time < self.network.scheduler.now + _COALESCING_SECONDS

    def _fail_to_send(self) -> NoReturn:
        self._check_usable()
        self._raise_pending_error()
        if self._connecting:
            self._would_block()
        raise _error(errno.EPIPE)

    def _read_nothing(self) -> bytes:
        if self._got_end:
            self.process.causes += self._end_causes
            return b""
        self._raise_pending_error()
        if self._channel is None:
            raise _error(errno.ENOTCONN)
        return b"" if self._is_reset else self._would_block()

    def _send_control(self, deliver: Any, causes: tuple[int, ...] = ()) -> None:
        assert self._channel is not None
        self.network.send(Packet(self._channel, deliver, None, causes))

    def _send_end(self) -> None:
        assert self._channel is not None and self._peer is not None
        if not self._sent_end:
            self._sent_end = True
            # The end of a stream can be what completes a message, so it has a cause like data.
            causes = () if self.process.dead else note_sending(self.process, self._channel.link.target)
            self._send_control(self._peer._receive_end, causes)

    def _reach_listener(self, packet: Packet) -> None:
        assert self.remote is not None
        link = packet.channel.link
        back, process = self.network.link(link.target, link.source), link.target.process
        listener = process and process.ports.get((self.kind, self.remote[1]))
        if self._closed or self.error == errno.ETIMEDOUT:
            return
        if process is None or not listener or listener._backlog is None:
            self.network.send(Packet(Channel(back), self._receive_reset, None, ()))
            return
        other = StreamSocket.open(process, self.network, listener.family)
        other.local, other.remote, other._peer = self.remote, self.local, self
        if link.target.version > 1:
            other._options = dict(listener._options)
        other._attach(back)
        other._send_control(partial(self._established, other))
        listener._backlog.append(other)
        listener._wake("network", link.source.name, "incoming connection")

    def _established(self, other: StreamSocket, packet: Packet) -> None:
        self._peer, self._connecting = other, False
        if self._closed:
            self._send_control(other._receive_reset)
        else:
            self._wake("network", other.process.name, "connected")

    def _receive(self, packet: Packet) -> None:
        assert self._peer is not None
        if self._closed:
            self._send_control(self._peer._receive_reset)
        elif not self._is_reset:
            self.inbox.append(packet)
            if self.awaited:
                self.process.woken[self.number] = self
                self.process.step("message", packet.channel.link.source.name, packet.data)

    def _receive_end(self, packet: Packet) -> None:
        if self._has_vanished:
            self._receive(packet)
        elif not self._closed and not self._is_reset:
            self._got_end, self._end_causes = True, packet.causes
            self._wake("network", packet.channel.link.source.name, "connection closed")

    def _receive_reset(self, packet: Packet | None) -> None:
        assert self._channel is not None
        if self._closed or self._is_reset:
            return
        refused, self._connecting, self._is_reset = self._connecting, False, True
        self.error = errno.ECONNREFUSED if refused else errno.EPIPE if self._got_end else errno.ECONNRESET
        self._wake("network", self._channel.link.target.name, "connection refused" if refused else "connection reset")
