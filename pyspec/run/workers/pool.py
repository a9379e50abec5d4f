"""The pool of worker processes that parallel checks and mutation testing use."""

from __future__ import annotations

import signal
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing import active_children

from pyspec.base.processes import context, end_with_parent


@contextmanager
def worker_pool(size: int) -> Iterator[ProcessPoolExecutor]:
    """A pool whose workers end with this process. An exception, such as Ctrl-C, ends them at once."""
    others = set(active_children())  # the caller's own processes must go on
    pool = ProcessPoolExecutor(size, mp_context=context(), initializer=_start_worker)
    try:
        yield pool
    except BaseException:
        pool.shutdown(wait=False, cancel_futures=True)
        for process in set(active_children()) - others:
            process.terminate()
        raise
    pool.shutdown()


def _start_worker() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the parent, which ends this process
    signal.signal(signal.SIGTERM, signal.SIG_DFL)  # not the handler of a program that calls pyspec
    end_with_parent()
