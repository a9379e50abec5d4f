"""Small programs that run both for real and in the simulator. None states its result: Python is the oracle."""

from tests.sim.probes import blocking, descriptors, owners, sockets, storage, threads
from tests.sim.probes.table import PROBES

__all__ = ["PROBES", "blocking", "descriptors", "owners", "sockets", "storage", "threads"]
