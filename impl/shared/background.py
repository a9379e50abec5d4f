"""Prepare a machine's writes in a thread, so that a slow function does not cost the leader its office.

Otherwise the next leader would run the same function, and lose its office too.
"""

import contextvars
from concurrent.futures import Future, ThreadPoolExecutor, wait
from typing import Self

from impl.shared.effects import PackedState
from impl.shared.machine import StateMachine
from pyspec.runtime.core.effects import Command

PATIENCE = 0.05
"""The seconds for which the caller waits. After that it gets the result only at a later step, such as its next tick."""


class Background:
    """Runs a machine's `prepare`, for one batch at a time."""

    def __init__(self, machine: StateMachine) -> None:
        assert machine.prepare is not None
        self._prepare = machine.prepare
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="writes")
        self._job: Future[tuple[Command, ...] | None] | None = None
        self._asked: tuple[PackedState, tuple[Command, ...]] | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self._thread.shutdown(wait=False)

    def prepare(self, value: PackedState, commands: tuple[Command, ...]) -> tuple[Command, ...] | None:
        """Return what the machine's `prepare` does, or None if that takes longer."""
        if value.old_calls is not None:  # see `impl.shared.replay`
            return self._prepare(value, commands)
        # After a change of leader, the last job may have been for another batch or another state.
        if self._job is None or (self._job.done() and self._asked != (value, commands)):
            self._asked = (value, commands)
            self._job = self._thread.submit(contextvars.copy_context().run, self._prepare, value, commands)
            wait([self._job], PATIENCE)
        if not self._job.done() or self._asked != (value, commands):
            return None
        job, self._job, self._asked = self._job, None, None
        return job.result()
