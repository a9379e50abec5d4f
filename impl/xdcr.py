"""Couchbase's cross data centre replication (XDCR): every cluster accepts writes and replicates to the others.

A node stands for one cluster. A document has a revision, which counts its updates, and a CAS, a hybrid logical clock.
The store's policy decides conflicts: more updates win (`revision`), or the later CAS wins (`timestamp`). Ties go to the
other number, then to a deletion, then to the greater name. A deletion leaves a tombstone. See xdcr.pspec;
Couchbase documentation, XDCR conflict resolution.

Tombstones are not purged by age, but by the rule of tombstones.pspec: once every cluster has them and nothing
older can arrive. The first member leads all clusters through numbered phases, and starts one when all have acknowledged
the previous one. In an odd phase the clusters store a set of tombstones, and in the next they drop them. Mutations
carry their sender's phase; those from two phases ago are ignored.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from impl.shared import joined
from impl.shared.joined import Change, DataType, Item, Joined
from impl.shared.strings import Strings
from pyspec.runtime.core.effects import Send, Tick
from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.core.replacing import FromPeers, Records
from pyspec.runtime.core.turn import Turn, timer

Document = tuple[int, int, str, bytes | None]
"""Revision, CAS, the cluster that wrote it, and the value: None for a tombstone."""
LIMIT = 1 << 62
MOST_PURGED = 10_000
"""The maximum number of tombstones in one purge."""


class Documents(Strings):
    """A document under each key. A new one starts above the `floor`, the highest purged revision and CAS."""

    def __init__(self, by_time: bool, floor: tuple[int, int] = (0, 0)) -> None:
        self.by_time, self.floor = by_time, floor

    def order(self, document: Document) -> tuple[int, int, bool, str]:
        """Return a document's sort key for conflict resolution. The greater key wins."""
        revision, cas, cluster, value = document
        first, second = (cas, revision) if self.by_time else (revision, cas)
        # The order must be total. On a tie each cluster would keep its own document, and they would never converge.
        return first, second, value is None, cluster

    def join(self, a: Document, b: Document) -> Document:
        """Return the document that wins the conflict."""
        return b if self.order(b) > self.order(a) else a

    def shown(self, held: Document) -> bytes | None:
        """The value."""
        return held[3]

    def written(self, held: Document | None, actor: str, value: bytes | None, now: int) -> Document:
        """Return an update that wins over the document that it replaces, under either policy."""
        # The revision continues from a tombstone or the floor. If it restarted at 1, a remaining tombstone would win.
        revision, cas = (held or self.floor)[:2]
        return revision + 1, max(now, cas + 1), actor, value

    def valid(self, data: Any) -> bool:
        """Whether data from another cluster is a document."""
        right = type(data) is tuple and [*map(type, data)] in ([int, int, str, bytes], [int, int, str, type(None)])
        return right and 0 < data[0] < LIMIT and 0 < data[1] < LIMIT


@dataclass(frozen=True, slots=True)
class Options(joined.Options):
    """The conflict `policy`, `revision` or `timestamp`. It must be the same for all clusters and never change.

    A purge starts every `purge_ticks`.
    """

    policy: str = "revision"
    purge_ticks: int = 1200

    def __post_init__(self) -> None:
        """Reject an unknown policy."""
        if self.policy not in POLICIES:
            raise ValueError(f"unknown policy {self.policy!r}; there are: {', '.join(POLICIES)}")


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
    """The state of a cluster. At the first member, `reached` has the clusters that acknowledged its phase."""

    purge: Purge = Purge()
    reached: frozenset[str] = frozenset()
    ticks: int = timer()


class Replication(Joined):
    """The gossip core, extended with the conflict policy and tombstone purging."""

    made_of = (State, Options)
    orders = {**Joined.orders, "purge": "purge"}

    def kind_of(self, s: Any) -> DataType:
        """Return the data type for this store's policy and current floor."""
        return Documents(POLICIES[s.options.policy].by_time, s.purge.floor)

    def finish(self, turn: Turn[State]) -> None:
        """Tag outgoing changes with the current phase, once purging has begun."""
        if not turn.s.purge.phase:
            return
        for place, effect in enumerate(turn.out):
            if type(effect) is Send and type(effect.message) is Change:
                turn.out[place] = replace(effect, message=Mutations(effect.message.items, turn.s.purge.phase))

    def on_change(self, turn: Turn[Any], sender: str, message: Change) -> None:
        """Handle a change from a sender that is still in phase 0."""
        self.on_mutations(turn, sender, Mutations(message.items, 0))

    def on_mutations(self, turn: Turn[Any], sender: str, m: Mutations) -> None:
        """Merge another cluster's mutations, unless they could undo a purge."""
        purge = turn.s.purge
        # An older message may carry a document that a purged tombstone had deleted, which would resurrect it.
        if m.phase >= purge.phase - 1:
            # A sender that is one phase behind may still have the tombstones that we have dropped.
            known = dict(purge.tombstones if m.phase < purge.phase else ())
            self.take(turn, tuple([(key, document) for key, document in m.items if known.get(key) != document]))

    # ---------------------------------------------------------------------------------------------- purge

    def purge(self, turn: Turn[State], begins: bool = True) -> None:
        """As first member, start the next phase if all have reached this one, and notify those that have not."""
        s, old = turn.s, turn.s.purge
        if s.me != s.members[0]:
            return
        # All clusters must have the tombstones before any drops them, or one could still spread the old document.
        if not old.phase or s.reached >= {*s.members[1:]}:
            if old.phase % 2:
                self.enter(turn, replace(old, phase=old.phase + 1))
            elif begins and (found := sorted(item for item in s.items() if item[1][3] is None)[:MOST_PURGED]):
                revision, cas = map(max, zip(old.floor, *[tombstone[:2] for _, tombstone in found]))
                self.enter(turn, Purge(old.phase + 1, tuple(found), (revision, cas)))
        if not s.purge.phase:
            return
        for node in s.members[1:]:
            if node not in s.reached:
                turn.send(node, s.purge)

    def on_purge(self, turn: Turn[State], sender: str, m: Purge) -> None:
        """Enter a later phase, and acknowledge it to the first member once that is durable."""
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
        """Enter a phase and persist it."""
        self.restore(turn.s, purge)
        turn.persist(purge)
        turn.s.reached, turn.s.records = frozenset(), turn.s.records + 1

    def restore(self, s: Any, record: Any) -> None:
        """Apply a record.

        For a phase, store its tombstones; in an even phase, drop those that no write has replaced.
        """
        if type(record) is not Purge:
            Joined.restore(self, s, record)
            return
        s.purge = record
        self.join(s, record.tombstones)
        if record.phase % 2:
            return
        for key, tombstone in record.tombstones:
            if s.held(key) == tombstone:
                s.put(s.shard(key), s.shards[s.shard(key)].delete(key))

    def records(self, s: Any) -> tuple[Any, ...]:
        """Return the whole state as records: the phase and the documents."""
        return (s.purge, *Joined.records(self, s))

    def seed(self, setup: Setup, donors: Sequence[Records], random: int) -> Records:
        """Copy only the cluster in the latest phase. One that is behind may have documents that were purged."""

        def phase(records: Records) -> int:
            return max([record.phase for record in records if type(record) is Purge], default=0)

        return Joined.seed(self, setup, [max(donors, key=phase)], random)

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """Advance a running purge ten times per `purge_ticks`. Start one every `purge_ticks`, or after a full one."""
        Joined.ticked(self, turn, event)
        s, every = turn.s, turn.s.options.purge_ticks
        s.ticks = (s.ticks + 1) % every
        if s.ticks % max(1, every // 10) == 0:
            self.purge(turn, begins=not s.ticks or len(s.purge.tombstones) == MOST_PURGED)

    def observe(self, s: Any) -> dict[str, Any]:
        """The public fields of a node; `keys` counts tombstones, too."""
        return {**super().observe(s), "purges": s.purge.phase // 2}


CORE = Replication(POLICIES["revision"])
PROTOCOL = CORE.protocol("xdcr", (Mutations, Purge))
PROTOCOL = replace(PROTOCOL, records=(*PROTOCOL.records, Purge), replacing=FromPeers(CORE.seed, all_peers=True))
