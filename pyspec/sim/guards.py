"""Stops a program that would leave the simulation: threads, processes, blocking waits and the real network."""

from __future__ import annotations

import asyncio.events
import atexit
import importlib._bootstrap
import logging
import os
import select
import selectors
import signal
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import cache, partial
from multiprocessing.process import BaseProcess
from typing import Any, NoReturn

from pyspec.sim import sqlite
from pyspec.sim.files import note_database, note_memory_map
from pyspec.sim.patching import Patch, substitute
from pyspec.sim.process import CURRENT, Halt, Process

_THREAD = "starts a thread, which cannot be simulated; use a task, or asyncio.to_thread for a job that ends"
_PROCESS = "starts a process, which cannot be simulated"
_NETWORK = (
    "uses a real socket; only TCP and UDP sockets that a node creates with asyncio or socket.socket are simulated"
)
_SELECTOR = (
    "creates a selector or event loop of its own; use the running loop, or select.select or select.poll with a timeout"
)
_SOCKET_EVENTS = ("__new__", "bind", "connect", "sendto", "sendmsg")
_NAME_EVENTS = ("getaddrinfo", "gethostbyname", "gethostbyaddr", "getnameinfo")
_PROCESS_EVENTS = ("subprocess.Popen", "os.system", "os.fork", "os.forkpty", "os.exec", "os.posix_spawn", "os.spawn")
#: audit event -> what the program does
_REFUSED = {
    **{f"socket.{name}": _NETWORK for name in _SOCKET_EVENTS},
    **{f"socket.{name}": "asks the real resolver for a name" for name in _NAME_EVENTS},
    **dict.fromkeys(_PROCESS_EVENTS, _PROCESS),
    **dict.fromkeys(("_thread.start_new_thread", "_thread.start_joinable_thread"), _THREAD),
    **dict.fromkeys(("os.kill", "os.killpg"), "sends a signal, which cannot be simulated"),
    "builtins.input": "waits for input from the terminal",
}
_AUDITED = frozenset({*_REFUSED, "mmap.__new__", "sqlite3.connect"})
_find_and_load = importlib._bootstrap._find_and_load  # type: ignore[attr-defined]


def _audit(event: str, args: tuple[Any, ...]) -> None:
    if event not in _AUDITED:
        return
    if event == "sqlite3.connect":
        sqlite.route_next_connection(CURRENT.process)
    if (process := CURRENT.process) is None:
        return
    if event in _REFUSED:
        # Observers and imports may run tools such as a compiler, but nothing may reach the network.
        if not process.quiet or event.startswith("socket."):
            process.refuse(_REFUSED[event])
        return
    if process.dead:
        raise Halt
    process.disk.has_unobserved_writers = True
    with suppress(OSError, TypeError):  # the call itself reports a bad argument
        if event == "mmap.__new__":
            note_memory_map(process, args[0], args[2])
        elif not sqlite.is_simulated(process):
            note_database(process, args[0])


@cache
def install_audit_hook() -> None:
    """Add the audit hook, once: Python cannot remove it. Outside a node it does nothing."""
    sys.addaudithook(_audit)


def _refuse(message: str, real: Callable[..., object], process: Process, /, *args: object, **kwargs: object) -> object:
    return real(*args, **kwargs) if process.quiet and message is not _NETWORK else process.refuse(message)


def _wait(real: Callable[..., bool], process: Process, condition: object, timeout: float | None = None) -> bool:
    if process.quiet:
        return real(condition, timeout)
    if timeout is None:
        process.refuse("blocks until another thread wakes it, but executor jobs run inline and there are no threads")
    process.sleep(max(timeout, 0))
    return False


def _submit(process: Process, executor: object, function: Callable[..., object], /, *args: Any, **kwargs: Any) -> Any:
    future: Future[object] = Future()
    try:
        future.set_result(function(*args, **kwargs))
    except Exception as problem:  # noqa: BLE001 - the caller gets it from the future
        future.set_exception(problem)
    return future


def _add_handler(real: Callable[..., None], process: Process, logger: logging.Logger, hdlr: logging.Handler) -> None:
    real(logger, hdlr)
    if not process.quiet:  # loggers are global, and would otherwise collect the handlers of all runs
        process.on_kill.append(partial(logger.removeHandler, hdlr))


def _exit(process: Process, status: int) -> NoReturn:
    process.die()
    raise Halt


def _import(process: Process, name: str, importer: object) -> object:
    """Import quietly: only the first run in a process executes a shared module, and it must equal later runs."""
    quiet, dead = process.quiet, process.dead
    if name.partition(".")[0] in process.private_packages:
        return _find_and_load(name, importer)
    if dead or name.partition(".")[0] in sys.stdlib_module_names:
        CURRENT.process = None
    process.quiet = True
    try:
        return _find_and_load(name, importer)
    finally:
        process.quiet, CURRENT.process = quiet, process


def patches() -> Iterator[Patch]:
    """Yield the patches for what the audit hook does not see, or sees too late."""
    yield substitute(threading.Thread, "start", partial(_refuse, _THREAD, threading.Thread.start))
    yield substitute(BaseProcess, "start", partial(_refuse, _PROCESS, BaseProcess.start))
    for name in ("send", "sendall", "recv", "recv_into", "recvfrom", "accept"):
        yield substitute(socket.socket, name, partial(_refuse, _NETWORK, getattr(socket.socket, name)))
    yield substitute(socket, "socketpair", partial(_refuse, _NETWORK, socket.socketpair))
    for name in ("epoll", "kqueue"):
        if hasattr(select, name):
            yield substitute(select, name, partial(_refuse, _SELECTOR, getattr(select, name)))
    yield substitute(asyncio.events, "new_event_loop", partial(_refuse, _SELECTOR, asyncio.events.new_event_loop))
    default = selectors.DefaultSelector
    yield substitute(default, "__init__", partial(_refuse, _SELECTOR, default.__init__))
    yield substitute(logging.Logger, "addHandler", partial(_add_handler, logging.Logger.addHandler))
    yield substitute(threading.Condition, "wait", partial(_wait, threading.Condition.wait))
    yield substitute(ThreadPoolExecutor, "submit", _submit)
    yield substitute(os, "_exit", _exit)
    # A node is only ever killed, so its handlers would never run; they must not be installed in the real process.
    yield substitute(signal, "signal", lambda process, signalnum, handler: signal.SIG_DFL)
    yield substitute(atexit, "register", lambda process, function, /, *args, **kwargs: function)
    yield substitute(importlib._bootstrap, "_find_and_load", _import)
