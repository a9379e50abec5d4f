"""A stable leader on a total order: when another node stands, when the leader gives up, and how much it has under way.

The core holds the election, and sets `quiet` to 0 when it hears from its leader, or, as the leader, from a majority.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from impl.shared import ordered
from impl.shared.ordered import Ordered
from impl.shared.sessions import Entry
from pyspec.runtime.core.effects import Tick
from pyspec.runtime.core.turn import Turn, timer


@dataclass(frozen=True)
class Options(ordered.Options):
    """What an operator may set. The leader has at most `window` entries, or `window_bytes`, under way."""

    election_ticks: int = 10
    window: int = 64
    window_bytes: int = 16 << 20


@dataclass
class State(ordered.State):
    """A node: the `highest` election that it was refused for; of the leader, the entries that wait for the window."""

    highest: int = 0
    queue: tuple[Entry, ...] = ()
    quiet: int = timer()
    jitter: int = timer()

    @property
    def leads(self) -> bool:
        """Whether this node is the leader."""
        return self.orderer == self.me

    @property
    def led(self) -> bool:
        """Whether there is a leader that works: a node that was cut off shall not disturb it."""
        return self.orderer is not None and self.quiet < self.options.election_ticks

    def has_room(self, count: int, entries: Iterable[Entry]) -> bool:
        """Whether the window takes more than so many places, which hold these entries."""
        return count < self.options.window and sum([len(one.data) for one in entries]) < int(self.options.window_bytes)


class Leading(Ordered):
    """The service."""

    options = Options
    orders = {**Ordered.orders, "campaign": "stand", "resign": "resign"}

    def campaign(self, turn: Turn[Any], urgent: bool = False) -> None:
        """Try to become the leader; if it is `urgent`, also against one that works."""
        raise NotImplementedError

    def give_up(self, turn: Turn[Any]) -> None:
        """Neither lead nor want to."""
        raise NotImplementedError

    def heartbeat(self, turn: Turn[Any]) -> None:
        """A tick of the leader."""
        raise NotImplementedError

    def add(self, turn: Turn[Any], entry: Entry) -> bool:
        """As the leader, give an entry the next place, if there is room."""
        raise NotImplementedError

    def order(self, turn: Turn[Any], entry: Entry) -> None:
        """An entry for which there is no room waits. Beyond `most_pending` its node must send it again."""
        if not self.add(turn, entry) and len(turn.s.queue) < turn.s.options.most_pending:
            turn.s.queue = (*turn.s.queue, entry)

    def order_waiting(self, turn: Turn[Any]) -> None:
        """The window has moved on."""
        queue, turn.s.queue = turn.s.queue, ()
        for entry in queue:
            self.order(turn, entry)

    def tick(self, turn: Turn[Any], event: Tick) -> None:
        """The leader says that it is there; others lose patience with it, and it with them."""
        s: State = turn.s
        s.quiet += 1
        if not s.leads:
            if s.quiet >= s.options.election_ticks + s.jitter:
                s.jitter, s.quiet = event.random % s.options.election_ticks, 0
                self.campaign(turn)
        elif s.quiet >= 2 * s.options.election_ticks:
            self.give_up(turn)
        else:
            self.heartbeat(turn)

    def stand(self, turn: Turn[Any]) -> None:
        """An operator's order, or the wish of a leader that resigns: campaign, whoever leads."""
        if not turn.s.leads:
            self.campaign(turn, urgent=True)
