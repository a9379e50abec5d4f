"""A state machine as a parameter: what a service replicates, and how clients speak to it."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from random import Random
from typing import Any

from pyspec.runtime.core.effects import Command, Result
from pyspec.runtime.core.protocol import no_check, no_workload

Results = tuple[Result, ...]


def quiet(value: Any) -> tuple[Any, ...]:
    """Nobody waits for changes."""
    return ()


def never(value: Any, time: int) -> Command | None:
    """Nothing is to be done at any time."""
    return None


def untimed(value: Any) -> bool:
    """Time changes nothing."""
    return False


def clockless(value: Any, ahead: int) -> Command | None:
    """Wall clocks do not matter."""
    return None


@dataclass(frozen=True, slots=True)
class StateMachine:
    """Immutable values that commands change, in the same way at every replica.

    `execute(value, commands, time, clock)` gives the next value and a result for each command. `time` counts
    milliseconds and never goes back; `clock` is the time now, for commands that ask for it: None stands for `time`.
    `valid` says whether something from a peer is a command that can be executed. `dump(value, same)` gives a value as
    bytes, in pieces (an empty one lets others work), and `load` takes them joined; where `same` is asked for, equal
    values give equal bytes. `reads` and `writes` name the commands; `check` and `workload` are as in a Protocol.

    `timed(value)`: whether time alone changes what commands answer. `tell(value, ahead)`: the command by which the
    machine learns that wall clocks are so far ahead of `time`, if it must be told. `example(text)` is a command that
    writes something that is in no other one.

    `local` names reads that each node answers alone, from what it has executed. `due(value, time)` is the command that
    must be ordered at that time, if any. `events(value)`: what the last commands did, for clients that wait for it.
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


@dataclass(frozen=True, slots=True)
class Pair:
    """The values of two machines that stand side by side."""

    first: Any
    second: Any


BOTH = (False, True)
END = 8
"""Bytes that say, at the end of a pair's dump, where the second begins."""


def beside(first: StateMachine, second: StateMachine) -> StateMachine:
    """Two machines on one order. Commands that the second does not take are for the first, and so are examples."""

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
    )
