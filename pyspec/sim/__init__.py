"""A deterministic simulator for unmodified programs (docs/simulator.md). It knows nothing of specifications."""

# ruff: noqa: E402
from pyspec.base.system import require_posix

require_posix("the simulator")  # or the next import would fail for lack of `fcntl`

from pyspec.sim.host import Host
from pyspec.sim.process import outside
from pyspec.sim.records import Conditions, Deadlock, EndlessStep, Kind, ProgramError, SimulationError, Step, Unsupported
from pyspec.sim.simulation import Simulation
from pyspec.sim.system.randomness import hash_seed_is_fixed

__all__ = [
    "Conditions",
    "Deadlock",
    "EndlessStep",
    "Host",
    "Kind",
    "ProgramError",
    "Simulation",
    "SimulationError",
    "Step",
    "Unsupported",
    "hash_seed_is_fixed",
    "outside",
]
