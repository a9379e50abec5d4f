"""The interface of a replicated state machine, and a way to combine two of them."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from random import Random
from typing import Any

from pyspec.runtime.core import versions
from pyspec.runtime.core.effects import Command, Result
from pyspec.runtime.core.protocol import no_check, no_workload

Results = tuple[Result, ...]


def unmeasured(value: Any) -> int | None:
    """The default `size`: it is not known."""
    return None


def quiet(value: Any) -> tuple[Any, ...]:
    """The default `events`: there are none."""
    return ()


def never(value: Any, time: int) -> Command | None:
    """The default `due`: nothing is ever due."""
    return None


def untimed(value: Any) -> bool:
    """The default `timed`: results do not depend on time."""
    return False


def clockless(value: Any, ahead: int) -> Command | None:
    """The default `tell`: the machine needs no wall-clock time."""
    return None


def no_command(value: Any) -> Command | None:
    """The default `elected`: a new leader has nothing to order."""
    return None


def unchanged(data: Any) -> int:
    """The default `command_version` and `value_version`: the first."""
    return versions.FIRST


@dataclass(frozen=True, slots=True)
class StateMachine:
    """A deterministic state machine over immutable values.

    `execute(value, commands, time, clock)` returns the next value and one result per command. `time` is log time in
    milliseconds and never decreases. `clock` is the current time for commands that report it; None means `time`.
    `valid` checks that data from a peer is an executable command. `dump(value, same)` yields a value's bytes in pieces,
    where an empty piece lets the writer thread pause; with `same`, equal values give equal bytes. `load` takes the
    joined pieces. `reads` and `writes` name the commands; `check` and `workload` are as in `Protocol`.

    `timed(value)` says whether time alone can change results. `tell(value, ahead)` returns the command, if one is
    needed, that sets the offset of wall-clock time from `time`. `example(text)` returns a write that is unique to
    `text`.

    `local` names the reads that a node answers from its own state. `due(value, time)` returns a command that must be
    ordered at that time, if any. `events(value)` returns what the last commands changed, for watches.
    `elected(value)` returns a command that a new Zab leader orders before any that is due. `size(value)`
    estimates the bytes of a dump, so that Raft can replace a snapshot once the value has shrunk.

    With `prepare(value, commands)`, a Raft leader logs what that returns in place of a batch of writes, each command in
    an entry of its own. The last one must give the batch's results. It need not be deterministic, and may return None
    to be asked again later.

    `version` is the machine's latest data version. `command_version(command)` is the lowest version that gives a
    replicated command the same effect, and `value_version(value)` the lowest that loads a value's dump. A command keeps
    its effect in all later versions, because logs are replayed; a new effect needs a new command. A change takes a
    number above the released versions of all machines that share a log with this one.
    """

    empty: Any
    execute: Callable[[Any, tuple[Command, ...], int, int | None], tuple[Any, Results]]
    valid: Callable[[Any], bool]
    dump: Callable[[Any, bool], Iterator[bytes]]
    load: Callable[[bytes], Any]
    reads: frozenset[bytes]
    writes: frozenset[bytes]
    example: Callable[[bytes], Command]
    check: Callable[[Command], str | None] = no_check
    workload: Callable[[Random], Command] = no_workload
    timed: Callable[[Any], bool] = untimed
    tell: Callable[[Any, int], Command | None] = clockless
    local: frozenset[bytes] = frozenset()
    due: Callable[[Any, int], Command | None] = never
    events: Callable[[Any], tuple[Any, ...]] = quiet
    version: int = versions.FIRST
    command_version: Callable[[Command], int] = unchanged
    value_version: Callable[[Any], int] = unchanged
    elected: Callable[[Any], Command | None] = no_command
    size: Callable[[Any], int | None] = unmeasured
    prepare: Callable[[Any, tuple[Command, ...]], tuple[Command, ...] | None] | None = None

    def needed(self, commands: Iterable[Command]) -> int:
        """Return the data version that a node needs to execute these commands."""
        version = max(map(self.command_version, commands), default=versions.FIRST)
        return version if version > versions.FIRST else versions.ANY

    def header(self, value: Any) -> bytes:
        """Return the bytes that start a snapshot with this value, and state its version."""
        return versions.header(self.value_version(value))

    def body(self, snapshot: bytes) -> bytes:
        """Return a snapshot without its header. Raises Unreadable if a later version wrote it."""
        return versions.body(snapshot, self.version)


@dataclass(frozen=True, slots=True)
class Pair:
    """The values of two combined machines."""

    first: Any
    second: Any


BOTH = (False, True)
END = 8
"""The size of the trailer of a pair's dump, which holds the offset of the second value."""


def beside(first: StateMachine, second: StateMachine) -> StateMachine:
    """Combine two machines on one log. The first gets all commands that the second rejects, and supplies examples."""

    def execute(pair: Pair, commands: tuple[Command, ...], time: int, clock: int | None) -> tuple[Pair, Results]:
        others = [second.valid(command) for command in commands]
        shares = [tuple([c for c, other in zip(commands, others, strict=True) if other is which]) for which in BOTH]
        one, found = first.execute(pair.first, shares[0], time, clock)
        two, rest = second.execute(pair.second, shares[1], time, clock)
        results = (iter(found), iter(rest))
        return Pair(one, two), tuple([next(results[other]) for other in others])

    def dump(pair: Pair, same: bool) -> Iterator[bytes]:
        size = 0
        for piece in first.dump(pair.first, same):
            size += len(piece)
            yield piece
        yield from second.dump(pair.second, same)
        yield size.to_bytes(END, "little")

    def load(data: bytes) -> Pair:
        size = int.from_bytes(data[-END:], "little")
        return Pair(first.load(data[:size]), second.load(data[size:-END]))

    return StateMachine(
        empty=Pair(first.empty, second.empty),
        execute=execute,
        valid=lambda command: first.valid(command) or second.valid(command),
        dump=dump,
        load=load,
        reads=first.reads | second.reads,
        writes=first.writes | second.writes,
        example=first.example,
        check=first.check,
        workload=first.workload,
        timed=lambda pair: first.timed(pair.first) or second.timed(pair.second),
        tell=lambda pair, ahead: second.tell(pair.second, ahead) or first.tell(pair.first, ahead),
        local=first.local | second.local,
        due=lambda pair, time: first.due(pair.first, time) or second.due(pair.second, time),
        events=lambda pair: (*first.events(pair.first), *second.events(pair.second)),
        elected=lambda pair: first.elected(pair.first) or second.elected(pair.second),
        version=max(first.version, second.version),
        command_version=lambda command: (second if second.valid(command) else first).command_version(command),
        value_version=lambda pair: max(first.value_version(pair.first), second.value_version(pair.second)),
    )
