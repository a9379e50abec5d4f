"""Compiles the models of later guided searches into the cache, on the cores that a single compiler leaves idle."""

from __future__ import annotations

import contextvars
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from itertools import islice
from typing import Self

from pyspec.model.instances.instance import Instance
from pyspec.native.data.domains import CannotEmit
from pyspec.native.search.build import Library
from pyspec.native.search.code import build_in_time
from pyspec.native.search.guided import generate_guided


class AheadCompiler:
    """Compiles for some threads. A failure is left to the search of that model, which then compiles it again."""

    def __init__(self, threads: int) -> None:
        self._threads = threads
        self._pool = ThreadPoolExecutor(threads)
        self._builds: dict[int, tuple[Instance, Future[Library]]] = {}  # by identity, which the entry keeps unique

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._pool.shutdown(cancel_futures=True)

    def prepare(self, instances: Iterator[Instance]) -> None:
        """Waits for the code of the first instance. If that is not yet begun, the next ones are compiled beside it."""
        first = next(instances, None)
        if first is None or self._threads == 1:
            return
        if id(first) not in self._builds:
            self._begin(first)
            for later in islice(instances, self._threads - 1):
                self._begin(later)
        if id(first) in self._builds:
            self._builds[id(first)][1].exception()

    def _begin(self, instance: Instance) -> None:
        with suppress(CannotEmit):
            source = generate_guided(instance).source
            # The context has the time limit, at which a compiler is killed.
            self._builds[id(instance)] = (
                instance,
                self._pool.submit(contextvars.copy_context().run, build_in_time, source),
            )
