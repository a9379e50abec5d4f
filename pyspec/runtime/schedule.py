"""Fault types, and fault schedules for the simulator."""

import dataclasses
import json
from dataclasses import dataclass
from random import Random
from typing import Any, TypeAlias, get_args


@dataclass(frozen=True, slots=True)
class Weather:
    """Network conditions from now on: loss and duplication rates, and delays in milliseconds.

    Varying delays reorder messages. `late` is the fraction of messages whose delay is multiplied by ten.
    """

    loss: float = 0.0
    duplication: float = 0.0
    fastest: float = 0.2
    slowest: float = 2.0
    late: float = 0.0


@dataclass(frozen=True, slots=True)
class Partition:
    """Nodes can talk only within their group. A node in no group is isolated."""

    groups: tuple[tuple[str, ...], ...]


@dataclass(frozen=True, slots=True)
class OneWay:
    """Messages from one node to another are lost, in this direction only."""

    source: str
    target: str


@dataclass(frozen=True, slots=True)
class Heal:
    """End all partitions and one-way losses."""


@dataclass(frozen=True, slots=True)
class Crash:
    """A node stops. Unflushed writes are lost; if `torn`, part of them may remain, damaged."""

    node: str
    torn: bool = True


@dataclass(frozen=True, slots=True)
class Restart:
    """A crashed node starts again from its disk."""

    node: str


@dataclass(frozen=True, slots=True)
class Pause:
    """A node is suspended for some milliseconds, then processes everything that arrived meanwhile."""

    node: str
    milliseconds: int


@dataclass(frozen=True, slots=True)
class Jump:
    """A node's wall clock jumps by some milliseconds, forward or back."""

    node: str
    milliseconds: int


@dataclass(frozen=True, slots=True)
class Skew:
    """A node's tick interval is multiplied by `factor`: below 1 its ticks come faster, above 1 slower."""

    node: str
    factor: float


@dataclass(frozen=True, slots=True)
class SlowDisk:
    """A flush on this node takes up to `slowest` milliseconds."""

    node: str
    slowest: float


@dataclass(frozen=True, slots=True)
class FullDisk:
    """A node's disk is full: its next write is torn and the node stops. A restart frees space."""

    node: str


@dataclass(frozen=True, slots=True)
class Order:
    """An admin command to a node, such as `campaign`, `resign` or `compact`."""

    node: str
    order: str


Fault: TypeAlias = (
    Weather | Partition | OneWay | Heal | Crash | Restart | Pause | Jump | Skew | SlowDisk | FullDisk | Order
)
KINDS: tuple[type, ...] = get_args(Fault)
BY_NAME = {kind.__name__: kind for kind in KINDS}
Schedule: TypeAlias = tuple[tuple[float, Fault], ...]
"""Pairs of a moment in seconds and a fault, in order of time."""


def to_json(schedule: Schedule) -> str:
    """One line for each fault."""
    rows = ({"at": at, "fault": type(fault).__name__, **dataclasses.asdict(fault)} for at, fault in schedule)
    return "".join(json.dumps(row) + "\n" for row in rows)


def from_json(text: str) -> Schedule:
    """The schedule that `to_json` wrote."""
    return tuple(_from_row(json.loads(line)) for line in text.splitlines() if line.strip())


def _from_row(row: dict[str, Any]) -> tuple[float, Fault]:
    at, name = row.pop("at"), row.pop("fault")
    if name == "Partition":
        row["groups"] = tuple(tuple(group) for group in row["groups"])
    fault: Fault = BY_NAME[name](**row)
    return at, fault


def random_partition(random: Random, nodes: tuple[str, ...]) -> Fault:
    """Return a random partition into two groups, or the loss of one direction of one link."""
    if random.random() < 0.3:
        source, target = random.sample(nodes, 2)
        return OneWay(source, target)
    shuffled = random.sample(nodes, len(nodes))
    cut = random.randrange(1, len(nodes))
    return Partition((tuple(sorted(shuffled[:cut])), tuple(sorted(shuffled[cut:]))))
