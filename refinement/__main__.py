"""`python -m refinement` is `pyspec refine`."""

import sys
from pathlib import Path
from typing import Any

from pyspec.cli.commands import refine
from pyspec.cli.main import main as pyspec

ROOM = Path(__file__).resolve().parent


def __getattr__(name: str) -> Any:
    """Earlier releases defined the command and its helpers in this module."""
    return getattr(refine, name)


if __name__ == "__main__":
    pyspec(["refine", *sys.argv[1:]])
