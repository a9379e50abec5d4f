"""Several specifications side by side: a process for each processor, each search with one thread."""

from __future__ import annotations

import signal
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from pyspec.base.resources import processors as processors
from pyspec.cli.output.report import Report

if TYPE_CHECKING:
    from concurrent.futures import ProcessPoolExecutor

#: What is done for one specification; it gets the path.
Work = Callable[[str], list[Report]]


def each(paths: Sequence[str], work: Work) -> Iterator[tuple[str, list[Report]]]:
    """For each path what the work says of it, as soon as it has ended: the order is not that of the paths.

    A process that dies (memory ran out) takes no other specification along: what is missing is done here.
    """
    from concurrent.futures import ProcessPoolExecutor
    from concurrent.futures.process import BrokenProcessPool
    from multiprocessing import active_children

    from pyspec.base.processes import context

    done: set[str] = set()
    pool = ProcessPoolExecutor(processors(), mp_context=context(), initializer=_begin)
    try:
        for path, reports in _finished(pool, paths, work):
            done.add(path)
            yield path, reports
    except BrokenProcessPool:
        for path in paths:
            if path not in done:
                yield path, work(path)
    except BaseException:
        pool.shutdown(wait=False, cancel_futures=True)
        for process in active_children():
            process.terminate()
        raise
    pool.shutdown()


def _finished(pool: ProcessPoolExecutor, paths: Sequence[str], work: Work) -> Iterator[tuple[str, list[Report]]]:
    """The longest first, as far as a text tells by its length: the last ones fill the gaps. Before them the shortest
    one, so that something is soon seen."""
    from concurrent.futures import as_completed

    *longest, shortest = sorted(paths, key=_size, reverse=True)
    tasks = {pool.submit(partial(work, path)): path for path in (shortest, *longest)}
    for future in as_completed(tasks):
        yield tasks[future], future.result()


def _size(path: str) -> int:
    try:
        return Path(path).stat().st_size
    except OSError:
        return 0


def _begin() -> None:
    from pyspec.base.processes import end_with_parent

    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the parent, which ends this process
    end_with_parent()
