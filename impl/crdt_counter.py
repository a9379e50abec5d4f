"""PN-counters (Shapiro and others 2011, 3.1): counters that any replica may increment and decrement.

A counter holds each actor's total increments and total decrements. Both only grow, so the larger number is the newer
one. A single net total per actor could not be merged this way. See crdt_counter.pspec.
"""

from bisect import bisect_left
from itertools import pairwise
from random import Random
from typing import Any

from impl.shared.arguments import NOT_AN_INTEGER, as_integer
from impl.shared.joined import DataType, Joined
from pyspec.runtime.core.effects import Command, Failure, Result

Counter = tuple[tuple[str, int, int], ...]
"""Rows of actor, total increments and total decrements, sorted by actor."""
LIMIT = 1 << 62
SIGNS = {b"INCR": 1, b"INCRBY": 1, b"DECR": -1, b"DECRBY": -1}


def value(held: Counter | None) -> int:
    """Return a counter's value."""
    return sum([up - down for _, up, down in held or ()])


class Counters(DataType):
    """A counter under each key."""

    reads = frozenset((b"GET",))
    writes = frozenset(SIGNS)

    def join(self, a: Counter, b: Counter) -> Counter:
        """Take the maximum of each actor's totals. Unlike a sum it is idempotent, so duplicates are harmless."""
        rows = list(a)
        for actor, up, down in b:
            at = bisect_left(rows, (actor,))
            if at < len(rows) and rows[at][0] == actor:
                rows[at] = (actor, max(rows[at][1], up), max(rows[at][2], down))
            else:
                rows.insert(at, (actor, up, down))
        return tuple(rows)

    def run(self, held: Counter | None, actor: str, command: Command, now: int) -> tuple[Result, Counter | None]:
        """Run a command on the local state. Return the reply and this actor's new row, if it changed."""
        if command[0] == b"GET":
            return None if held is None else b"%d" % value(held), None
        if (amount := as_integer(command[2]) if len(command) > 2 else 1) is None:
            return Failure(NOT_AN_INTEGER), None
        amount *= SIGNS[command[0]]
        total, up, down = (amount, amount, 0) if amount > 0 else (amount, 0, -amount)
        known = False
        for name, added, taken in held or ():
            total += added - taken
            if name == actor:
                up, down, known = up + added, down + taken, True
        if up >= LIMIT or down >= LIMIT:
            return Failure("ERR increment or decrement would overflow"), None
        return total, None if known and not amount else ((actor, up, down),)

    def valid(self, data: Any) -> bool:
        """Whether data from a peer is a counter."""
        rows = type(data) is tuple and all(
            type(row) is tuple and tuple(map(type, row)) == (str, int, int) and min(row[1:]) >= 0 for row in data
        )
        return rows and all(one[0] < other[0] for one, other in pairwise(data))

    def check(self, command: Command) -> str | None:
        """Return the error for a wrong number of arguments, or None."""
        right = len(command) == (3 if command[0] in (b"INCRBY", b"DECRBY") else 2)
        return None if right else f"ERR wrong number of arguments for '{command[0].decode().lower()}' command"

    def workload(self, random: Random) -> Command:
        """Return a random command on one of two counters."""
        return (random.choice((b"INCR", b"DECR", b"GET")), b"c%d" % random.randrange(2))


PROTOCOL = Joined(Counters()).protocol("crdt_counter")
