"""Aliases for the released names of this module. Its functions are now in several others."""

from collections.abc import Sequence

from pyspec.base import implementations
from pyspec.base.library import find, home, library
from pyspec.cli.running.options import find_all
from pyspec.run.search.discovery import locate as typed

__all__ = ["find", "find_all", "home", "library", "run", "typed"]


def run(module: str, program: str, arguments: Sequence[str]) -> int:
    """Runs the command line of `impl` or `refinement`, and returns its exit code."""
    command = implementations.load(f"{module}.__main__").main
    code = command.main(list(arguments), prog_name=program, standalone_mode=False)
    return code if isinstance(code, int) else 0
