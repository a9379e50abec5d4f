"""MariaDB replication with a random past: see tests/observe/binlog/history.py."""

from tests.observe.binlog.history import scenario

PROGRAM = "mariadbd"

__all__ = ["PROGRAM", "scenario"]
