"""Redis, ZooKeeper and MongoDB as nodes of the simulator (docs/services.md).

A service is one node that behaves as a whole deployment does towards its clients. That is far faster than simulating
its servers, and a fault that takes a cluster several coincidences is a single event.
"""

from pyspec.services.deployments import MongoDB, Redis, ZooKeeper

__all__ = ["MongoDB", "Redis", "ZooKeeper"]
