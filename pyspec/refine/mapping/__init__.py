"""What a protocol says about itself, in three parts: the abstraction, how campaigns drive it, and its real clients."""

from typing import Any, ClassVar, Self

from pyspec.refine.mapping.abstraction import Abstraction, Step, View
from pyspec.refine.mapping.clients import LiveClients
from pyspec.refine.mapping.coarse import CoarseMapping
from pyspec.refine.mapping.driving import Driving, saving_at_once

__all__ = ["Abstraction", "Driving", "LiveClients", "ProtocolMapping", "Step", "View"]


class ProtocolMapping(Abstraction, LiveClients):
    """One protocol's side of the harness. What is not given has a default."""

    coarse: ClassVar[tuple[type[CoarseMapping], ...]] = ()
    """Further specifications, against which whole runs are held."""

    @property
    def cluster(self) -> "ProtocolMapping":
        """The mapping for the simulator and for real processes, where worlds have another core."""
        return self

    def given(self, **options: Any) -> Self:
        """The mapping for simulations with these options besides."""
        changed: dict[str, Any] = {
            "options": {**self.options, **options},
            "written": f"{self.written}.given(**{options})",
        }
        changed["protocol"] = saving_at_once(self.protocol)
        found: Self = type(type(self).__name__, (type(self),), changed)()
        found.__dict__["abstract"] = self.abstract
        return found
