"""Masters for `impl.redlock.client`: each node is a lock service of its own, and knows nothing of the others."""

from dataclasses import replace
from typing import Any

from impl import redis_lock
from pyspec.runtime.core.protocol import Setup, Stepped


def boot(setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> Stepped:
    """A node is the only member of its service."""
    return redis_lock.PROTOCOL.boot(replace(setup, members=(setup.node,)), records, clock, random)


PROTOCOL = replace(redis_lock.PROTOCOL, name="redlock", boot=boot)
