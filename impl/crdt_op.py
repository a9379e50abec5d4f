"""An operation-based replicated map of strings, on causal broadcast (Shapiro and others 2011, 2.2; Kleppmann 2022).

An update removes the writes that it has seen, and a put adds its own. All concurrent writes are kept, and readers see
the one with the greatest stamp. A deleted key leaves no tombstone. See crdt_op.pspec.
"""

from typing import Any

from impl.shared.causal.broadcast import Causal, Operations
from impl.shared.joined import FIRST
from impl.shared.strings import Strings

Stamp = tuple[int, str]
"""A Lamport time, and the node."""
Writes = tuple[tuple[Stamp, bytes], ...]
"""What a key holds, the greatest stamp last."""
Update = tuple[Stamp, bytes | None, tuple[Stamp, ...]]
"""Its stamp, the value (None deletes), and the stamps of the writes that it has seen."""


class ObservedRemoveMap(Strings, Operations):
    """Concurrent writes under each key."""

    def shown(self, held: Writes) -> bytes:
        """The write with the greatest stamp."""
        return held[-1][1]

    def written(self, held: Writes | None, actor: str, value: bytes | None, now: int) -> Update:
        """Prepare an update at the client's replica, listing the writes that it replaces."""
        return (now, actor), value, tuple(map(FIRST, held or ()))

    def effect(self, held: Writes | None, operation: Update) -> Writes | None:
        """Apply an update. Every replica runs this, including the origin."""
        stamp, value, seen = operation
        if value is not None and held is not None and len(held) == 1 and held[0][0] in seen:  # the usual case
            return ((stamp, value),)
        # Causal delivery means that every write in `seen` has already arrived, so no tombstone is needed. Losing writes
        # stay too: a later delete may have seen only the winner, and replicas would otherwise diverge.
        unseen = [write for write in held or () if write[0] not in seen]
        return tuple(unseen if value is None else sorted([*unseen, (stamp, value)])) or None

    def valid(self, data: Any) -> bool:
        """Whether data from a peer is an update."""
        match data:
            case ((int(), str()), bytes() | None, tuple()):
                return True
        return False


PROTOCOL = Causal(ObservedRemoveMap()).protocol("crdt_op")
