"""MySQL replication with a random past: see tests/observe/binlog/history.py. It needs MariaDB's client."""

import shutil
from pathlib import Path

from tests.observe.binlog.history import scenario
from tests.observe.scenarios import harness


def installations() -> dict[str, Path]:
    """Leaves out MariaDB's link called mysqld. Without MariaDB's client, no server is of use."""
    if not shutil.which("mariadb"):
        return {}
    return {
        version: path for version, path in harness.installations("mysqld").items() if path.resolve().name == "mysqld"
    }


__all__ = ["installations", "scenario"]
