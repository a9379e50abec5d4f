"""Decides when a search without types makes way for one of the translation.

The first starts at once. The second needs a second or more to translate and compile, and is then often several times
faster, and uses all threads. Both have the same verdicts and the same distinct states, so this only decides the time.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from pyspec.base.diagnostics import SpecError
from pyspec.run.search import tla

if TYPE_CHECKING:
    from pyspec.check.options import Progress

#: CPU seconds after which a search counts as long: if it is still widening, and in any case.
WIDENING_SECONDS = 0.4
LONG_SECONDS = 2.5
#: A search with this share of its states on the queue is usually in its first quarter.
WIDENING_SHARE = 0.2
#: A shorter time limit might run out while a large module is translated, and nothing would be checked.
LEAST_SECONDS = 30


class HandOver(Exception):
    """Ends a search without types, which the translation is to make instead."""


def has_time_to_translate(max_seconds: float | None) -> bool:
    """Whether a time limit leaves room for a translation."""
    return max_seconds is None or max_seconds >= LEAST_SECONDS


def is_translated_whole(path: str) -> bool:
    """Whether a model has a translation that leaves out no property."""
    try:
        return not tla.imported(path).source("open").origin.omissions
    except SpecError:
        return False


def is_translation_enough(path: str) -> bool:
    """Whether a search of the translation says all that TLC would: the verdict, any error, and what is printed."""
    from pyspec.tla.translate.result import PRINTING, Bounds

    if not is_translated_whole(path):
        return False
    model = tla.imported(path)
    unbounded = model.translation(Bounds())  # much is known before the bounds are guessed, which takes longest
    if unbounded.mismatches or any(omission.name in PRINTING for omission in unbounded.unapplied):
        return False
    try:
        return model.find_doubt() is None
    except SpecError:
        return False


class HandoverWatch:
    """A `Progress` that passes its reports on, and raises HandOver if the search is long and can be translated."""

    def __init__(self, path: str, progress: Progress | None) -> None:
        self._path = path
        self._progress = progress
        self._began: float | None = None
        self._is_decided = False

    def __call__(self, distinct: int, generated: int, depth: int, queue: int) -> None:
        if self._progress:
            self._progress(distinct, generated, depth, queue)
        if self._began is None:
            self._began = time.process_time()
        is_widening = depth > 0 and queue > WIDENING_SHARE * distinct
        is_long = time.process_time() - self._began >= (WIDENING_SECONDS if is_widening else LONG_SECONDS)
        if is_long and not self._is_decided:
            self._is_decided = True
            if is_translation_enough(self._path):
                raise HandOver
