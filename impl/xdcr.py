"""Clusters that all take writes and replicate to each other, as Couchbase's cross data centre replication (XDCR) does.

A node stands for a cluster. A document has a revision, which counts its updates, and a CAS: a hybrid logical clock.
Which of two documents wins is a setting of the whole store: the one with more updates (`revision`), or the later one
(`timestamp`). The other number breaks ties, then a deletion wins, then the greater name. A deletion leaves a tombstone.
See specs/xdcr.pspec; Couchbase documentation, XDCR conflict resolution.

Tombstones are purged by the rule of specs/tombstones.pspec, not after a time: once every cluster has them, and nothing
older can arrive. The first member leads all through numbered phases, and begins one when all have told it that they are
in the last. In an odd phase they take some tombstones, in the next they drop them. Mutations say in which phase they
were sent; those of two phases ago are not heard.
"""

from dataclasses import dataclass, replace
from typing import Any

from impl.shared import joined
from impl.shared.joined import Change, DataType, Item, Joined
from impl.shared.strings import Strings
from pyspec.runtime.core.effects import Send, Tick
from pyspec.runtime.core.turn import Turn, timer

Document = tuple[int, int, str, bytes | None]
"""Revision, CAS, the cluster that wrote it, and the value: None for a tombstone."""
LIMIT = 1 << 62
MOST_PURGED = 10_000
"""Tombstones in one purge."""


class Documents(Strings):
    """A document under each key. A new one begins above the `floor`: the revision and CAS of all that was purged."""

    def __init__(self, by_time: bool, floor: tuple[int, int] = (0, 0)) -> None:
        self.by_time, self.floor = by_time, floor

    def order(self, document: Document) -> tuple[int, int, bool, str]:
        """The greater one wins."""
        revision, cas, cluster, value = document
        first, second = (cas, revision) if self.by_time else (revision, cas)
        return first, second, value is None, cluster

    def join(self, a: Document, b: Document) -> Document:
        """Conflict resolution."""
        return b if self.order(b) > self.order(a) else a

    def shown(self, held: Document) -> bytes | None:
        """The value."""
        return held[3]

    def written(self, held: Document | None, actor: str, value: bytes | None, now: int) -> Document:
        """An update; one over a tombstone goes on counting, or the tombstone would win."""
        revision, cas = (held or self.floor)[:2]
        return revision + 1, max(now, cas + 1), actor, value

    def valid(self, data: Any) -> bool:
        """Whether data from another cluster is a document."""
        right = type(data) is tuple and [*map(type, data)] in ([int, int, str, bytes], [int, int, str, type(None)])
        return right and 0 < data[0] < LIMIT and 0 < data[1] < LIMIT


@dataclass(frozen=True, slots=True)
class Options(joined.Options):
    """The policy by which conflicts are resolved: `revision` or `timestamp`, the same for all clusters, for ever.

    A purge begins every `purge_ticks`.
    """

    policy: str = "revision"
    purge_ticks: int = 1200

    def __post_init__(self) -> None:
        """Refuse what is no policy."""
        if self.policy not in POLICIES:
            raise ValueError(f"there is no policy {self.policy!r}; there are: {', '.join(POLICIES)}")


POLICIES = {"revision": Documents(by_time=False), "timestamp": Documents(by_time=True)}


@dataclass(frozen=True, slots=True)
class Purge:
    """Message and record: the phase that a cluster is in, its tombstones, and the floor (maxDeletedRevSeqno)."""

    phase: int = 0
    tombstones: tuple[Item, ...] = ()
    floor: tuple[int, int] = (0, 0)


@dataclass(frozen=True, slots=True)
class Mutations:
    """A Change, and the phase of its sender."""

    items: tuple[Item, ...]
    phase: int


@dataclass
class State(joined.State):
    """A cluster. Of the first member: who has `reached` its phase."""

    purge: Purge = Purge()
    reached: frozenset[str] = frozenset()
    ticks: int = timer()


class Replication(Joined):
    """The service on a join, with the policy that was chosen, and the purge."""

    made_of = (State, Options)
    orders = {**Joined.orders, "purge": "purge"}

    def kind_of(self, s: Any) -> DataType:
        """The documents of this store."""
        return Documents(POLICIES[s.options.policy].by_time, s.purge.floor)

    def finish(self, turn: Turn[State]) -> None:
        """Changes leave with the phase."""
        for place, effect in enumerate(turn.out) if turn.s.purge.phase else ():
            if type(effect) is Send and type(effect.message) is Change:
                turn.out[place] = replace(effect, message=Mutations(effect.message.items, turn.s.purge.phase))

    def on_change(self, turn: Turn[Any], sender: str, message: Change) -> None:
        """From before the first purge."""
        self.on_mutations(turn, sender, Mutations(message.items, 0))

    def on_mutations(self, turn: Turn[Any], sender: str, m: Mutations) -> None:
        """A sender that is one phase behind may still have the tombstones that were dropped here."""
        purge = turn.s.purge
        if m.phase >= purge.phase - 1:
            known = dict(purge.tombstones if m.phase < purge.phase else ())
            self.take(turn, tuple([(key, document) for key, document in m.items if known.get(key) != document]))

    # ---------------------------------------------------------------------------------------------- purge

    def purge(self, turn: Turn[State], begins: bool = True) -> None:
        """The first member enters the next phase if all are in this one, and tells those that are not."""
        s, old = turn.s, turn.s.purge
        if s.me != s.members[0]:
            return
        if not old.phase or s.reached >= {*s.members[1:]}:
            if old.phase % 2:
                self.enter(turn, replace(old, phase=old.phase + 1))
            elif begins and (found := sorted(item for item in s.items() if item[1][3] is None)[:MOST_PURGED]):
                revision, cas = map(max, zip(old.floor, *[tombstone[:2] for _, tombstone in found]))
                self.enter(turn, Purge(old.phase + 1, tuple(found), (revision, cas)))
        for node in s.members[1:] if s.purge.phase else ():
            if node not in s.reached:
                turn.send(node, s.purge)

    def on_purge(self, turn: Turn[State], sender: str, m: Purge) -> None:
        """Follow into a later phase, and tell the first member once that is durable."""
        s = turn.s
        if not all(self.kind.valid(tombstone) and tombstone[3] is None for _, tombstone in m.tombstones):
            raise ValueError("only tombstones are purged")
        if m.phase > s.purge.phase:
            self.enter(turn, m)
        if s.me != s.members[0]:
            turn.send(s.members[0], s.purge)
        elif m == s.purge:
            s.reached |= {sender}

    def enter(self, turn: Turn[State], purge: Purge) -> None:
        """Another phase, durably."""
        self.restore(turn.s, purge)
        turn.persist(purge)
        turn.s.reached, turn.s.records = frozenset(), turn.s.records + 1

    def restore(self, s: Any, record: Any) -> None:
        """Take the tombstones of a phase; in an even one, drop those that nothing has replaced."""
        if type(record) is not Purge:
            Joined.restore(self, s, record)
            return
        s.purge = record
        self.join(s, record.tombstones)
        for key, tombstone in () if record.phase % 2 else record.tombstones:
            if s.held(key) == tombstone:
                s.put(s.shard(key), s.shards[s.shard(key)].delete(key))

    def records(self, s: Any) -> tuple[Any, ...]:
        """The phase, and the documents."""
        return (s.purge, *Joined.records(self, s))

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """A purge goes on ten times as often as one begins; one that was full is followed by the next at once."""
        Joined.ticked(self, turn, event)
        s, every = turn.s, turn.s.options.purge_ticks
        s.ticks = (s.ticks + 1) % every
        if s.ticks % max(1, every // 10) == 0:
            self.purge(turn, begins=not s.ticks or len(s.purge.tombstones) == MOST_PURGED)

    def observe(self, s: Any) -> dict[str, Any]:
        """The public fields of a node; `keys` counts tombstones, too."""
        return {**super().observe(s), "purges": s.purge.phase // 2}


PROTOCOL = Replication(POLICIES["revision"]).protocol("xdcr", (Mutations, Purge))
PROTOCOL = replace(PROTOCOL, records=(*PROTOCOL.records, Purge))
