"""The keyspace as a state machine that takes Redis commands: strings, counters and expiry."""

from random import Random

from impl.shared import commands, keyspace
from impl.shared.keyspace import Keyspace
from impl.shared.machine import Results, StateMachine
from pyspec.runtime.core.effects import Command
from pyspec.runtime.core.packing import unpack

NOTICED = 500
"""Milliseconds by which wall-clock time must drift from log time before the new offset is replicated."""


def execute(keys: Keyspace, calls: tuple[Command, ...], time: int, clock: int | None) -> tuple[Keyspace, Results]:
    """Run commands."""
    return commands.execute(keys, calls, time, None if clock is None else clock + keys.offset)


def tell(keys: Keyspace, ahead: int) -> Command | None:
    """Return the command that updates the wall-clock offset to `ahead`, or None if it has barely changed."""
    return (b"CLOCK", b"%d" % ahead) if abs(ahead - keys.offset) >= NOTICED else None


def workload(random: Random) -> Command:
    """Return a random command on a few keys, so that clients conflict."""
    key, value = b"k%d" % random.randrange(4), b"%d" % random.randrange(1000)
    choices: tuple[Command, ...] = (
        (b"GET", key),
        (b"SET", key, value),
        (b"INCR", b"counter"),
        (b"DEL", key),
        (b"SET", key, value, b"NX", b"PX", b"%d" % random.randrange(1, 3000)),
        (b"APPEND", b"history", b"%d," % random.randrange(10)),
    )
    return random.choice(choices)


KEYS = StateMachine(
    empty=Keyspace(),
    execute=execute,
    valid=commands.valid_command,
    dump=lambda keys, same: keyspace.pieces(keys, same=same),
    load=lambda data: keyspace.load(unpack(data)),
    reads=commands.READS,
    writes=commands.WRITES,
    example=lambda text: (b"SET", b"key", text),
    check=commands.check,
    workload=workload,
    timed=lambda keys: bool(keys.volatile),
    tell=tell,
    version=2,
    command_version=commands.command_version,
)
