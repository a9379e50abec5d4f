"""A `cached_property` that threads cannot deadlock on.

Python 3.11 computes each cached property under one lock for all instances. Two threads then block each other for ever
if their properties ask each other in opposite orders, as those of nested types do. Python 3.12 has no such lock.
"""

import contextlib
import functools
import sys
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

__all__ = ["cached_property"]

if TYPE_CHECKING or sys.version_info >= (3, 12):
    from functools import cached_property
else:

    class cached_property(functools.cached_property):
        """As in Python 3.12: two threads may both compute the value."""

        def __init__(self, func: Callable[[Any], Any]) -> None:
            super().__init__(func)
            self.lock = contextlib.nullcontext()
