"""Independent masters for `impl.redlock.client`: each node is a single-node lock service."""

from dataclasses import replace
from typing import Any

from impl import redis_lock
from pyspec.runtime.core.protocol import Setup, Stepped
from pyspec.runtime.core.replacing import AfterLeases


def boot(setup: Setup, records: tuple[Any, ...], clock: int, random: int) -> Stepped:
    """Boot a node as the only member of its service."""
    return redis_lock.PROTOCOL.boot(replace(setup, members=(setup.node,)), records, clock, random)


PROTOCOL = replace(redis_lock.PROTOCOL, name="redlock", boot=boot, replacing=AfterLeases())
