"""The specifications of the library, each parsed once in a process."""

from functools import cache
from pathlib import Path

from pyspec.conform import TraceMapping
from pyspec.conform.log.mapping import parse_mapping
from pyspec.lang import core, load_spec
from pyspec.lang.queries.phrases import load_vocabulary

_library_vocabulary = cache(load_vocabulary)


@cache  # not a fixture, because some files choose their cases from the library while they are collected
def library_spec(path: Path) -> core.Spec:
    """The specification in a file below specs/. All tests share it, so none may change it."""
    return load_spec(path)


def map_to_library(path: Path, text: str) -> TraceMapping:
    """Like `make_mapping`, for a file below specs/."""
    return TraceMapping(_library_vocabulary(path), parse_mapping(text))
