"""The key-value store without the commands that need a clock, for protocols that do not replicate time."""

from dataclasses import replace
from random import Random
from typing import Any

from impl.shared.keys import KEYS
from impl.shared.machine import clockless, unchanged
from pyspec.runtime.core.effects import Command

TIMED = frozenset(
    b"SETEX PSETEX EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST "
    b"EXPIRETIME PEXPIRETIME TTL PTTL TIME CLOCK SCRIPTED LOCKS".split()
)


def timed(command: Command) -> bool:
    """Whether a well-formed command needs a clock."""
    if command[0] == b"EXEC":
        return any(map(timed, command[2]))
    options = {word.upper() for word in command[3:]} if command[0] == b"SET" else set()
    return command[0] in TIMED or bool(options & {b"EX", b"PX", b"EXAT", b"PXAT"})


def check(command: Command) -> str | None:
    """Return the error for an invalid client command, or None."""
    return KEYS.check(command) or ("ERR keys do not expire here" if timed(command) else None)


def valid(command: Any) -> bool:
    """Whether every replica can execute this."""
    return KEYS.valid(command) and not timed(command)


def workload(random: Random) -> Command:
    """Return a random command for a simulated client."""
    key, value = b"k%d" % random.randrange(4), b"%d" % random.randrange(1000)
    return random.choice(((b"GET", key), (b"SET", key, value), (b"INCR", b"counter"), (b"APPEND", b"history", value)))


STORE = replace(
    KEYS,
    reads=KEYS.reads - TIMED,
    writes=KEYS.writes - TIMED,
    check=check,
    valid=valid,
    workload=workload,
    tell=clockless,
    version=1,
    command_version=unchanged,
)
