"""How a service is deployed, and which faults follow from that."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import ClassVar, Literal

COMMON_FAULTS = ("lost_reply", "outage")
MOST_SERVERS = 50
#: By default Redis saves a snapshot after an hour, and after a minute only if there were so many writes.
WRITES_PER_SNAPSHOT, SNAPSHOT_SECONDS = 10_000, 3600.0


class Deployment(ABC):
    """The settings of one service. Wrong ones raise ValueError."""

    kind: ClassVar[str]
    port: ClassVar[int]
    scheme: ClassVar[str]  #: what its clients expect before host and port
    assumption: ClassVar[str]  #: where the real system can do worse

    @property
    @abstractmethod
    def faults(self) -> tuple[str, ...]:
        """The faults that clients of such a deployment can meet."""

    @property
    def lost_writes(self) -> tuple[int, ...]:
        """The choices for how many writes one fault may undo. Most bugs need only the last."""
        return (1, 1, 2, 3, 8)


@dataclass(frozen=True, kw_only=True)
class Redis(Deployment):
    """A master with asynchronous replicas behind one address; without replicas, one server with an append-only file."""

    kind = "redis"
    port = 6379
    scheme = "redis://"
    assumption = "one master at a time, no eviction, and replicas that answer WAIT"

    replicas: int = 1
    appendfsync: Literal["always", "everysec"] = "everysec"
    appendonly: bool = True  #: without that file, a restart goes back to a snapshot
    sentinel: str | None = None  #: the name by which a Sentinel knows the master

    def __post_init__(self) -> None:
        _require_count("replicas", self.replicas, 0)
        if self.appendfsync not in ("always", "everysec"):
            raise ValueError(f"appendfsync must be 'always' or 'everysec', not {self.appendfsync!r}")
        if type(self.appendonly) is not bool:
            raise ValueError(f"appendonly must be True or False, not {self.appendonly!r}")
        if not self.appendonly and (self.replicas or self.appendfsync == "always"):
            raise ValueError("with appendonly=False, replicas must be 0 and appendfsync left out")
        if self.sentinel is not None and not (isinstance(self.sentinel, str) and self.sentinel):
            raise ValueError(f"sentinel must be the master's name, such as 'mymaster', not {self.sentinel!r}")

    def __repr__(self) -> str:
        storage = f"appendfsync={self.appendfsync!r}" if self.appendonly else "appendonly=False"
        sentinel = f", sentinel={self.sentinel!r}" if self.sentinel else ""
        return f"Redis(replicas={self.replicas}, {storage}{sentinel})"

    @property
    def lost_writes(self) -> tuple[int, ...]:
        return super().lost_writes if self.appendonly else (1, 3, 8, 30, WRITES_PER_SNAPSHOT)

    @property
    def faults(self) -> tuple[str, ...]:
        faults = (*COMMON_FAULTS, "expiry_in_pause")
        if self.replicas:  # a replica lacks the last writes, however often the master syncs
            return (*faults, "failover", "silent_master", "demotion")
        if self.appendfsync == "everysec":
            return (*faults, "unsynced_restart")
        return faults


@dataclass(frozen=True, kw_only=True)
class ZooKeeper(Deployment):
    """An ensemble, or a standalone server."""

    kind = "zookeeper"
    port = 2181
    scheme = ""
    assumption = "one leader at a time"

    servers: int = 3

    def __post_init__(self) -> None:
        _require_count("servers", self.servers, 1)

    @property
    def faults(self) -> tuple[str, ...]:
        faults = (*COMMON_FAULTS, "connection_loss", "session_expiry")
        return faults if self.servers == 1 else (*faults, "stale_read")


@dataclass(frozen=True, kw_only=True)
class MongoDB(Deployment):
    """A replica set whose default write concern is "majority"."""

    kind = "mongodb"
    port = 27017
    scheme = "mongodb://"
    assumption = "one primary at a time, and each command but a single upsert atomic"

    members: int = 3
    password: str = field(default="", repr=False)  #: valid with any user's name

    def __post_init__(self) -> None:
        _require_count("members", self.members, 1)
        if not isinstance(self.password, str):
            raise ValueError("password must be a string")

    @property
    def faults(self) -> tuple[str, ...]:
        faults = (*COMMON_FAULTS, "retried_write")
        return faults if self.members == 1 else (*faults, "step_down", "rollback", "stale_read")


def _require_count(name: str, value: object, least: int) -> None:
    if type(value) is not int or not least <= value <= MOST_SERVERS:
        raise ValueError(f"{name} must be a whole number from {least} to {MOST_SERVERS}, not {value!r}")


#: What the name of a kind stands for.
DEFAULTS = MappingProxyType({deployment.kind: deployment for deployment in (Redis(), ZooKeeper(), MongoDB())})
