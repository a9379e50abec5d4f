"""The simulated host: virtual time, and one seed that decides everything."""

from pyspec.runtime.simulator.simulation import EPOCH, SECOND, Answer, Host, Operation, Simulation, Watcher

__all__ = ["EPOCH", "SECOND", "Answer", "Host", "Operation", "Simulation", "Watcher"]
