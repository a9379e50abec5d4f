"""What a protocol says about itself, in three parts: the abstraction, how campaigns drive it, and its real clients."""

from typing import ClassVar

from refinement.harness.mapping.abstraction import Abstraction, Step, View
from refinement.harness.mapping.clients import LiveClients
from refinement.harness.mapping.coarse import CoarseMapping
from refinement.harness.mapping.driving import Driving

__all__ = ["Abstraction", "Driving", "LiveClients", "ProtocolMapping", "Step", "View"]


class ProtocolMapping(Abstraction, LiveClients):
    """One protocol's side of the harness. What is not given has a default."""

    coarse: ClassVar[tuple[type[CoarseMapping], ...]] = ()
    """Further specifications, against which whole runs are held."""
