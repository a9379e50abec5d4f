"""Starts worker processes, singly or as a pool. Every worker ignores Ctrl-C and exits when its parent does."""

from __future__ import annotations

import multiprocessing
import os
import signal
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing.connection import wait
from multiprocessing.context import ForkContext, SpawnContext
from multiprocessing.process import BaseProcess


def context() -> ForkContext | SpawnContext:
    """Returns the fork context where the platform has one, since forking is much faster than spawning."""
    if "fork" in multiprocessing.get_all_start_methods():
        return multiprocessing.get_context("fork")
    return multiprocessing.get_context("spawn")


def start_worker(target: Callable[..., object], *args: object) -> BaseProcess:
    """Starts a worker that calls `target(*args)`. The caller must join it."""
    process = context().Process(target=_run, args=(target, args))
    process.start()
    return process


@contextmanager
def worker_pool(size: int) -> Iterator[ProcessPoolExecutor]:
    """Yields a pool of workers. An exception in the block, such as Ctrl-C, terminates them at once."""
    others = set(multiprocessing.active_children())  # the caller's own processes must keep running
    pool = ProcessPoolExecutor(size, mp_context=context(), initializer=_prepare_worker)
    try:
        yield pool
    except BaseException:
        pool.shutdown(wait=False, cancel_futures=True)
        for process in set(multiprocessing.active_children()) - others:
            process.terminate()
            process.join()  # only then does its CPU time count as that of a finished child
        raise
    pool.shutdown()


def _run(target: Callable[..., object], args: tuple[object, ...]) -> None:
    _prepare_worker()
    target(*args)


def _prepare_worker() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C also reaches the parent, which terminates its workers
    signal.signal(signal.SIGTERM, signal.SIG_DFL)  # do not inherit the handler of a program that calls pyspec
    end_with_parent()


def end_with_parent() -> None:
    """Makes this process exit when its parent does, even if the parent is killed."""
    parent = multiprocessing.parent_process()
    if parent is not None:
        threading.Thread(target=_watch, args=(parent.sentinel,), daemon=True).start()


def _watch(sentinel: int) -> None:
    wait([sentinel])
    os._exit(1)
