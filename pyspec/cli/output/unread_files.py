"""Prints the Python warning about a file that a name of the library hides, as a diagnostic."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from pyspec.base.library import UnreadFileWarning


@contextmanager
def showing_unread_files() -> Iterator[None]:
    """Writes each such warning once to standard error, whatever Python's filters say."""
    shown: set[str] = set()
    show_other = warnings.showwarning

    def show(warning: Warning | str, *rest: Any, **options: Any) -> None:
        if not isinstance(warning, UnreadFileWarning):
            show_other(warning, *rest, **options)
        elif str(warning) not in shown:
            shown.add(str(warning))
            print(f"pyspec: warning {warning.diagnostic.code}: {warning}", file=sys.stderr)

    with warnings.catch_warnings():
        warnings.simplefilter("always", UnreadFileWarning)
        warnings.showwarning = show  # type: ignore[assignment]
        yield
