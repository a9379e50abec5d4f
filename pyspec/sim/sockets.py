"""What all simulated sockets share, and those for UDP. asyncio's own transports run on top of them."""

from __future__ import annotations

import errno
import os
import socket
import sys
from collections import deque
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any, NoReturn

from pyspec.sim.addresses import LOOPBACK, WILDCARDS, is_local
from pyspec.sim.fibers import Fiber, running_threads
from pyspec.sim.network import Link, Network, Packet, note_sending
from pyspec.sim.preemption import synchronize
from pyspec.sim.process import Halt, Process
from pyspec.sim.records import Kind

FIRST_DESCRIPTOR = 1 << 24  #: far above real descriptors, so a system call on a simulated socket fails
_EPHEMERAL_PORTS = range(32768, 61000)
_LARGEST_DATAGRAM = 65507
Address = tuple[str, int]


def make_error(code: int) -> OSError:
    """Return the exception for an error number."""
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
        self.waiters: list[Fiber] = []  #: the threads that wait for it
        self._closes_with_files = False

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
        if value is not None and value < 0:
            raise ValueError("Timeout value out of range")
        self._timeout = None if value is None else float(value)

    def gettimeout(self) -> float | None:
        return self._timeout

    def set_inheritable(self, inheritable: bool) -> None:
        """Do nothing: a node has no child processes."""

    def get_inheritable(self) -> bool:
        return False

    def dup(self) -> NoReturn:
        self.process.refuse("uses dup, detach or recvmsg of a socket, which are not simulated")

    detach = dup

    def recvmsg(self, *args: object) -> NoReturn:
        self.dup()

    def sendfile(self, file: Any, offset: int = 0, count: int | None = None) -> int:
        file.seek(offset)
        return self.send(file.read(count))

    def setsockopt(self, level: int, option: int, value: Any, length: int | None = None, /) -> None:
        self._options[level, option] = value

    def getsockopt(self, level: int, option: int, length: int | None = None, /) -> Any:
        if (level, option) == (socket.SOL_SOCKET, socket.SO_ERROR):
            code, self.error = self.error, 0
            return code
        if (level, option) == (socket.SOL_SOCKET, socket.SO_TYPE):
            return int(self.kind)
        return self._options.get((level, option), 0 if length is None else bytes(length))

    def getsockname(self) -> Any:
        return self._shown(self.local or (WILDCARDS[self._family == socket.AF_INET6], 0))

    def getpeername(self) -> Any:
        if self.remote is None:
            raise make_error(errno.ENOTCONN)
        return self._shown(self.remote)

    def bind(self, address: Any, /) -> None:
        ip, port = self._resolve(address)
        machine, ports = self.process.machine, self.process.ports
        if not self.network.directory.is_inside(ip):
            refuse_address(self.process, address[0])
        if self.local is not None:
            raise make_error(errno.EINVAL)
        if not is_local(ip) and ip != machine.ip:
            raise make_error(errno.EADDRNOTAVAIL)
        port = port or self._free_port()
        other = ports.setdefault((self.kind, port), self)
        if other is not self and other.family == self.family and {ip, *WILDCARDS} & {other.local[0]}:
            raise make_error(errno.EADDRINUSE)
        self.local = ip, port
        self.network.directory.note_binding(machine, ip, port)

    def connect_ex(self, address: Any, /) -> int:
        try:
            self.connect(address)
        except OSError as problem:
            return problem.errno or errno.EAGAIN  # a timeout has no number
        return 0

    def sendall(self, data: Any, flags: int = 0, /) -> None:
        threads = running_threads()
        if threads is not None and threads.is_used:
            caller = sys._getframe(1)
            synchronize(threads, caller.f_back if caller.f_code.co_name == "<lambda>" else caller)
        self.send(data)

    def sendmsg(self, buffers: Any, *_: Any) -> int:
        return self.send(b"".join(buffers))

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        view = memoryview(buffer).cast("B")
        data = self.recv(nbytes or len(view), flags)
        view[: len(data)] = data
        return len(data)

    def close(self) -> None:
        """Close the socket, once the files from `makefile` are closed too."""
        self._closes_with_files = True
        if self._io_refs <= 0:
            self._close_now()

    def _decref_socketios(self) -> None:
        self._io_refs -= 1
        if self._closes_with_files:
            self.close()

    def _close_now(self) -> None:
        self._closed = True
        self.process.sockets.pop(self.number, None)
        if self.local is not None and self.process.ports.get((self.kind, self.local[1])) is self:
            del self.process.ports[self.kind, self.local[1]]

    def abandon(self) -> None:
        """Close the socket of a process that has died, as its operating system would."""
        self._close_now()

    def ready(self) -> int:
        """Return the selector events that would not block."""
        return EVENT_READ | EVENT_WRITE if self.inbox or self.error else EVENT_WRITE

    def _wake(self, kind: Kind, sender: str, data: object) -> None:
        """Run a step of the process if its loop or a thread waits for what has happened."""
        is_awaited = self.awaited & self.ready()
        if is_awaited:
            self.process.woken[self.number] = self
        if (self.waiters and self._wake_threads()) or is_awaited:
            self.process.step(kind, sender, data)

    def _wake_threads(self) -> bool:
        process, events = self.process, self.ready()
        fibers = [fiber for fiber in self.waiters if process.interests[fiber].get(self.number, 0) & events]
        assert process.threads is not None
        for fiber in fibers:
            process.threads.wake(fiber)
        return bool(fibers)

    def _wait_until(self, event: int, flags: int = 0) -> None:
        """Block until the socket is ready, unless it is non-blocking. Raises TimeoutError."""
        process, threads = self.process, running_threads()
        if threads is None or self.ready() & event:
            return
        if self._timeout == 0 or flags & socket.MSG_DONTWAIT:
            threads.count_call()
            return
        fiber, machine = threads.me, process.machine
        end = None if self._timeout is None else machine.time + self._timeout / machine.rate
        while not self.ready() & event:
            self.waiters.append(fiber)
            process.interests[fiber] = {self.number: event}
            in_time = threads.wait(None if end is None else max(end - machine.time, 0) * machine.rate)
            self.waiters.remove(fiber)
            del process.interests[fiber]
            if not in_time and not self.ready() & event:
                raise TimeoutError("timed out")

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
            raise make_error(errno.EBADF)

    def _raise_pending_error(self) -> None:
        if self.error:
            code, self.error = self.error, 0
            raise make_error(code)

    def _would_block(self, code: int = errno.EAGAIN) -> NoReturn:
        if self._timeout != 0 and running_threads() is None:
            self.process.refuse("waits on a blocking socket in an observer or while a module is imported")
        raise make_error(code)


class DatagramSocket(Socket):
    """A UDP socket."""

    kind = socket.SOCK_DGRAM

    def connect(self, address: Any, /) -> None:
        self.remote = self._resolve(address)
        if self.local is None:
            self.bind(self._source(self.remote[0]))

    def send(self, data: Any, flags: int = 0, /) -> int:
        if self.remote is None:
            raise make_error(errno.EDESTADDRREQ)
        return self.sendto(data, self.remote)

    def sendto(self, data: Any, *rest: Any) -> int:
        ip, port = self._resolve(rest[-1])
        self._raise_pending_error()
        data = bytes(data)
        if len(data) > _LARGEST_DATAGRAM:
            raise make_error(errno.EMSGSIZE)
        if self.local is None:
            self.bind(("", 0))
        link = self._route(ip, port)
        causes = note_sending(self.process, link.target)
        self.network.send_datagram(link, self._deliver, (data, self._source(ip), port), causes)
        return len(data)

    def recvfrom(self, size: int, flags: int = 0, /) -> tuple[bytes, Any]:
        self._check_usable()
        self._wait_until(EVENT_READ, flags)
        self._raise_pending_error()
        if not self.inbox:
            self._would_block()
        packet = self.inbox[0] if flags and flags & socket.MSG_PEEK else self.inbox.popleft()
        self.process.causes += packet.causes
        return packet.data[0][:size], self._shown(packet.data[1])

    def recv(self, size: int, flags: int = 0, /) -> bytes:
        return self.recvfrom(size, flags)[0]

    def shutdown(self, how: int, /) -> None:
        if self.remote is None:
            raise make_error(errno.ENOTCONN)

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
