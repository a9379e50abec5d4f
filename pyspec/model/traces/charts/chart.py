"""A message chart: a lane for each node, a row for each step, an arrow for each message received."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(frozen=True)
class Lane:
    """A lifeline: a node, or `global` for what belongs to no node."""

    name: str
    hue: str
    byzantine: bool = False

    @property
    def title(self) -> str:
        """The text at the top of the lane."""
        return f"{self.name} (Byzantine)" if self.byzantine else self.name


@dataclass(frozen=True)
class Arrow:
    """A message that arrives in a row. `sent_in` is the number of the sending step; None if no step sent it. `kind`
    is "received", "read" (by a guard) or "lost". A `forged` message comes from a Byzantine node."""

    text: str
    source: str
    target: str
    sent_in: int | None
    kind: str = "received"
    forged: bool = False


@dataclass(frozen=True)
class Row:
    """One step: its lane and text, the messages that arrive, those it sends that never arrive, and the changes on each
    lane. `kind` is "start", "action", "handler", "crash", "restart", "fault" or "failed"."""

    number: int
    lane: str
    text: str
    kind: str
    arrows: tuple[Arrow, ...] = ()
    unreceived: tuple[str, ...] = ()
    changes: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True)
class Chart:
    """A whole chart. `verdict` says why the property is false."""

    name: str
    title: str
    about: str
    lanes: tuple[Lane, ...]
    rows: tuple[Row, ...]
    loop_start: int | None = None
    verdict: tuple[str, ...] = ()
    notes: tuple[str, ...] = field(default=())
