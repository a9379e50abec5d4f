"""A lock service: one leader with asynchronous replicas, expiring locks, failover and fencing tokens.

A lock is an ordinary Redis key (`SET key value NX PX ms`) that its owner releases or extends. Replication is
asynchronous, so a failover loses any lock that had not reached the new leader, and that lock can be granted again. The
fencing token (`FENCE key`) never decreases: its high bits are the epoch, and every epoch needs a majority.
"""

from random import Random
from typing import Any

from impl.redis_lock import core
from impl.redis_lock.messages import CODEC, MESSAGES, RECORDS, Change
from impl.redis_lock.state import State
from impl.shared.commands import READS, WRITES, check
from pyspec.runtime.core.effects import Command
from pyspec.runtime.core.packing import unpack
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.core.replacing import AfterBarrier
from pyspec.runtime.core.turn import untimed


def workload(random: Random) -> Command:
    """Return a random command that acquires, inspects, extends or releases a lock."""
    lock = b"lock%d" % random.randrange(2)
    owner = b"c%d" % random.randrange(5)
    choices: tuple[Command, ...] = (
        (b"SET", lock, owner, b"NX", b"PX", b"%d" % random.randrange(100, 2000)),
        (b"SET", lock, owner, b"NX", b"PX", b"%d" % random.randrange(100, 2000)),
        (b"FENCE", lock),
        (b"GET", lock),
        (b"SCRIPTED", b"release", lock, owner),
        (b"SCRIPTED", b"extend", lock, owner, b"500", b"0"),
    )
    return random.choice(choices)


def describe(value: Any) -> Any:
    """Describe a change for a trace, with its commands decoded. Return None for other values."""
    if not isinstance(value, Change):
        return None
    plain: dict[str, Any] = {"type": "Change", "epoch": value.epoch, "offset": value.offset, "time": value.time}
    return plain | {"commands": unpack(value.data)}


def canonical(state: State) -> tuple[Any, ...]:
    """Return a state as a hashable value: without timers, but with whether the node still withholds its vote."""
    return (*untimed(state), state.quiet < state.options.wait_ticks)


PROTOCOL = Protocol(
    name="redis_lock",
    codec=CODEC,
    boot=core.boot,
    step=core.step,
    observe=core.observe,
    reads=READS,
    writes=WRITES,
    messages=MESSAGES,
    records=RECORDS,
    check=check,
    workload=workload,
    canonical=canonical,
    describe=describe,
    replacing=AfterBarrier(("at_epoch", "offset")),
)
