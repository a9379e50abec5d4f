"""Probes of the methods and options of sockets, in each state that a socket can have."""

import select
import socket
import struct
import time
from contextlib import contextmanager
from functools import partial
from socket import IPPROTO_IP, IPPROTO_TCP, SOL_SOCKET

from tests.sim.helpers import together
from tests.sim.probes.table import HOST, attempt, await_input, connection, cross, probe, refused


def new_socket():
    return socket.socket()


def datagram():
    return socket.socket(type=socket.SOCK_DGRAM)


def listening():
    return socket.create_server((HOST, 0))


def closed():
    link = socket.socket()
    link.close()
    yield link


def connected():
    with connection() as (near, _):
        yield near


def with_input():
    with connection() as (near, far):
        far.send(b"x")
        await_input(near)
        yield near


def ended():
    with connection() as (near, far):
        far.close()
        await_input(near)
        yield near


def reset():
    with connection() as (near, far):
        near.send(b"x")
        await_input(far)
        far.close()
        await_input(near)
        yield near


def paired():
    near, far = socket.socketpair()
    with near, far:
        far.send(b"x")
        yield near


def widowed():
    near, far = socket.socketpair()
    far.close()
    with near:
        yield near


STATES = [new_socket, datagram, listening]
STATES += map(contextmanager, (closed, connected, with_input, ended, reset, paired, widowed))


def poll(link, mask):
    poller = select.poll()
    poller.register(link, mask)
    return [events for _, events in poller.poll(0)]


CALLS = {
    "kind": lambda link: (link.family, link.type, link.proto, isinstance(link, socket.socket)),
    "getsockname": lambda link: link.getsockname()[:1],
    "getpeername": lambda link: link.getpeername()[:1],
    "timeouts": lambda link: (link.settimeout(2), link.timeout, link.setblocking(False), link.getblocking()),
    "bad timeouts": lambda link: [attempt(link.settimeout, value) for value in (-1, "1", float("inf"))],
    "inheritable": lambda link: (link.get_inheritable(), link.set_inheritable(True), link.get_inheritable()),
    "recv": lambda link: [attempt(link.recv, 9, socket.MSG_DONTWAIT) for _ in range(2)],
    "peek": lambda link: link.recv(9, socket.MSG_DONTWAIT | socket.MSG_PEEK),
    "recv a negative size": lambda link: link.recv(-1, socket.MSG_DONTWAIT),
    "recv into too little": lambda link: link.recv_into(bytearray(1), 2, socket.MSG_DONTWAIT),
    "recvfrom_into": lambda link: link.recvfrom_into(bytearray(4), 0, socket.MSG_DONTWAIT),
    "send": lambda link: link.send(b"abc"),
    "send no bytes": lambda link: [attempt(link.sendall, data) for data in ("text", 3, [1], None)],
    "sendmsg": lambda link: link.sendmsg([b"a", b"b"]),
    "accept": lambda link: (link.setblocking(False), link.accept()),
    "shutdown": lambda link: link.shutdown(socket.SHUT_RDWR),
    "shutdown in no direction": lambda link: link.shutdown(9),
    "select": lambda link: list(map(len, select.select([link], [link], [link], 0))),
    "poll": lambda link: poll(link, select.POLLIN | select.POLLOUT | select.POLLRDHUP),
    "poll for errors": lambda link: poll(link, 0),
    "pending error": lambda link: link.getsockopt(SOL_SOCKET, socket.SO_ERROR),
    "detach": lambda link: socket.close(link.detach()),
    "recvmsg": lambda link: link.recvmsg(1, 0, socket.MSG_DONTWAIT),
    "MSG_OOB": lambda link: link.send(b"!", socket.MSG_OOB),
}
cross(STATES, CALLS, refusals=("detach", "recvmsg", "MSG_OOB"))
cross(STATES[1:5], {"listen": lambda link: link.listen(), "bind": lambda link: link.bind((HOST, 0))})


def change_option(level, option, link):
    read = partial(attempt, link.getsockopt, level, option)
    return read(), attempt(link.setsockopt, level, option, 8), read(), read(4)


LEVELS = {"SO": SOL_SOCKET, "TCP": IPPROTO_TCP, "IP": IPPROTO_IP, "IPV6": socket.IPPROTO_IPV6}
OPTIONS = "SO_REUSEADDR SO_REUSEPORT SO_KEEPALIVE SO_BROADCAST SO_TYPE SO_ACCEPTCONN SO_DOMAIN SO_PROTOCOL SO_LINGER"
OPTIONS += " SO_RCVTIMEO TCP_NODELAY TCP_USER_TIMEOUT IP_TOS IPV6_V6ONLY"
cross(
    STATES[:5],
    {name: partial(change_option, LEVELS[name.split("_")[0]], getattr(socket, name)) for name in OPTIONS.split()},
)
OTHER_OPTIONS = {
    "an unknown option": partial(change_option, SOL_SOCKET, 9999),
    "bad values": lambda link: [attempt(link.setsockopt, SOL_SOCKET, socket.SO_KEEPALIVE, v) for v in ("1", 1.5, b"")],
    "no idle time": lambda link: link.setsockopt(IPPROTO_TCP, socket.TCP_KEEPIDLE, 0),
    "buffers": lambda link: [link.getsockopt(SOL_SOCKET, size) > 4000 for size in (socket.SO_RCVBUF, socket.SO_SNDBUF)],
    "keep-alive times": lambda link: link.getsockopt(IPPROTO_TCP, socket.TCP_KEEPIDLE) > 0,
    "a buffer is doubled": lambda link: (
        link.setsockopt(SOL_SOCKET, socket.SO_RCVBUF, struct.pack("i", 8192)),
        link.getsockopt(SOL_SOCKET, socket.SO_RCVBUF),
    ),
    "TCP_INFO": lambda link: link.getsockopt(IPPROTO_TCP, socket.TCP_INFO, 1),
    "SO_RCVLOWAT": lambda link: link.setsockopt(SOL_SOCKET, socket.SO_RCVLOWAT, 5),
}
cross(STATES[:2], OTHER_OPTIONS, refusals=("TCP_INFO", "SO_RCVLOWAT"))


@probe
def closing_without_lingering_resets():
    with connection() as (near, far):
        far.setsockopt(SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        return far.getsockopt(SOL_SOCKET, socket.SO_LINGER, 8), far.close(), attempt(near.recv, 1)


@probe
def the_kernel_s_timeout():
    with connection() as (near, _):
        near.setsockopt(SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 10_000))
        return attempt(near.recv, 1), near.gettimeout()


@probe
def a_port_in_use():
    with listening() as first:
        return attempt(socket.create_server, first.getsockname())


@refused("SO_REUSEPORT")
def a_shared_port():
    with socket.create_server((HOST, 0), reuse_port=True) as first:
        socket.create_server(first.getsockname(), reuse_port=True).close()


@probe
def bad_addresses():
    with socket.socket() as link:
        return [attempt(link.bind, to) for to in ([HOST, 0], HOST, (HOST, "0"), (HOST, 1 << 16), (HOST, 0, 0), (1, 0))]


@probe
def connecting_without_blocking():
    with listening() as listener, socket.socket() as link:
        link.setblocking(False)
        first = link.connect_ex(listener.getsockname())
        select.select([], [link], [])
        return first, link.getsockopt(SOL_SOCKET, socket.SO_ERROR), link.getpeername() == listener.getsockname()


@probe
def a_refused_connection():
    with socket.socket() as deaf, socket.socket() as link:
        deaf.bind((HOST, 0))
        return attempt(link.connect, deaf.getsockname()), attempt(link.getpeername), attempt(link.send, b"x")


@probe
def half_closing():
    with connection() as (near, far):
        near.shutdown(socket.SHUT_WR)
        return far.recv(1), far.sendto(b"x", near.getsockname()), near.recv(1), attempt(near.send, b"x")


@probe
def datagrams_keep_their_bounds():
    with datagram() as link:
        link.bind((HOST, 0))
        address = link.getsockname()
        sent = link.sendto(b"abc", address), link.sendto(b"", address), link.sendmsg([b"d", b"e"], [], 0, address)
        return sent, [link.recv(2) for _ in sent], attempt(link.sendto, bytes(70_000), address)


@probe
def the_default_timeout():
    socket.setdefaulttimeout(50)
    try:
        with connection() as ends, contextmanager(paired)() as pair:
            return [link.gettimeout() for link in (*ends, pair)], attempt(socket.setdefaulttimeout, -1)
    finally:
        socket.setdefaulttimeout(None)


@probe
def closing_a_file_that_a_thread_reads():
    def read(mode):
        with connection() as (near, _), near.makefile(mode) as file:
            return together(file.readline, lambda: (time.sleep(0.01), near.shutdown(socket.SHUT_RDWR), file.close()))[1]

    return [read(mode) for mode in ("rb", "r", "rwb")]


@refused("subclass of socket")
def a_subclass_of_socket():
    type("Link", (socket.socket,), {})().close()
