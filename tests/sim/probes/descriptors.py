"""Probes of the calls that take a descriptor: of a socket, a pipe or a file."""

import array
import fcntl
import io
import os
import select
import socket
import stat
import tempfile
import termios
import time
from contextlib import contextmanager

from tests.sim.helpers import together
from tests.sim.probes.table import attempt, await_input, connection, cross, probe, refused


@contextmanager
def descriptor():
    with connection() as (near, far):
        far.send(b"x")
        await_input(near)
        yield near.fileno()


@contextmanager
def of_closed_socket():
    with socket.socket() as link:
        number = link.fileno()
    yield number


@contextmanager
def pipe():
    ends = os.pipe()
    yield ends
    for end in ends:
        os.close(end)


@contextmanager
def of_pipe():
    with pipe() as (reading, writing):
        os.write(writing, b"x")
        yield reading


@contextmanager
def of_file():
    with tempfile.NamedTemporaryFile() as file:
        yield file.fileno()


def count_input(fd):
    count = array.array("i", [9])
    return fcntl.ioctl(fd, termios.FIONREAD, count), count[0], fcntl.ioctl(fd, termios.FIONREAD, bytes(4))


def poll(fd):
    poller = select.poll()
    poller.register(fd)
    return [events for _, events in poller.poll(0)]


CALLS = {
    "F_SETFD": lambda fd: (fcntl.fcntl(fd, fcntl.F_GETFD), fcntl.fcntl(fd, fcntl.F_SETFD, 0), os.get_inheritable(fd)),
    "F_SETFL": lambda fd: (fcntl.fcntl(fd, fcntl.F_SETFL, os.O_NONBLOCK), os.get_blocking(fd)),
    "set_blocking": lambda fd: (os.get_blocking(fd), os.set_blocking(fd, False), fcntl.fcntl(fd, fcntl.F_GETFL)),
    "set_inheritable": lambda fd: (os.set_inheritable(fd, True), fcntl.fcntl(fd, fcntl.F_GETFD)),
    "FIONREAD": count_input,
    "FIONBIO": lambda fd: (fcntl.ioctl(fd, termios.FIONBIO, b"\1\1\1\1"), os.get_blocking(fd)),
    "FIONCLEX": lambda fd: (fcntl.ioctl(fd, termios.FIONCLEX), os.get_inheritable(fd)),
    "fstat": lambda fd: (stat.S_IFMT(os.fstat(fd=fd).st_mode), stat.S_IFMT(os.stat(fd).st_mode)),
    "isatty": lambda fd: os.isatty(fd),
    "read": lambda fd: (os.read(fd, 9), os.set_blocking(fd, False), attempt(os.read, fd, 9)),
    "write": lambda fd: (os.write(fd, b"ab"), os.writev(fd, [b"c", b"d"])),
    "lseek": lambda fd: os.lseek(fd, 0, os.SEEK_CUR),
    "fsync": lambda fd: os.fsync(fd),
    "select": lambda fd: list(map(len, select.select([fd], [fd], [], 0))),
    "poll": poll,
}
REFUSED = {
    "os.dup": lambda fd: os.close(os.dup(fd)),
    "os.readv": lambda fd: os.readv(fd, [bytearray(1)]),
    "fcntl.flock": lambda fd: fcntl.flock(fd, fcntl.LOCK_SH),
    "fcntl.fcntl": lambda fd: fcntl.fcntl(fd, fcntl.F_GETOWN),
    "fcntl.ioctl": lambda fd: fcntl.ioctl(fd, termios.TIOCOUTQ, bytes(4)),
    "open": lambda fd: os.fdopen(fd, "rb", closefd=False).close(),
    "FileIO": lambda fd: io.FileIO(fd, closefd=False).close(),
    "socket.dup": lambda fd: socket.fromfd(fd, socket.AF_INET, socket.SOCK_STREAM).close(),
    "fileno=": lambda fd: socket.socket(fileno=fd).detach() == fd,
}
cross([descriptor, of_closed_socket, of_pipe, of_file], CALLS)
cross([descriptor], REFUSED, refusals=REFUSED)


@probe
def the_flag_and_the_timeout_of_a_socket():
    with connection() as (near, far):
        fcntl.fcntl(near, fcntl.F_SETFL, os.O_NONBLOCK)
        far.settimeout(50)
        seen = [
            near.gettimeout(),
            attempt(near.recv, 1),
            os.get_blocking(far.fileno()),
            attempt(os.read, far.fileno(), 1),
        ]
        near.setblocking(False)
        os.set_blocking(near.fileno(), True)
        return seen, near.getblocking(), together(lambda: near.recv(1), lambda: far.send(b"x"))


@probe
def closing_the_descriptor_of_a_socket():
    with connection() as (near, far):
        os.close(near.fileno())
        return far.recv(1), attempt(near.send, b"x"), attempt(near.close)


@probe
def sending_a_file():
    with connection() as (near, far), tempfile.TemporaryFile(buffering=0) as file:
        file.write(b"abcd")
        sent = os.sendfile(near.fileno(), file.fileno(), 1, 2), near.sendfile(file, 3)
        return sent, far.recv(3, socket.MSG_WAITALL)


@probe
def a_thread_waits_for_a_pipe():
    with pipe() as (reading, writing):
        return together(lambda: os.read(reading, 9), lambda: (time.sleep(0.01), os.write(writing, b"x")))


@probe
def a_thread_waits_for_a_line_from_a_pipe():
    reading, writing = os.pipe()
    with open(reading) as lines, open(writing, "w") as sink:
        return together(
            lambda: (lines.readline(), lines.read()), lambda: (time.sleep(0.01), sink.write("a\nb"), sink.close())
        )


@probe
def the_misuse_of_pollers():
    seen = []
    with socket.socket() as link, select.epoll() as epoll:
        for poller in (select.poll(), epoll):
            seen += [attempt(poller.modify, link, select.POLLIN), attempt(poller.unregister, link)]
            seen += [poller.register(link), attempt(poller.register, link), attempt(poller.register, "x")]
        link.close()
        seen += [epoll.poll(0), fcntl.fcntl(epoll, fcntl.F_GETFD), os.set_inheritable(epoll.fileno(), False)]
    return seen, attempt(epoll.poll, 0), attempt(epoll.fileno)


@refused("descriptor of an epoll")
def waiting_for_an_epoll():
    with select.epoll() as epoll:
        return select.select([epoll], [], [], 0)


@probe
def writes_that_overfill_a_pipe():
    data = bytes(range(250)) * 800

    def transfer(write, limit):
        reading, writing = os.pipe()

        def produce():
            with open(writing, "wb") as file:
                return write(file)

        def consume():
            with open(reading, "rb") as file:
                return file.read(limit) == data[:limit]

        return together(produce, consume)

    return [
        transfer(lambda file: file.write(data), None),
        transfer(lambda file: file.write(data), 10),
        transfer(lambda file: os.write(file.fileno(), array.array("i", data)), None),
        transfer(lambda file: os.writev(file.fileno(), [data[:9], data[9:]]), None),
    ]
