"""Lets Ctrl-C end a task for which a search is only a means.

An engine catches KeyboardInterrupt and returns what it has found, which `check` wants to report. A task that tolerates
unfinished searches would take that for a spent budget, go on, and pass.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_ends_task = ContextVar("ends_task", default=False)


@contextmanager
def ending_at_interrupt() -> Iterator[None]:
    """Within this block or decorated function, an interrupted search raises KeyboardInterrupt."""
    token = _ends_task.set(True)
    try:
        yield
    finally:
        _ends_task.reset(token)


def pass_on_interrupt(stopped_by: str | None) -> None:
    """Raises KeyboardInterrupt if that stopped a search within `ending_at_interrupt`."""
    if stopped_by == "interrupt" and _ends_task.get():
        raise KeyboardInterrupt
