"""Last-writer-wins registers that any replica may write.

A write's stamp is the writer's wall-clock time, raised above the stamp that it replaces (a hybrid logical clock;
Kulkarni and others 2014). A deletion is a write of None. See crdt_register.pspec; Johnson and Thomas, RFC 677
(1975).
"""

from typing import Any

from impl.shared.joined import Joined
from impl.shared.strings import Strings

Write = tuple[int, str, bytes | None]
"""The stamp, the writer, and the value (None for a deletion)."""
LIMIT = 1 << 62


class Registers(Strings):
    """A register under each key."""

    def join(self, a: Write, b: Write) -> Write:
        """Return the write with the greater stamp."""
        # The writer's name breaks ties. Without it, two replicas could each keep their own write forever.
        return b if b[:2] > a[:2] else a

    def shown(self, held: Write) -> bytes | None:
        """The value."""
        return held[2]

    def written(self, held: Write | None, actor: str, value: bytes | None, now: int) -> Write:
        """Return a write that wins over the one that it replaces, even if this node's clock is behind."""
        return max(now, held[0] + 1 if held else 1), actor, value

    def valid(self, data: Any) -> bool:
        """Whether data from a peer is a write."""
        return (
            type(data) is tuple
            and [*map(type, data)] in ([int, str, bytes], [int, str, type(None)])
            and data[0] < LIMIT
        )


PROTOCOL = Joined(Registers()).protocol("crdt_register")
