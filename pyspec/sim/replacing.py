"""Puts all simulated functions in the place of Python's while a simulation is open."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from random import Random

from pyspec.sim import (
    clocks,
    descriptors,
    files,
    generator_hooks,
    guards,
    kernel_waits,
    locks,
    polling,
    randomness,
    signals,
    socket_module,
    sqlite_threads,
    thread_hooks,
    thread_locals,
    thread_loop,
    threads,
    timestamps,
)
from pyspec.sim.caches import prepare_reset
from pyspec.sim.internals import relying_on, require_known_python
from pyspec.sim.native import guard_loaded_libraries
from pyspec.sim.patching import Patcher
from pyspec.sim.trio_support import adapt_trio

_OF_SYSTEM = (clocks, randomness, files, timestamps, kernel_waits, socket_module, polling, signals)
_OF_THREADS = (locks, threads, thread_hooks, thread_locals, thread_loop, generator_hooks, sqlite_threads)


@cache
def _make_patcher() -> Patcher:
    require_known_python()
    guards.install_audit_hook()
    with relying_on("the functions to replace"):
        patches = [patch for module in (*_OF_SYSTEM, *_OF_THREADS, guards) for patch in module.patches()]
        return Patcher([*patches, *descriptors.patches(patches)])


@contextmanager
def replacing_functions(start: object, seed: int, version: int) -> Iterator[None]:
    """Apply the patches. The generators and caches of modules and of `start` are left as they were found."""
    guard_loaded_libraries()
    adapt_trio()
    patcher = _make_patcher()
    with ExitStack() as undo:
        stateful = patcher.apply(start, version)
        undo.callback(patcher.undo)
        for value in stateful:
            if isinstance(value, Random):  # it was seeded before the simulation, perhaps by the operating system
                undo.callback(value.setstate, value.getstate())
                value.seed(f"{seed} shared")
            else:
                undo.callback(prepare_reset(value))
        yield
