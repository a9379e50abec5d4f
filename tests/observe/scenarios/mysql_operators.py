"""What operators do to MySQL: see tests/observe/binlog/operators.py."""

from tests.observe.binlog.operators import scenario
from tests.observe.scenarios.mysql import installations

SYSTEM = "mysql"

__all__ = ["SYSTEM", "installations", "scenario"]
