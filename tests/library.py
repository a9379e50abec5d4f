"""The specifications of the library, each parsed once in a process."""

from functools import cache
from pathlib import Path

from pyspec.lang import core, load_spec


@cache  # not a fixture, because some files choose their cases from the library while they are collected
def library_spec(path: Path) -> core.Spec:
    """The specification in a file below specs/. All tests share it, so none may change it."""
    return load_spec(path)
