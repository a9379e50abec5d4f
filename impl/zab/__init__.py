"""Zab, ZooKeeper's atomic broadcast: the leader of an epoch synchronizes a quorum with its history, then broadcasts.

Junqueira, Reed and Serafini, Zab: High-performance broadcast for primary-backup systems (DSN 2011). The phases are the
paper's: discovery, synchronization (ZooKeeper's DIFF, TRUNC and SNAP) and broadcast. A history is written atomically
with its epoch, so of two histories with the same epoch one is a prefix of the other.

The specification is zab_core.pspec. Clients, sessions and snapshots are handled by `impl.shared.ordered`. The
replicated state is ZooKeeper's tree of znodes together with a Redis keyspace.
"""

from dataclasses import dataclass, replace
from typing import Any

from impl.shared import leading
from impl.shared.copies import Missing, Snapshot, first_of
from impl.shared.keys import KEYS
from impl.shared.leading import Leading
from impl.shared.machine import beside
from impl.shared.sessions import NONE, Entry, Kind, unowned
from impl.zab.tree import LOOK, ZNODES
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.replacing import AfterBarrier
from pyspec.runtime.core.turn import Turn, majority, reached, timer

NOBODY: frozenset[str] = frozenset()
NO_SNAPSHOT = Snapshot()


@dataclass(frozen=True, slots=True)
class Promised:
    """Record: the promise to follow no leader of an earlier epoch (acceptedEpoch). Each epoch is promised once."""

    epoch: int


@dataclass(frozen=True, slots=True)
class NewEpoch:
    """Phase 1: a request to lead `epoch`, from a node with `length` transactions in its history of epoch `current`.

    Without `sure` it is a pre-vote: it only asks who would follow, and no node promises anything.
    """

    epoch: int
    current: int
    length: int
    sure: bool


@dataclass(frozen=True, slots=True)
class AckEpoch:
    """The reply to NewEpoch: the sender promises this epoch, or without `sure` says that it would."""

    epoch: int
    sure: bool


@dataclass(frozen=True, slots=True)
class Refused:
    """Negative reply: the sender has already promised this epoch."""

    epoch: int


@dataclass(frozen=True, slots=True)
class Propose:
    """Message and record: the leader's history from position `first` on, and how much of it is committed.

    With one entry it is a proposal, and with none a heartbeat. `initial` is the length of the history when the epoch
    began. A follower must have all of that before it counts as synchronized.
    """

    epoch: int
    first: int
    entries: tuple[Entry, ...]
    initial: int
    committed: int


@dataclass(frozen=True, slots=True)
class Ack:
    """The first `upto` transactions of this epoch's history are durable at the sender."""

    epoch: int
    upto: int


@dataclass(frozen=True, slots=True)
class Resign:
    """The leader of an epoch asks a node to take over."""

    epoch: int


@dataclass(frozen=True, slots=True)
class Sync:
    """The part of a new leader's history that a follower has buffered, until it can be written atomically.

    `entries` follow what this node has executed, or the snapshot `base`.
    """

    epoch: int = 0
    base: Snapshot = NO_SNAPSHOT
    entries: tuple[Entry, ...] = ()


@dataclass
class State(leading.State):
    """The state of a node: its promised epoch, the epoch of its history, and the unexecuted `tail` of that history.

    Candidate only: `wanted` is the epoch and whether the pre-vote is over, and `followers` are the nodes that agreed.
    Leader only: `initial` is the length of its history when the epoch began, and `acked` how much each node has stored.
    `announced` is the last epoch in which it has ordered the machine's `elected` command.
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
    announced: int = timer()

    @property
    def length(self) -> int:
        """The number of transactions in the history."""
        return self.executed + len(self.tail)

    @property
    def chosen(self) -> int:
        """The length of the prefix that a quorum has stored, or -1 until a quorum has the initial history."""
        return reached(self.members, self.acked, -1)


class Zab(Leading):
    """The Zab core: discovery, synchronization and broadcast."""

    name = "zab"
    state = State
    stored = (Promised, Propose)
    replacing = AfterBarrier()
    orders = {**Leading.orders, "heartbeat": "heartbeat"}
    on_decided = None  # type: ignore[assignment]  # followers catch up only by Propose from their leader

    # ----------------------------------------------------------------------------------- phase 1: discovery

    def campaign(self, turn: Turn[State], urgent: bool = False) -> None:
        """Start a pre-vote for a new epoch. If `urgent`, ask for real promises."""
        s = turn.s
        self.give_up(turn)
        s.wanted = (max(s.promised, s.highest) + 1, urgent)
        if urgent:
            self.promise(turn, s.wanted[0])
        turn.broadcast(NewEpoch(s.wanted[0], s.epoch, s.length, urgent))
        turn.send(s.me, AckEpoch(*s.wanted))

    def on_new_epoch(self, turn: Turn[State], sender: str, m: NewEpoch) -> None:
        """Promise a new epoch to a candidate that is not behind us, or answer its pre-vote."""
        s = turn.s
        # An epoch is promised only once. Otherwise two quorums could elect two primaries for it.
        if m.epoch <= s.promised:
            turn.send(sender, Refused(s.promised))
        # The paper's leader adopts the best history in its quorum. Here only a candidate that already has it can win:
        # every committed transaction is on a quorum, so it is in the winner's history.
        elif (s.epoch, s.length) <= (m.current, m.length):
            if m.sure:
                self.give_up(turn)
                self.promise(turn, m.epoch)
            elif s.led:
                return  # a node that returns from a partition must not depose a live leader
            turn.send(sender, AckEpoch(m.epoch, m.sure))

    def promise(self, turn: Turn[State], epoch: int) -> None:
        """Persist the promise to follow no leader of an earlier epoch."""
        turn.s.promised, turn.s.quiet = epoch, 0
        turn.persist(Promised(epoch))

    def on_ack_epoch(self, turn: Turn[State], sender: str, m: AckEpoch) -> None:
        """Count a reply. A quorum of pre-votes starts the real election, and a quorum of promises makes us leader."""
        s = turn.s
        if s.wanted == (m.epoch, m.sure):
            s.followers |= {sender}
            if majority(s.members, s.followers):
                if m.sure:
                    self.lead(turn)
                else:
                    self.campaign(turn, urgent=True)

    def on_refused(self, turn: Turn[State], sender: str, m: Refused) -> None:
        """Remember the refusing epoch so that the next campaign exceeds it, and step down if it is above ours."""
        turn.s.highest = max(turn.s.highest, m.epoch)
        if m.epoch > turn.s.promised:
            self.give_up(turn)

    def give_up(self, turn: Turn[State]) -> None:
        """Stop leading, campaigning and following (ZooKeeper's LOOKING state)."""
        s = turn.s
        if s.leads:
            turn.note("look", epoch=s.epoch)
        s.wanted, s.followers = (0, False), NOBODY
        s.acked, s.queue, s.heard = NONE, (), NOBODY
        self.follow(turn, None)

    # ----------------------------------------------------------------------------- phase 2: synchronization

    def lead(self, turn: Turn[State]) -> None:
        """Make our history the initial history of the new epoch, and start synchronizing the followers."""
        s = turn.s
        s.wanted, s.followers = (0, False), NOBODY
        s.epoch, s.initial, s.quiet = s.promised, s.length, 0
        turn.note("lead", epoch=s.epoch)
        self.store(turn, s.length + 1, ())
        # Until this acknowledgement arrives, our messages are held for the disk: followers must not adopt an epoch that
        # its leader could forget in a crash.
        turn.send(s.me, Ack(s.epoch, s.length))
        self.follow(turn, s.me)
        self.heartbeat(turn)

    def store(self, turn: Turn[State], first: int, entries: tuple[Entry, ...]) -> None:
        """Replace the history from position `first` on with `entries`, and persist it with the current epoch."""
        s = turn.s
        kept = Map({place: entry for place, entry in s.tail.items() if place < first}) if first <= s.length else s.tail
        s.tail = kept.update(dict(enumerate(entries, first)))
        turn.persist(Propose(s.epoch, first, entries, s.initial, s.executed))

    def known(self, s: State) -> int:
        """Return how much of the leader's history this node has, written or buffered."""
        if self.synchronized(s, s.sync.epoch):
            return s.length
        return max(s.executed, s.sync.base.index) + len(s.sync.entries)

    def synchronized(self, s: State, epoch: int) -> bool:
        """Whether our history is a prefix of the history of `epoch`'s leader, and no snapshot is to replace it."""
        return epoch <= s.epoch and s.sync.base.index <= s.length

    def on_missing(self, turn: Turn[State], sender: str, message: Missing) -> None:
        """As leader, send a follower the entries that it lacks, or a snapshot chunk if they are compacted."""
        s, first = turn.s, message.applied + 1
        if s.leads:
            self.mark_alive(turn, sender)
            if first in s.tail or first in s.copy.log or first == s.length + 1:
                found = (s.tail.get(place) or s.copy.log.get(place) for place in range(first, s.length + 1))
                entries = tuple(first_of(found, s.options.chunk_bytes))
                turn.send(sender, Propose(s.epoch, first, entries, s.initial, s.executed), held=s.me not in s.acked)
            else:
                super().on_missing(turn, sender, message)

    def _install(self, turn: Turn[State], snapshot: Snapshot) -> None:
        """Buffer a received snapshot until the entries after it have arrived."""
        s = turn.s
        s.copy = replace(s.copy, received=Snapshot())
        # Installing it alone could drop transactions that we have acknowledged. `on_propose` discards the snapshot if
        # it is ahead of what the current leader has committed.
        s.sync = Sync(s.sync.epoch, snapshot)

    def synchronize(self, turn: Turn[State], m: Propose) -> None:
        """Replace our unexecuted history with the leader's, and adopt its epoch in the same write."""
        s, sync = turn.s, turn.s.sync
        # With the epoch on disk before the history (ZOOKEEPER-4643), a crash would leave an old history that looks like
        # the newest. It could win an election and lose committed transactions.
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
        """As leader, propose the next transaction. Return False if it has to wait."""
        s, place = turn.s, turn.s.length + 1
        # Primary integrity: new transactions must follow everything that earlier epochs may have committed, so
        # broadcast starts only when a quorum has the initial history.
        established = s.chosen >= 0
        if not (established and s.has_room(len(s.tail), s.tail.values())):
            return False
        turn.broadcast(Propose(s.epoch, place, (entry,), s.initial, s.executed), held=s.me not in s.acked)
        self.store(turn, place, (entry,))
        turn.send(s.me, Ack(s.epoch, place))
        return True

    def on_propose(self, turn: Turn[State], sender: str, m: Propose) -> None:
        """Take the leader's entries, synchronizing first if needed, then execute and acknowledge."""
        s = turn.s
        # The newer leader was elected on our history as it was. An old leader must not commit more with our help.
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
        # Entries are taken only in order and without gaps. ZooKeeper gets this from TCP.
        fresh = m.entries[end + 1 - m.first :] if m.first <= end + 1 else ()
        if not self.synchronized(s, m.epoch):
            s.sync = replace(s.sync, entries=(*s.sync.entries, *fresh))
            if self.known(s) >= m.initial:
                self.synchronize(turn, m)
        elif fresh:
            self.store(turn, end + 1, fresh)
        s.copy = replace(s.copy, asked=s.copy.asked and not fresh)
        has_gap = m.first + len(m.entries) > self.known(s) + 1
        catching_up = bool(fresh) and len(m.entries) > 1
        if has_gap or catching_up:
            self.fetch(turn, sender)
        # Before synchronization our history may differ from the leader's, so we neither execute nor acknowledge it.
        if m.epoch == s.epoch:
            self.execute(turn, min(m.committed, s.length))
            turn.send(sender, Ack(s.epoch, s.length))

    def on_ack(self, turn: Turn[State], sender: str, m: Ack) -> None:
        """Count an acknowledgement, and commit the prefix that a quorum has stored."""
        s = turn.s
        # An acknowledgement from another epoch is about another leader's history.
        if s.leads and m.epoch == s.epoch:
            self.mark_alive(turn, sender)
            before = s.chosen
            s.acked = s.acked.set(sender, max(m.upto, s.acked.get(sender, -1)))
            if s.chosen > before:
                self.execute(turn, s.chosen)
                self.order_waiting(turn)
                if not s.tail:  # otherwise the next proposal carries the commit point
                    self.heartbeat(turn)

    def execute(self, turn: Turn[State], upto: int) -> None:
        """Deliver the committed transactions up to position `upto`."""
        s = turn.s
        while s.executed < upto:
            entry = s.tail[s.executed + 1]
            s.tail = s.tail.delete(s.executed + 1)
            self.deliver(turn, entry)

    def heartbeat(self, turn: Turn[State]) -> None:
        """As leader, broadcast an empty proposal with the commit point."""
        s = turn.s
        if s.leads:
            turn.broadcast(Propose(s.epoch, s.length + 1, (), s.initial, s.executed), held=s.me not in s.acked)

    # ---------------------------------------------------------------------------------------------- the node

    def mark_alive(self, turn: Turn[State], node: str) -> None:
        """Note that a follower is alive, and reset the leader's timeout once a quorum has been heard."""
        s = turn.s
        s.heard |= {node, s.me}
        if majority(s.members, s.heard):
            s.heard, s.quiet = NOBODY, 0

    def set_clock(self, turn: Turn[State], ahead: int) -> None:
        """As leader, order what is due, but first renew all sessions: without a leader, no client could renew one."""
        s = turn.s
        if s.announced == s.epoch:
            super().set_clock(turn, ahead)
        elif s.chosen >= s.initial:
            s.announced = s.epoch
            if command := self.machine.elected(s.replica.value):
                self.enter(turn, Kind.BATCH, unowned(command))

    def resign(self, turn: Turn[State]) -> None:
        """Admin command: transfer leadership to the node that has acknowledged the most."""
        s = turn.s
        if s.leads and s.others:
            turn.send(max(s.others, key=lambda node: (s.acked.get(node, -1), node)), Resign(s.epoch))
            self.give_up(turn)

    def on_resign(self, turn: Turn[State], sender: str, m: Resign) -> None:
        """Campaign at once, if the request comes from the leader of our current epoch."""
        if m.epoch == turn.s.epoch == turn.s.promised:
            self.stand(turn)

    def restore(self, turn: Turn[State], records: tuple[Any, ...]) -> None:
        """Replay the promise and the history from disk, and execute again what was executed before."""
        s, committed, history = turn.s, 0, dict[int, Entry]()
        for record in records:
            if type(record) is Promised:
                s.promised = record.epoch
            elif type(record) is Propose:
                s.epoch, s.promised = record.epoch, max(s.promised, record.epoch)
                while history and next(reversed(history)) >= record.first:
                    history.popitem()
                history.update(enumerate(record.entries, record.first))
                committed = max(committed, record.committed)
        s.tail = Map({place: entry for place, entry in history.items() if place > s.executed})
        self.execute(turn, committed)

    def records(self, s: State) -> tuple[Any, ...]:
        """Return the records to keep beside a snapshot: the promise and the unexecuted history."""
        entries = tuple([entry for _, entry in sorted(s.tail.items())])
        return (Promised(s.promised), Propose(s.epoch, s.executed + 1, entries, s.initial, s.executed))

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node."""
        if s.orderer is None:
            role = "looking"
        else:
            role = "leader" if s.leads else "follower"
        return {"role": role, **super().observe(s), "epoch": s.epoch, "promised": s.promised}


# In one request with a Redis read, a read of the tree would go through the log.
PROTOCOL = replace(
    Zab(beside(KEYS, ZNODES)).protocol(),
    front=f"{__name__}.front.zookeeper",
    connection="ZooKeeper clients: {hosts}",
    alone=frozenset({LOOK}),
)
