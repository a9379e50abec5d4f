"""Imports the service of a kind only when a test has one: each needs large libraries, and Redis an extra."""

from __future__ import annotations

import importlib
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from pyspec.services.deployments import Deployment
from pyspec.services.service import SimulatedService
from pyspec.sim import Simulation

#: The module and class of each kind, and the module of its stock client.
_HOMES = {
    "redis": ("pyspec.services.redis.service", "RedisService", "redis.asyncio"),
    "zookeeper": ("pyspec.services.zookeeper", "ZooKeeperService", "kazoo.client"),
    "mongodb": ("pyspec.services.mongodb.service", "MongoService", "pymongo"),
}
ServiceClass = Callable[[str, Any, Simulation], SimulatedService]


def load_service(deployment: Deployment) -> ServiceClass:
    """Returns the class that simulates a deployment. Raises ImportError."""
    module, name, client = _HOMES[deployment.kind]
    with suppress(ImportError):  # a program may import it late, and the first run must patch it like the others
        importlib.import_module(client)
    cls: ServiceClass = getattr(importlib.import_module(module), name)
    return cls
