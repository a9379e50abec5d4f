"""Simulated versions of `select.select`, `poll` and `epoll`, and with them of `selectors`."""

from __future__ import annotations

import errno
import os
import select
import selectors
import stat
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any, Self

from pyspec.sim.fibers import running_threads
from pyspec.sim.patching import Patch, substitute
from pyspec.sim.process import Process
from pyspec.sim.sockets import FIRST_DESCRIPTOR

_real_poll = select.poll
_LAST_STANDARD_STREAM = 2
#: `select.EPOLLET` and `select.EPOLLONESHOT`, which only Linux defines.
_EDGE_TRIGGERED = 1 << 31
_ONE_SHOT = 1 << 30


def _number(item: Any) -> int:
    number = item if isinstance(item, int) else int(item.fileno())
    if number < 0:
        raise ValueError(f"file descriptor cannot be a negative integer ({number})")
    return number


def _events(mask: int) -> int:
    return (EVENT_READ if mask & select.POLLIN else 0) | (EVENT_WRITE if mask & select.POLLOUT else 0)


def _mask(events: int) -> int:
    return (select.POLLIN if events & EVENT_READ else 0) | (select.POLLOUT if events & EVENT_WRITE else 0)


def _pipe_events(number: int, wanted: int) -> int:
    """Threads wake each other through pipes and event counters. These are real, but no other process has them."""
    try:
        kind = stat.S_IFMT(os.fstat(number).st_mode)
    except OSError:
        return 0
    if number <= _LAST_STANDARD_STREAM or kind not in (stat.S_IFIFO, 0):
        return 0
    poller = _real_poll()
    poller.register(number, _mask(wanted))
    return sum(wanted & (EVENT_READ if mask & select.POLLHUP else _events(mask)) for _, mask in poller.poll(0))


def _scan(process: Process, wanted: Mapping[int, int]) -> dict[int, int]:
    ready, sockets = {}, process.sockets
    for number, events in wanted.items():
        if number in sockets:
            events &= sockets[number].ready()
        elif number < FIRST_DESCRIPTOR and process.threads is not None and process.threads.is_used:
            events = _pipe_events(number, events)
        else:
            continue
        if events:
            ready[number] = events
    return ready


def wait_for_events(
    process: Process, wanted: Mapping[int, int], seconds: float | None, is_interrupted: Callable[[], object] = bool
) -> dict[int, int]:
    """Wait until some descriptors have some of the wanted events, and return those."""
    threads, machine = running_threads(), process.machine
    if threads is not None and threads.is_used:
        threads.count_call()
    ready = _scan(process, wanted)
    if ready or seconds == 0:
        return ready
    if threads is None or (threads.inline_jobs and seconds is not None):
        process.sleep(seconds or 0)
        return ready
    end = None if seconds is None else machine.time + seconds / machine.rate
    fiber, in_time = threads.me, True
    while in_time and not ready and not is_interrupted():
        sockets = [process.sockets[number] for number in wanted if number in process.sockets]
        for one in sockets:
            one.waiters.append(fiber)
        if len(sockets) < len(wanted):
            threads.watchers[fiber] = partial(_scan, process, wanted)
        process.interests[fiber] = wanted
        in_time = threads.wait(None if end is None else max(end - machine.time, 0) * machine.rate)
        del process.interests[fiber]
        threads.watchers.pop(fiber, None)
        for one in sockets:
            one.waiters.remove(fiber)
        ready = _scan(process, wanted)
    return ready


def _select(
    process: Process, read: Iterable[Any], write: Iterable[Any], _: object, timeout: float | None = None
) -> tuple[list[Any], list[Any], list[Any]]:
    if timeout is not None and timeout < 0:
        raise ValueError("timeout must be non-negative")
    readers, writers = ([(item, _number(item)) for item in items] for items in (read, write))
    wanted = {number: EVENT_READ for _, number in readers}
    for _, number in writers:
        wanted[number] = wanted.get(number, 0) | EVENT_WRITE
    ready = wait_for_events(process, wanted, timeout)
    readable = [item for item, number in readers if ready.get(number, 0) & EVENT_READ]
    return readable, [item for item, number in writers if ready.get(number, 0) & EVENT_WRITE], []


class _Poll:
    """What `select.poll` returns inside a node."""

    def __init__(self, process: Process) -> None:
        self._process = process
        self._wanted: dict[int, int] = {}

    def register(self, fd: Any, eventmask: int = select.POLLIN | select.POLLOUT) -> None:
        self._wanted[_number(fd)] = _events(eventmask)

    modify = register

    def unregister(self, fd: Any) -> None:
        del self._wanted[_number(fd)]

    def poll(self, timeout: float | None = None, /) -> list[tuple[int, int]]:
        return self._wait(None if timeout is None or timeout < 0 else timeout / 1000)

    def _wait(self, seconds: float | None) -> list[tuple[int, int]]:
        ready = wait_for_events(self._process, self._wanted, seconds)
        return [(number, _mask(events)) for number, events in ready.items()]


class _Epoll(_Poll):
    """What `select.epoll` returns inside a node. Another thread may change it while one waits."""

    def __init__(self, process: Process, sizehint: int = -1, flags: int = 0) -> None:
        super().__init__(process)
        self._number = FIRST_DESCRIPTOR + next(process.numbers)
        self._once: dict[int, bool] = {}  #: whether a descriptor is reported only once
        self.closed = False

    def register(self, fd: Any, eventmask: int = select.POLLIN | select.POLLOUT) -> None:
        if eventmask & _EDGE_TRIGGERED:
            self._process.refuse("uses epoll with EPOLLET, which is not simulated")
        self._once[_number(fd)] = bool(eventmask & _ONE_SHOT)
        super().register(fd, eventmask)
        for fiber, wanted in self._process.interests.items():
            if wanted is self._wanted and self._process.threads is not None:
                self._process.threads.wake(fiber)

    def modify(self, fd: Any, eventmask: int = select.POLLIN | select.POLLOUT) -> None:
        if _number(fd) not in self._wanted:
            raise OSError(errno.ENOENT, os.strerror(errno.ENOENT))
        self.register(fd, eventmask)

    def unregister(self, fd: Any) -> None:
        if self._wanted.pop(_number(fd), None) is None:
            raise OSError(errno.ENOENT, os.strerror(errno.ENOENT))

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> list[tuple[int, int]]:
        ready = self._wait(None if timeout is None or timeout < 0 else timeout)
        if maxevents > 0:
            del ready[maxevents:]
        self._wanted.update((number, 0) for number, _ in ready if self._once[number])
        return ready

    def fileno(self) -> int:
        return self._number

    def close(self) -> None:
        self.closed = True

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def _register(real: Callable[..., object], process: Process, selector: Any, *args: Any, **kwargs: Any) -> object:
    if not process.quiet and not isinstance(selector._selector, _Poll):
        process.refuse("uses a selector or event loop that was made outside the node; import its module with me.load")
    return real(selector, *args, **kwargs)


def patches() -> Iterator[Patch]:
    """Yield the patches for waiting on several sockets."""
    selecting = substitute(select, "select", _select)
    yield from (selecting, Patch(selectors.SelectSelector, "_select", staticmethod(selecting.value)))  # type: ignore[arg-type]  # it is a function
    for name, simulated, selector in (("poll", _Poll, "PollSelector"), ("epoll", _Epoll, "EpollSelector")):
        if hasattr(select, name):
            kind, patch = getattr(selectors, selector), substitute(select, name, simulated)
            yield from (patch, Patch(kind, "_selector_cls", patch.value))
            yield substitute(kind, "register", partial(_register, kind.register))
    if hasattr(select, "kqueue"):
        yield Patch(selectors, "DefaultSelector", selectors.PollSelector)
        yield substitute(select, "kqueue", lambda process: process.refuse("uses kqueue; use `selectors` or `poll`"))
