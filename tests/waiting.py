"""How tests wait for real processes."""

import time
from collections.abc import Callable

#: Seconds. Only a failing test waits this long, so it is enough for a machine that is heavily loaded.
WAIT_LIMIT = 120.0


def until(condition: Callable[[], bool]) -> None:
    """Wait until a condition holds, and fail after `WAIT_LIMIT`."""
    deadline = time.monotonic() + WAIT_LIMIT
    while not condition():
        assert time.monotonic() < deadline, "timed out waiting for a condition"
        time.sleep(0.03)
