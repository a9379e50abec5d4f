"""The specifications of the library, each parsed once in a process."""

import shutil
from functools import cache
from pathlib import Path

from pyspec.base.library import find_in_library, home, library
from pyspec.conform import TraceMapping
from pyspec.conform.log.mapping import parse_mapping
from pyspec.lang import core, load_spec
from pyspec.lang.queries.phrases import load_vocabulary

_library_vocabulary = cache(load_vocabulary)


def library_path(name: str) -> Path:
    """The file of a specification such as `raft` or `proofs/raft_safety`."""
    path = find_in_library(name)
    assert path is not None, f"the library has no {name}"
    return path


def copy_library(folder: Path, name: str) -> Path:
    """Copies the library into a folder, and returns the copy of one specification."""
    specs = home() / "specs"
    return Path(shutil.copytree(specs, folder / "specs", dirs_exist_ok=True), library_path(name).relative_to(specs))


def list_protocols() -> list[Path]:
    """The files of the library's protocols by name, without the proofs and the progress guarantees."""
    return list(library().values())


@cache  # not a fixture, because some files choose their cases from the library while they are collected
def library_spec(path: Path) -> core.Spec:
    """The specification in a file below specs/. All tests share it, so none may change it."""
    return load_spec(path)


def map_to_library(path: Path, text: str) -> TraceMapping:
    """Like `make_mapping`, for a file below specs/."""
    return TraceMapping(_library_vocabulary(path), parse_mapping(text))
