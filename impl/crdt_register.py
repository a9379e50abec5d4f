"""Registers that every replica may write at any time, and in which the last writer wins.

A write has a stamp: the time of the writer's wall clock, but more than the stamp it replaces (a hybrid logical clock;
Kulkarni and others 2014). The greater stamp wins, and of equal ones the greater name. To delete is to write nothing.
See specs/crdt_register.pspec; Johnson and Thomas, RFC 677 (1975).
"""

from typing import Any

from impl.shared.joined import Joined
from impl.shared.strings import Strings

Write = tuple[int, str, bytes | None]
"""A stamp, who wrote, and the value: None for a deletion."""
LIMIT = 1 << 62


class Registers(Strings):
    """A register under each key."""

    def join(self, a: Write, b: Write) -> Write:
        """The last writer wins."""
        return b if b[:2] > a[:2] else a

    def shown(self, held: Write) -> bytes | None:
        """The value."""
        return held[2]

    def written(self, held: Write | None, actor: str, value: bytes | None, now: int) -> Write:
        """A write that wins over the one it replaces."""
        return max(now, held[0] + 1 if held else 1), actor, value

    def valid(self, data: Any) -> bool:
        """Whether data from a peer is a write."""
        return (
            type(data) is tuple
            and [*map(type, data)] in ([int, str, bytes], [int, str, type(None)])
            and data[0] < LIMIT
        )


PROTOCOL = Joined(Registers()).protocol("crdt_register")
