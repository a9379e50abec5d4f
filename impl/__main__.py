"""`python -m impl` is `pyspec cluster`."""

import sys
from typing import Any

from pyspec.cli.commands import cluster
from pyspec.cli.main import main as pyspec
from pyspec.runtime.processes.node import serve as serve


def __getattr__(name: str) -> Any:
    """Earlier releases defined the command and its helpers in this module."""
    return getattr(cluster, name)


if __name__ == "__main__":
    pyspec(["cluster", *sys.argv[1:]])
