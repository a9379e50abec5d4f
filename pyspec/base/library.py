"""The library of specifications that comes with pyspec, and lookup by name."""

from __future__ import annotations

import os
import warnings
from collections.abc import Sequence
from pathlib import Path

from pyspec.base.diagnostics import Diagnostic
from pyspec.base.folders import files_in

_PACKAGE = Path(__file__).resolve().parents[1]


def home() -> Path:
    """The folder that holds `specs`: inside an installed package, beside the package in a checkout."""
    inside = _PACKAGE / "bundled"
    return inside if inside.is_dir() else _PACKAGE.parent


def manual_folder() -> Path:
    """The folder with the pages of the manual. A wheel has them too."""
    return home() / "docs"


def manual_page(name: str) -> str:
    """How a message names a page of the manual: `docs/NAME` in a checkout, else its full path."""
    return f"docs/{name}" if home() == _PACKAGE.parent else str(manual_folder() / name)


def library() -> dict[str, Path]:
    """The file of each specification in the library, by name."""
    return {path.stem: path for path in sorted((home() / "specs").glob("*.pspec"))}


def list_module_files(dotted: Sequence[str], importer: str | os.PathLike[str]) -> list[Path]:
    """Where an `import` looks for its file, in order: beside the importer, in its `lib`, above it, in the library."""
    relative = Path(*dotted).with_suffix(".pspec")
    here = Path(os.path.realpath(importer)).parent
    bundled = [home() / "specs"] if dotted[0] == "lib" else []
    return [folder / relative for folder in (here, here / "lib", *here.parents, *bundled)]


def in_folders() -> dict[str, str]:
    """The full names of the library's progress guarantees and proofs, such as `liveness/paxos_duel`, by short name."""
    paths = (path for folder in ("liveness", "proofs") for path in sorted((home() / "specs" / folder).glob("*.pspec")))
    return {path.stem: f"{path.parent.name}/{path.stem}" for path in paths}


def name_in_library(file: str) -> str | None:
    """The name for which `find` gives this path, such as `raft` or `lib/logs`; None for any other path."""
    specs = home() / "specs"
    if Path(file).suffix == ".pspec" and Path(file).is_relative_to(specs):
        return Path(file).relative_to(specs).with_suffix("").as_posix()
    return None


def is_installed() -> bool:
    """Whether the library lies inside the package, and not in a checkout."""
    return home() != _PACKAGE.parent


class UnreadFileWarning(UserWarning):
    """A name was taken for a file of the library, although the current folder has a file of that name."""

    def __init__(self, diagnostic: Diagnostic) -> None:
        super().__init__(diagnostic)
        self.diagnostic = diagnostic

    def __str__(self) -> str:
        return f"{self.diagnostic.message}; {self.diagnostic.hint}"


def find(spec: str | os.PathLike[str], *, folders: bool = True, warns: bool = True) -> str:
    """The path for a path or a library name. An existing file wins over the library; so does a folder, if `folders`.

    A caller that turns off `warns` must report `describe_namesake` itself.
    """
    name = os.fspath(spec)
    is_name = all(part.isidentifier() for part in name.split("/"))  # `raft`, or `liveness/paxos_duel`
    if not is_name or (os.path.exists(name) and (folders or not os.path.isdir(name))):
        return name
    path = home() / "specs" / f"{name}.pspec"
    if not os.path.isfile(path):
        return name
    if warns:
        warn_of_namesake(name, path)
    return str(path)


def describe_namesake(name: str, path: str | os.PathLike[str]) -> Diagnostic | None:
    """A warning if a name that stands for a file of the library could also mean something in the current folder."""
    own = f"{name}.pspec"
    if os.path.isfile(own) and not os.path.samefile(own, path):
        hint = f"write `{own}` for that file"
    elif os.path.isdir(name) and not Path(path).is_relative_to(os.path.realpath(name)) and files_in(name):
        own, hint = f"the folder {name}", "name one of its files to use that"
    else:
        return None
    return Diagnostic("W0001", f"`{name}` means the library's file, not {own} here", hint=hint, severity="warning")


def warn_of_namesake(name: str, path: str | os.PathLike[str]) -> None:
    """Issues `describe_namesake` as a Python warning, which the command line prints like any other."""
    if diagnostic := describe_namesake(name, path):
        warnings.warn(UnreadFileWarning(diagnostic), stacklevel=3)
