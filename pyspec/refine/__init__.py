"""Checks that an implementation refines its specification. Nothing here imports a protocol.

The names below are what a mapping needs: see docs/refinement.md.
"""

from pyspec.model.data.values import Rec
from pyspec.refine.mapping import ProtocolMapping, Step, View
from pyspec.refine.mapping.coarse import CoarseMapping
from pyspec.refine.specification.walk import Walk
from pyspec.runtime.simulator.world import Bounds

__all__ = ["Bounds", "CoarseMapping", "ProtocolMapping", "Rec", "Step", "View", "Walk"]
