"""What comes with pyspec: the library of specifications, the implementations, and their test harness.

In a checkout they are folders beside `pyspec`; in an installed package they are inside it, so that no package called
`impl` or `refinement` is put among a user's own.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

import pyspec
from pyspec.base.diagnostics import error

_PACKAGE = Path(pyspec.__file__).resolve().parent


def home() -> Path:
    """The folder that has `specs`, `impl` and `refinement`."""
    inside = _PACKAGE / "bundled"
    return inside if inside.is_dir() else _PACKAGE.parent


def library() -> dict[str, Path]:
    """Name -> file of each specification that comes with pyspec."""
    return {path.stem: path for path in sorted((home() / "specs").glob("*.pspec"))}


def find(name: str) -> str:
    """The file that a command names: what exists under that name wins, then the library's specification."""
    if Path(name).exists() or not name.isidentifier():
        return name
    found = library().get(name)
    return name if found is None else str(found)


def typed(name: str) -> str:
    """The same for a name that somebody has typed. Raises SpecError if neither a file nor the library has it."""
    found = find(name)
    if Path(found).exists() or not name.isidentifier():
        return found
    from pyspec.lang.text.messages import nearest

    there = {name: name for name in library()} | {path.stem: path.name for path in sorted(Path().glob("*.pspec"))}
    near = name if name in there else nearest(name, there)
    hint = f"did you mean `{there[near]}`?" if near else "`pyspec list` shows those that come with pyspec"
    raise error("E0001", f"there is no file and no specification {name}", hint=hint)


def find_all(context: click.Context, parameter: click.Parameter, value: Any) -> Any:
    """The callback of arguments that name specifications."""
    return tuple(map(typed, value)) if isinstance(value, tuple) else typed(value)
