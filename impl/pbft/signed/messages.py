"""What replicas say to each other and write down, whatever orders their operations."""

from dataclasses import dataclass, field

from pyspec.runtime.core.codec import HINT
from pyspec.runtime.core.signing import Signed


@dataclass(frozen=True, slots=True)
class Operation(Signed):
    """REQUEST: commands of a client. Its numbers grow; only the latest one is answered."""

    number: int
    data: bytes


NULL = Operation("", b"", 0, b"")
"""The null request, which fills a gap."""


@dataclass(frozen=True, slots=True)
class Vote(Signed):
    """What a replica says of one number, by the digest of an operation (or, in a checkpoint, of the state)."""

    view: int
    number: int
    digest: bytes


@dataclass(frozen=True, slots=True)
class Prepare(Vote):
    """PREPARE: in this view no other operation has this number, as far as this replica is concerned."""


@dataclass(frozen=True, slots=True)
class Commit(Vote):
    """COMMIT: 2f + 1 replicas have said so."""


@dataclass(frozen=True, slots=True)
class Checkpoint(Vote):
    """CHECKPOINT: the state after this number; its view is the first of the configuration."""


@dataclass(frozen=True, slots=True)
class Committed:
    """Message and record: 2f + 1 votes to commit an operation. Whoever sees them executes it."""

    operation: Operation
    votes: tuple[Commit, ...]


@dataclass(frozen=True, slots=True)
class Stable:
    """Message and record: 2f + 1 votes for a checkpoint, and its state, if it is known."""

    proof: tuple[Checkpoint, ...]
    data: bytes


NOTHING = Stable((), b"")
"""Before the first checkpoint."""


@dataclass(frozen=True, slots=True)
class Handover:
    """Record: the checkpoint with which a configuration has ended."""

    stable: Stable


@dataclass(frozen=True, slots=True)
class Status:
    """How far a replica is, so that others send again what it lacks; a state it wants from `source` only."""

    view: int
    active: bool
    executed: int
    source: str
    low: int = field(default=0, metadata=HINT)


@dataclass(frozen=True, slots=True)
class Evidence:
    """Two votes of one replica that contradict each other: no correct one signs both."""

    one: Prepare | Commit | Checkpoint
    other: Prepare | Commit | Checkpoint
