"""Replicated accounts with causal+ consistency (Lloyd and others, COPS, 2011), on causal broadcast.

A site that sees a withdrawal also sees the deposits that covered it. A site refuses a withdrawal above its own balance,
but two sites may withdraw the same money concurrently. See causal_crdt.pspec.
"""

from collections.abc import Callable, Iterable
from random import Random
from typing import Any

from impl.shared.arguments import NOT_AN_INTEGER, as_integer
from impl.shared.causal.broadcast import Causal, Operations
from impl.shared.joined import Item, Parts
from pyspec.runtime.core.effects import Command, Failure, Result

SIGNS = {b"INCR": 1, b"INCRBY": 1, b"DECR": -1, b"DECRBY": -1}
LIMIT = 1 << 53
"""The limit for a balance at one site. It leaves room in 64 bits for concurrent deposits at other sites."""


class Accounts(Operations):
    """A balance under each key; an operation is the amount by which it changes."""

    reads = frozenset((b"GET", b"MGET"))
    writes, compound = frozenset(SIGNS), frozenset((b"MGET",))

    def run(self, held: int | None, actor: str, command: Command, now: int) -> tuple[Result, int | None]:
        """Run a command against this site's balance. Return the reply and the amount to broadcast."""
        if command[0] == b"GET":
            return None if held is None else b"%d" % held, None
        if (amount := as_integer(command[2]) if len(command) > 2 else 1) is None:
            return Failure(NOT_AN_INTEGER), None
        amount *= SIGNS[command[0]]
        balance = (held or 0) + amount
        if amount < 0 and balance < 0:
            return Failure("OVERDRAFT the balance at this node does not cover it"), None
        if amount > 0 and balance >= LIMIT:
            return Failure("ERR increment or decrement would overflow"), None
        return balance, amount

    def effect(self, held: int | None, operation: int) -> int:
        """Apply an amount unconditionally. A condition here would make concurrent withdrawals fail to commute."""
        return (held or 0) + operation

    def parts(self, command: Command, items: Callable[[], Iterable[Item]]) -> Parts:
        """Split MGET into one GET for each account."""
        if command[0] == b"MGET":
            return [(b"GET", key) for key in command[1:]], tuple
        return super().parts(command, items)

    def valid(self, data: Any) -> bool:
        """Whether data from a peer is an amount."""
        return type(data) is int

    def check(self, command: Command) -> str | None:
        """Return the error for a wrong number of arguments, or None."""
        name = command[0].decode()
        right = len(command) > 1 if name == "MGET" else len(command) == (3 if name.endswith("BY") else 2)
        return None if right else f"ERR wrong number of arguments for '{name.lower()}' command"

    def workload(self, random: Random) -> Command:
        """Return a random command on one account, which is often empty."""
        return (random.choice((b"INCR", b"DECR", b"GET")), b"account")


PROTOCOL = Causal(Accounts()).protocol("causal_crdt")
