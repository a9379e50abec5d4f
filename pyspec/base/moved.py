"""Modules that moved can still be imported by the name they had in a release. The tables are in `moves/`.

A package that has a function of a module's old name enters that module itself, as `pyspec.draw` does.
`install` is called when `pyspec` is imported. The old name of a module gives the module itself, not a copy of it.
The old name of a package gives a stand-in that forwards to the new one.
Code that only old names reach is in `pyspec._released`.

`impl` and `refinement` can also be imported as `pyspec.bundled.impl` and `pyspec.bundled.refinement` in a checkout,
and by their short names from a wheel unless the user has a module of that name.
"""

from __future__ import annotations

import sys

TYPE_CHECKING = False  # not from typing: see pyspec/__init__.py
if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.machinery import ModuleSpec
    from types import CodeType, ModuleType
    from typing import Any


def _rows() -> dict[str, str]:
    from pathlib import Path

    tables = sorted(Path(__file__).with_name("moves").glob("*.txt"))
    rows = (line.partition("#")[0].split() for table in tables for line in table.read_text("utf-8").splitlines())
    return {row[0]: row[1] for row in rows if row}


def moved() -> dict[str, str]:
    """Old name of a module -> its name now."""
    names = {old: new for old, new in _rows().items() if ":" not in old}
    for old in names:
        while names[old] in names:
            names[old] = names[names[old]]
    return names


def renamed() -> dict[str, str]:
    """`old.module:name` -> `module:name`, for what a module no longer has under that name."""
    return {old: new for old, new in _rows().items() if ":" in old}


def __getattr__(name: str) -> str:
    """`FOLDERS`, the table in the notation of 0.2.0: lines of `package: module=new.name`, all below `pyspec`."""
    if name != "FOLDERS":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    rows = ((old.split(".", 2), new.split(".", 1)) for old, new in moved().items())
    return "".join(
        f"{old[1]}: {old[2]}={new[1]}\n"
        for old, new in rows
        if len(old) == 3 and old[0] == new[0] == "pyspec" and "." in new[1]  # the notation has no other moves
    )


def _target(name: str) -> str | None:
    """The module that `name` stands for, by its name in a checkout; None if it is not ours to find."""
    from pyspec.base import implementations as bundled

    top = name.partition(".")[0]
    if top in bundled.PACKAGES and name != top and not bundled.is_bundled(sys.modules.get(top)):
        return None
    short = bundled.short_name(name)
    new = moved().get(short)
    if new is not None or short.partition(".")[0] not in bundled.PACKAGES:
        return new
    path = bundled.HOME.joinpath(*short.split("."))
    exists = (path / "__init__.py").exists() or path.with_suffix(".py").exists()
    return short if exists and bundled.full_name(short) != name else None


class Finder:
    """Finds a module under its old name. It is last on `sys.meta_path`, so real modules take precedence."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if name.partition(".")[0] not in ("pyspec", "impl", "refinement"):
            return None
        from importlib.machinery import ModuleSpec

        from pyspec.base import implementations

        if name == "pyspec.bundled":  # a checkout has no such folder
            return ModuleSpec(name, None, is_package=True)
        new = _target(name)
        if new is None:
            return None
        module = implementations.load(new)
        is_package = hasattr(module, "__path__")
        loader = Forwarding(module) if is_package else Same(module, name)
        return ModuleSpec(name, loader, is_package=is_package)  # type: ignore[arg-type]  # the abstract class is slow to import


class Same:
    """A loader that returns an already loaded module, and adds the names that it had as `old`."""

    def __init__(self, module: ModuleType, old: str) -> None:
        self.module, self.old = module, old
        self.spec = module.__spec__

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return self.module

    def exec_module(self, module: ModuleType) -> None:
        module.__spec__ = self.spec
        for old, new in renamed().items():
            old_module, old_name = old.split(":")
            if old_module == self.old:
                setattr(module, old_name, _load_name(new))

    def get_code(self, name: str) -> CodeType:
        """What `python -m OLD_NAME` runs."""
        code: CodeType = self.module.__loader__.get_code(self.module.__name__)  # type: ignore[union-attr]
        return code


class Forwarding:
    """A loader of an empty package that forwards attributes to `package`.

    With the real package under the old name, Python would find its files there and run each a second time.
    """

    def __init__(self, package: ModuleType) -> None:
        self.package = package

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        vars(module).update(__doc__=self.package.__doc__, __getattr__=self._attribute, __dir__=self.package.__dir__)

    def _attribute(self, name: str) -> object:
        if name == "__all__" and not hasattr(self.package, name):  # for `import *`
            return [one for one in vars(self.package) if not one.startswith("_")]
        return getattr(self.package, name)


def supply_released_names(namespace: dict[str, Any]) -> None:
    """Lets a module load, on first use, the names that the tables say it had. Call it last, with `globals()`.

    A plain `__getattr__` in the module would make the type checker accept any name from it.
    """
    prefix = f"{namespace['__name__']}:"
    exported = namespace.pop("__all__", None)

    def list_released() -> dict[str, str]:
        return {old.removeprefix(prefix): new for old, new in renamed().items() if old.startswith(prefix)}

    def find_attribute(name: str) -> object:
        if name == "__all__":  # for `import *`
            return [*(exported or (own for own in namespace if not own.startswith("_"))), *list_released()]
        # Every `from ... import` asks for `__path__`, which must not cost a reading of the tables.
        if not name.startswith("_") and (target := list_released().get(name)):
            namespace[name] = _load_name(target)
            return namespace[name]
        raise AttributeError(f"module {namespace['__name__']!r} has no attribute {name!r}")

    namespace["__getattr__"] = find_attribute
    namespace["__dir__"] = lambda: sorted({*namespace, *list_released()})


def _load_name(target: str) -> object:
    from pyspec.base import implementations

    module, name = target.split(":")
    return getattr(implementations.load(module), name)


def install() -> None:
    """Install the finder, at most once per process."""
    if not any(type(finder).__name__ == "Finder" and type(finder).__module__ == __name__ for finder in sys.meta_path):
        sys.meta_path.append(Finder())
