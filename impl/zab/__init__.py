"""Zab, the atomic broadcast of ZooKeeper: the leader of an epoch brings a quorum to its history, then broadcasts.

Junqueira, Reed and Serafini, Zab: High-performance broadcast for primary-backup systems (DSN 2011). The phases are
those of the paper: discovery, synchronization (ZooKeeper's DIFF, TRUNC and SNAP), broadcast. A history is written
together with its epoch, so of two histories of one epoch one is the beginning of the other. Clients, sessions and
snapshots are those of `impl.shared.ordered`; the specification is specs/zab_core.pspec. Above the order stand
ZooKeeper's tree of nodes and the keys of Redis's clients.
"""

from dataclasses import dataclass, replace
from typing import Any

from immutables import Map

from impl.shared import leading
from impl.shared.copies import Missing, Snapshot, first_of
from impl.shared.keys import KEYS
from impl.shared.leading import Leading
from impl.shared.machine import beside
from impl.shared.sessions import NONE, Entry
from impl.zab.tree import ZNODES
from pyspec.runtime.core.turn import Turn, majority, reached, timer

NOBODY: frozenset[str] = frozenset()
NO_SNAPSHOT = Snapshot()


@dataclass(frozen=True, slots=True)
class Promised:
    """Record: the promise to follow no leader of an earlier epoch (acceptedEpoch), and to give it once."""

    epoch: int


@dataclass(frozen=True, slots=True)
class NewEpoch:
    """Phase 1: a node whose history has so many transactions, in the epoch `current`, wants to lead a new epoch.

    Until it is `sure` of a quorum it only asks who would follow it, and nobody promises anything.
    """

    epoch: int
    current: int
    length: int
    sure: bool


@dataclass(frozen=True, slots=True)
class AckEpoch:
    """The answer: the sender follows, or would follow, into this epoch."""

    epoch: int
    sure: bool


@dataclass(frozen=True, slots=True)
class Refused:
    """A later epoch was promised."""

    epoch: int


@dataclass(frozen=True, slots=True)
class Propose:
    """Message and record: the history of the leader of an epoch from a place on; so much of it is committed.

    With one transaction it is a proposal, without any the sign that the leader is there. To a node that is not
    synchronized it says how long the history was when the epoch began: all of that belongs on its disk first.
    """

    epoch: int
    first: int
    entries: tuple[Entry, ...]
    initial: int
    committed: int


@dataclass(frozen=True, slots=True)
class Ack:
    """So much of the history of an epoch's leader is on the sender's disk."""

    epoch: int
    upto: int


@dataclass(frozen=True, slots=True)
class Resign:
    """The leader of an epoch asks a node to take over."""

    epoch: int


@dataclass(frozen=True, slots=True)
class Sync:
    """What a follower has got of the history of an epoch's leader, until there is enough of it to be written.

    It follows what this node has executed, or a snapshot.
    """

    epoch: int = 0
    base: Snapshot = NO_SNAPSHOT
    entries: tuple[Entry, ...] = ()


@dataclass
class State(leading.State):
    """A node: the epoch it has promised, that of its history, and the transactions that it has not executed yet.

    Of one who wants to lead: the epoch, whether it is sure, and who follows. Of a leader: how long its history was in
    the beginning, and how much of it each node has on its disk.
    """

    promised: int = 0
    epoch: int = 0
    tail: Map[int, Entry] = NONE
    sync: Sync = Sync()
    wanted: tuple[int, bool] = (0, False)
    followers: frozenset[str] = NOBODY
    initial: int = 0
    acked: Map[str, int] = NONE
    heard: frozenset[str] = timer(NOBODY)

    @property
    def length(self) -> int:
        """How many transactions the history has."""
        return self.executed + len(self.tail)

    @property
    def chosen(self) -> int:
        """How much of the history a quorum has on disk; -1 if none has yet all that the epoch began with."""
        return reached(self.members, self.acked, -1)


class Zab(Leading):
    """The core."""

    name = "zab"
    state = State
    stored = (Promised, Propose)
    orders = {**Leading.orders, "heartbeat": "heartbeat"}
    on_decided = None  # type: ignore[assignment]  # what a node lacks it takes from its leader, as a Propose

    # ----------------------------------------------------------------------------------- phase 1: discovery

    def campaign(self, turn: Turn[State], urgent: bool = False) -> None:
        """Ask the others whether they would follow into a new epoch; if it is urgent, to do so."""
        s = turn.s
        self.give_up(turn)
        s.wanted = (max(s.promised, s.highest) + 1, urgent)
        if urgent:
            self.promise(turn, s.wanted[0])
        turn.broadcast(NewEpoch(s.wanted[0], s.epoch, s.length, urgent))
        turn.send(s.me, AckEpoch(*s.wanted))

    def on_new_epoch(self, turn: Turn[State], sender: str, m: NewEpoch) -> None:
        """Follow whoever has a history that is not behind ours, unless there is a leader that works."""
        s = turn.s
        if m.epoch <= s.promised:
            turn.send(sender, Refused(s.promised))
        elif (s.epoch, s.length) <= (m.current, m.length):
            if m.sure:
                self.give_up(turn)
                self.promise(turn, m.epoch)
            elif s.led:
                return
            turn.send(sender, AckEpoch(m.epoch, m.sure))

    def promise(self, turn: Turn[State], epoch: int) -> None:
        """Follow no leader of an earlier epoch any more."""
        turn.s.promised, turn.s.quiet = epoch, 0
        turn.persist(Promised(epoch))

    def on_ack_epoch(self, turn: Turn[State], sender: str, m: AckEpoch) -> None:
        """With a quorum that would follow, ask in earnest; with one that does, lead."""
        s = turn.s
        if s.wanted == (m.epoch, m.sure):
            s.followers |= {sender}
            if majority(s.members, s.followers):
                if m.sure:
                    self.lead(turn)
                else:
                    self.campaign(turn, urgent=True)

    def on_refused(self, turn: Turn[State], sender: str, m: Refused) -> None:
        """Somebody has promised a later epoch, and follows nobody into ours."""
        turn.s.highest = max(turn.s.highest, m.epoch)
        if m.epoch > turn.s.promised:
            self.give_up(turn)

    def give_up(self, turn: Turn[State]) -> None:
        """Neither lead nor follow."""
        s = turn.s
        if s.leads:
            turn.note("look", epoch=s.epoch)
        s.wanted, s.followers, s.acked, s.queue, s.heard = (0, False), NOBODY, NONE, (), NOBODY
        self.follow(turn, None)

    # ----------------------------------------------------------------------------- phase 2: synchronization

    def lead(self, turn: Turn[State]) -> None:
        """The history of this node is that of the new epoch. Nothing is added before a quorum has it.

        Others hear of it once it is on this disk: then this node has acknowledged it.
        """
        s = turn.s
        s.wanted, s.followers = (0, False), NOBODY
        s.epoch, s.initial, s.quiet = s.promised, s.length, 0
        turn.note("lead", epoch=s.epoch)
        self.store(turn, s.length + 1, ())
        turn.send(s.me, Ack(s.epoch, s.length))
        self.follow(turn, s.me)
        self.heartbeat(turn)

    def store(self, turn: Turn[State], first: int, entries: tuple[Entry, ...]) -> None:
        """From this place on the history is what the leader of the epoch says."""
        s = turn.s
        kept = Map({place: entry for place, entry in s.tail.items() if place < first}) if first <= s.length else s.tail
        s.tail = kept.update(dict(enumerate(entries, first)))
        turn.persist(Propose(s.epoch, first, entries, s.initial, s.executed))

    def known(self, s: State) -> int:
        """How much of its leader's history a node has."""
        if self.synchronized(s, s.sync.epoch):
            return s.length
        return max(s.executed, s.sync.base.index) + len(s.sync.entries)

    def synchronized(self, s: State, epoch: int) -> bool:
        """Whether the history is the beginning of that of an epoch's leader, and no snapshot is to replace it."""
        return epoch <= s.epoch and s.sync.base.index <= s.length

    def on_missing(self, turn: Turn[State], sender: str, message: Missing) -> None:
        """What a follower lacks of the history, or, where that is gone, a piece of the snapshot."""
        s, first = turn.s, message.applied + 1
        if s.leads:
            self.hear(turn, sender)
            if first in s.tail or first in s.copy.log or first == s.length + 1:
                found = (s.tail.get(place) or s.copy.log.get(place) for place in range(first, s.length + 1))
                entries = tuple(first_of(found, s.options.chunk_bytes))
                turn.send(sender, Propose(s.epoch, first, entries, s.initial, s.executed), held=s.me not in s.acked)
            else:
                super().on_missing(turn, sender, message)

    def _install(self, turn: Turn[State], snapshot: Snapshot) -> None:
        """A snapshot is here. It is installed with what follows it, or else this node would fall behind itself."""
        s = turn.s
        s.copy = replace(s.copy, received=Snapshot())
        s.sync = Sync(s.sync.epoch, snapshot)  # a leader that has executed less did not send it: see on_propose

    def synchronize(self, turn: Turn[State], m: Propose) -> None:
        """Put the leader's history in place of what this node has not executed, all at once, with its epoch."""
        s, sync = turn.s, turn.s.sync
        s.promised = s.epoch = m.epoch
        s.sync = Sync(m.epoch)
        if sync.base.index > s.executed:
            s.tail = Map(enumerate(sync.entries, sync.base.index + 1))
            super()._install(turn, sync.base)
        else:
            self.store(turn, s.executed + 1, sync.entries)
        turn.note("synchronized", epoch=s.epoch, length=s.length)

    # ----------------------------------------------------------------------------------- phase 3: broadcast

    def add(self, turn: Turn[State], entry: Entry) -> bool:
        """The leader adds a transaction to its history, once a quorum has what the epoch began with."""
        s, place = turn.s, turn.s.length + 1
        if room := s.chosen >= 0 and s.has_room(len(s.tail), s.tail.values()):
            turn.broadcast(Propose(s.epoch, place, (entry,), s.initial, s.executed), held=s.me not in s.acked)
            self.store(turn, place, (entry,))
            turn.send(s.me, Ack(s.epoch, place))
        return room

    def on_propose(self, turn: Turn[State], sender: str, m: Propose) -> None:
        """The leader of an epoch speaks: take what follows our history, and say how much of its own is on our disk."""
        s = turn.s
        if m.epoch < s.promised:
            turn.send(sender, Refused(s.promised))
            return
        if s.orderer != sender:
            self.give_up(turn)
            self.follow(turn, sender)
        s.quiet = 0
        if s.sync.epoch != m.epoch or s.sync.base.index > m.committed:
            s.sync = Sync(m.epoch, s.sync.base if s.sync.base.index <= m.committed else Snapshot())
        end = self.known(s)
        fresh = m.entries[end + 1 - m.first :] if m.first <= end + 1 else ()
        if not self.synchronized(s, m.epoch):
            s.sync = replace(s.sync, entries=(*s.sync.entries, *fresh))
            if self.known(s) >= m.initial:
                self.synchronize(turn, m)
        elif fresh:
            self.store(turn, end + 1, fresh)
        s.copy = replace(s.copy, asked=s.copy.asked and not fresh)
        if m.first + len(m.entries) > self.known(s) + 1 or (fresh and len(m.entries) > 1):
            self.fetch(turn, sender)
        if m.epoch == s.epoch:
            self.execute(turn, min(m.committed, s.length))
            turn.send(sender, Ack(s.epoch, s.length))

    def on_ack(self, turn: Turn[State], sender: str, m: Ack) -> None:
        """What a quorum has on disk is committed."""
        s = turn.s
        if s.leads and m.epoch == s.epoch:
            self.hear(turn, sender)
            before = s.chosen
            s.acked = s.acked.set(sender, max(m.upto, s.acked.get(sender, -1)))
            if s.chosen > before:
                self.execute(turn, s.chosen)
                self.order_waiting(turn)
                if not s.tail:  # else the next proposal tells how far we are
                    self.heartbeat(turn)

    def execute(self, turn: Turn[State], upto: int) -> None:
        """Deliver what is committed."""
        s = turn.s
        while s.executed < upto:
            entry = s.tail[s.executed + 1]
            s.tail = s.tail.delete(s.executed + 1)
            self.deliver(turn, entry)

    def heartbeat(self, turn: Turn[State]) -> None:
        """The leader is there, and so much is committed."""
        s = turn.s
        if s.leads:
            turn.broadcast(Propose(s.epoch, s.length + 1, (), s.initial, s.executed), held=s.me not in s.acked)

    # ---------------------------------------------------------------------------------------------- the node

    def hear(self, turn: Turn[State], node: str) -> None:
        """A leader that hears from a quorum goes on."""
        s = turn.s
        s.heard |= {node, s.me}
        if majority(s.members, s.heard):
            s.heard, s.quiet = NOBODY, 0

    def resign(self, turn: Turn[State]) -> None:
        """An operator's order: hand over to the node that has most of the history."""
        s = turn.s
        if s.leads and s.others:
            turn.send(max(s.others, key=lambda node: (s.acked.get(node, -1), node)), Resign(s.epoch))
            self.give_up(turn)

    def on_resign(self, turn: Turn[State], sender: str, m: Resign) -> None:
        """The leader wants us to take over."""
        if m.epoch == turn.s.epoch == turn.s.promised:
            self.stand(turn)

    def restore(self, turn: Turn[State], records: tuple[Any, ...]) -> None:
        """The promise and the history come back, and what was executed is executed again."""
        s, committed, history = turn.s, 0, dict[int, Entry]()
        for record in records:
            if type(record) is Promised:
                s.promised = record.epoch
            elif type(record) is Propose:
                s.epoch, s.promised = record.epoch, max(s.promised, record.epoch)
                history = {place: entry for place, entry in history.items() if place < record.first}
                history.update(enumerate(record.entries, record.first))
                committed = max(committed, record.committed)
        s.tail = Map({place: entry for place, entry in history.items() if place > s.executed})
        self.execute(turn, committed)

    def records(self, s: State) -> tuple[Any, ...]:
        """The promise, and what is not executed."""
        entries = tuple([entry for _, entry in sorted(s.tail.items())])
        return (Promised(s.promised), Propose(s.epoch, s.executed + 1, entries, s.initial, s.executed))

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node."""
        role = "leader" if s.leads else "looking" if s.orderer is None else "follower"
        return {"role": role, **super().observe(s), "epoch": s.epoch, "promised": s.promised}


PROTOCOL = replace(Zab(beside(KEYS, ZNODES)).protocol(), front=f"{__name__}.front.zookeeper")
