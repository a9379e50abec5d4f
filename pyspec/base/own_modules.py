"""Imports pyspec's own modules from their byte code, in fewer steps than Python takes.

A check imports some 250 of them, and finding and opening each costs as much as running it. Whatever is unusual, such as
byte code that is missing or out of date, is left to Python. Only the command line uses this.
"""

import _imp
import marshal
import os
import sys
from collections.abc import Sequence
from importlib.machinery import BuiltinImporter, ModuleSpec, SourceFileLoader
from importlib.util import MAGIC_NUMBER
from types import CodeType, ModuleType

_HEADER_BYTES = 16


def install_finder() -> None:
    """Puts the finder before Python's own, and after those of tools such as debuggers."""
    sys.meta_path.insert(sys.meta_path.index(BuiltinImporter), OwnModuleFinder())


class OwnModuleFinder:
    """Finds the modules below `pyspec` that are no packages."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if not name.startswith("pyspec.") or not path or sys.flags.optimize or sys.pycache_prefix:
            return None
        stem = name.rpartition(".")[2]
        source = f"{path[0]}/{stem}.py"
        compiled = f"{path[0]}/__pycache__/{stem}.{sys.implementation.cache_tag}.pyc"
        try:
            status = os.stat(source)
            with open(compiled, "rb", buffering=0) as file:
                content = file.readall()
        except OSError:
            return None
        # PEP 552: four bytes each for the version, the flags, and the time and size of the source.
        stamp = (int(status.st_mtime) & 0xFFFFFFFF) << 32 | (status.st_size & 0xFFFFFFFF) << 64
        if content[:_HEADER_BYTES] != MAGIC_NUMBER + stamp.to_bytes(12, "little"):
            return None
        code = marshal.loads(content[_HEADER_BYTES:])
        # As importlib does, in case the folder has moved.
        _imp._fix_co_filename(code, source)  # type: ignore[attr-defined]
        spec = ModuleSpec(name, _CodeLoader(name, source, code), origin=source)
        spec.has_location = True
        spec.cached = compiled
        return spec


class _CodeLoader(SourceFileLoader):
    def __init__(self, name: str, source: str, code: CodeType) -> None:
        super().__init__(name, source)
        self._code = code

    def get_code(self, fullname: str) -> CodeType:
        return self._code
