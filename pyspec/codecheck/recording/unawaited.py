"""Notes the coroutines that a program made and never awaited."""

from __future__ import annotations

import re
import warnings
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from pyspec.base.source import Span
from pyspec.codecheck.recording.tracing import is_program

UNAWAITED = re.compile(r"coroutine .* was never awaited")


@contextmanager
def noting_unawaited(counts: Counter[tuple[str, Span]], fallback: Span) -> Iterator[None]:
    """Counts Python's warnings about coroutines that were never awaited, since a search discards all output."""
    show = warnings.showwarning

    def note(message: Warning | str, category: type[Warning], file: str, line: int, *more: Any) -> None:
        if found := UNAWAITED.match(str(message)):
            counts[found[0], Span(file, line, 1) if is_program(file) else fallback] += 1
        else:
            show(message, category, file, line, *more)

    with warnings.catch_warnings():
        warnings.filterwarnings("always", UNAWAITED.pattern, RuntimeWarning)
        warnings.showwarning = note  # type: ignore[assignment]  # Python passes the arguments by position
        yield
