"""What operators do to MariaDB: see tests/observe/binlog/operators.py."""

from tests.observe.binlog.operators import scenario

SYSTEM = "mariadb"
PROGRAM = "mariadbd"

__all__ = ["PROGRAM", "SYSTEM", "scenario"]
