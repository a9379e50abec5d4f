"""Real clients of real masters: the times at which they hold the lock do not overlap."""

import contextlib
import time
from collections.abc import Mapping
from itertools import pairwise
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from impl.redlock.client import Redlock
from impl.runtime.processes.plan import parse_address


class Contenders:
    """The clients of a live cluster: a part of the mapping."""

    def live_call(self, addresses: Mapping[str, str]) -> str:
        """Try for the lock: from when to when it was held."""
        options: dict[str, Any] = {"socket_timeout": 0.1, "retry": Retry(NoBackoff(), 0)}
        with contextlib.ExitStack() as stack:
            masters = [stack.enter_context(redis.Redis(*parse_address(one), **options)) for one in addresses.values()]
            lock, held = Redlock(masters, "job", 0.5, blocking=False), ""
            with contextlib.suppress(redis.exceptions.LockError), lock:
                begin = time.monotonic()
                time.sleep(0.05)
                held = f"{begin} {min(time.monotonic(), lock.valid_until)}" if begin < lock.valid_until else ""
        return held

    def live_problems(self, history: list[Any]) -> list[str]:
        """Mutual exclusion."""
        held = sorted(tuple(map(float, seen.result.split())) for seen in history if seen.result)
        both = [f"two clients hold the lock for {a[1] - b[0]:.3f} s" for a, b in pairwise(held) if b[0] < a[1]]
        return both[:1] if held else ["nobody has got the lock"]
