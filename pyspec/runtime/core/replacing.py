"""What a protocol needs in order to replace a node that has lost its disk. `pyspec cluster replace` carries it out."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

Records = tuple[Any, ...]


@dataclass(frozen=True, slots=True)
class ByMembership:
    """Remove the node with `MEMBER REMOVE`, and add one under a new name with `MEMBER ADD`."""


@dataclass(frozen=True, slots=True)
class AfterBarrier:
    """Start the node again once the others have committed a write without it, and have all reached that write.

    From then on no decision depends on a vote or a promise that the node has forgotten. `position` names the status
    fields that say how far a node is. The node starts empty, or with `seed(setup, records of the leader)`.
    """

    position: tuple[str, ...] = ("executed",)
    seed: Callable[[Any, Records], Records] | None = None


@dataclass(frozen=True, slots=True)
class FromPeers:
    """Start the node with `seed(setup, records of each other node, a random 32-bit number)`.

    With `all_peers`, the records of every other node are needed; otherwise unreadable ones are left out.
    """

    seed: Callable[[Any, Sequence[Records], int], Records]
    all_peers: bool = False


@dataclass(frozen=True, slots=True)
class AfterLeases:
    """Start the node empty, once every lease that it may have granted has ended."""


Method = ByMembership | AfterBarrier | FromPeers | AfterLeases


class Inconsistent(Exception):
    """Raised by a seed if the peers' records were read at moments that do not fit together. They are read again."""
