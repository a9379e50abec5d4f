"""Modules that moved can still be imported by the name they had in a release. The tables are in `moves/`.

A module is left out where its old package has a function of that name, as `pyspec.draw.protocol_map`.
`install` is called when `pyspec` is imported. The old name gives the module itself, not a copy of it.
"""

from __future__ import annotations

import sys

TYPE_CHECKING = False  # not from typing: see pyspec/__init__.py
if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.machinery import ModuleSpec
    from types import ModuleType


def moved() -> dict[str, str]:
    """Old name of a module -> its name now."""
    from pathlib import Path

    tables = sorted(Path(__file__).with_name("moves").glob("*.txt"))
    rows = (line.partition("#")[0].split() for table in tables for line in table.read_text("utf-8").splitlines())
    names = {row[0]: row[1] for row in rows if row}
    for old in names:
        while names[old] in names:
            names[old] = names[names[old]]
    return names


class Finder:
    """Finds a module under its old name. Python asks it last, for what no folder holds."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if not name.startswith("pyspec."):
            return None
        new = moved().get(name)
        if new is None:
            return None
        from importlib import import_module
        from importlib.machinery import ModuleSpec

        return ModuleSpec(name, Same(import_module(new)))  # type: ignore[arg-type]  # the abstract class is slow to import


class Same:
    """A loader that gives a module which is loaded already, and leaves it as it is."""

    def __init__(self, module: ModuleType) -> None:
        self.module = module
        self.spec = module.__spec__

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return self.module

    def exec_module(self, module: ModuleType) -> None:
        module.__spec__ = self.spec


def install() -> None:
    """Once for a process, however often `pyspec` is loaded."""
    if not any(type(finder).__name__ == "Finder" and type(finder).__module__ == __name__ for finder in sys.meta_path):
        sys.meta_path.append(Finder())
