"""Limits that do not depend on the machine's load: a solver's own count of its work, and CPU time."""

from __future__ import annotations

import gc
import math
import os
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

#: About one second of work, in z3's resource units (`rlimit`).
WORK = 4_000_000
#: Solvers do not count all their work, so a call also ends after this many times its nominal time in CPU time.
SLACK = 6
#: z3 reads its limit as an unsigned 32-bit number.
_MOST_WORK = 2**32 - 1


def cpu_time() -> float:
    """The CPU seconds of this process and its finished children. Every deadline of the prover is on this clock."""
    spent = os.times()
    return time.process_time() + spent.children_user + spent.children_system


def check(solver: Any, *assumptions: Any, seconds: float = math.inf, until: float = math.inf) -> Any:
    """Asks z3. The answer is unknown after the work of `seconds`, or when `cpu_time` reaches `until`."""
    solver.set("rlimit", max(1, int(min(WORK * seconds, _MOST_WORK))))
    done = threading.Event()
    watchdog = threading.Thread(target=_watch, args=(solver, min(until, cpu_time() + SLACK * seconds), done))
    with without_collection():  # a collection in the watchdog would free terms while z3 works on their context
        watchdog.start()
        try:
            return solver.check(*assumptions)
        finally:
            done.set()
            watchdog.join()


@contextmanager
def without_collection() -> Iterator[None]:
    """Suspends Python's collection of reference cycles."""
    collecting = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if collecting:
            gc.enable()


def _watch(solver: Any, until: float, done: threading.Event) -> None:
    """Interrupts the solver at a deadline in CPU time. z3's own `timeout` uses the wall clock."""
    while not done.wait(min(max(until - cpu_time(), 0.005), 60.0)):
        if cpu_time() >= until:
            solver.interrupt()
