"""A MongoDB replica set: secondaries pull the primary's oplog. Includes elections, the commit point and rollback.

See Zhou and Mu, Fault-Tolerant Replication with Pull-Based Consensus in MongoDB, NSDI 2021. Names follow
replica_set_messages.pspec. Every secondary uses the primary as its sync source.
"""

from dataclasses import dataclass, replace
from typing import Any

from impl.replica_set.documents.store import CONCERN, DOCUMENTS, LOCAL, for_oplog
from impl.shared import tentative
from impl.shared.copies import Part
from impl.shared.keys import KEYS
from impl.shared.machine import beside
from impl.shared.sessions import NONE, NOOP, Entry
from impl.shared.tentative import Logged, Tentative
from pyspec.runtime.core.effects import Failure, Request, Tick
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.replacing import AfterBarrier
from pyspec.runtime.core.turn import Turn, majority, reached, timer

SECONDARY, DRY_RUN, CANDIDATE, PRIMARY = "follower", "dry run", "candidate", "leader"
NOT_PRIMARY = Failure("READONLY not primary")
OpTime = tuple[int, int]
"""An entry's term and position."""
Oplog = tuple[OpTime, ...]
"""A summary of an oplog: (0, 0), then the last entry of each term. It determines the terms of all entries."""


@dataclass(frozen=True, slots=True)
class RequestVote:
    """A request for a vote, with the candidate's last entry. A dry run is a pre-vote and binds no voter."""

    term: int
    last: OpTime
    dry: bool


@dataclass(frozen=True, slots=True)
class Vote:
    """A granted vote. Refusals are not sent."""

    term: int
    dry: bool


@dataclass(frozen=True, slots=True)
class Pull:
    """Reports the sender's durable oplog and asks for what follows (replSetUpdatePosition and getMore in one)."""

    term: int
    oplog: Oplog


@dataclass(frozen=True, slots=True)
class Entries:
    """The primary's oplog summary and commit point, with entries from `first` on. A heartbeat has `first` = 0."""

    term: int
    oplog: Oplog
    commit: int
    first: int
    entries: tuple[Entry, ...]


@dataclass(frozen=True, slots=True)
class StepUp:
    """Election handoff: the primary steps down and asks a secondary to start an election at once."""

    term: int


@dataclass(frozen=True, slots=True)
class Terms:
    """Record: the current term, the term of the last vote, and the oplog summary."""

    term: int
    voted: int
    oplog: Oplog


@dataclass
class State(tentative.State):
    """The state of a node. `source` is the primary's oplog up to its commit point; `heard` has recent pullers."""

    term: int = 0
    voted: int = 0
    oplog: Oplog = ((0, 0),)
    source: Oplog = ((0, 0),)
    role: str = SECONDARY
    votes: frozenset[str] = frozenset()
    positions: Map[str, int] = NONE
    heard: frozenset[str] = timer(frozenset())


def common(one: Oplog, other: Oplog) -> int:
    """Return the length of the common prefix of two oplogs."""
    ends = dict(other)
    return next(min(end, ends[term]) for term, end in reversed(one) if term in ends)


def until(oplog: Oplog, end: int) -> Oplog:
    """Return the summary of an oplog's first `end` entries."""
    whole = tuple([last for last in oplog if last[1] < end])
    return (*whole, (oplog[len(whole)][0], end))


class ReplicaSet(Tentative):
    """The core of a replica set member."""

    name = "replica_set"
    state = State
    options = tentative.Options
    stored = (Logged, Terms)
    replacing = AfterBarrier()
    orders = {**Tentative.orders, "campaign": "stand", "resign": "resign", "heartbeat": "heartbeat"}

    def request(self, turn: Turn[State], event: Request) -> None:
        """Serve a command with a read or write concern on this node.

        Send other commands through the primary's oplog.
        """
        if event.commands[0][0] != CONCERN:
            Tentative.request(self, turn, event)
            return
        ((_, concern, command),) = event.commands
        event = replace(event, commands=(command,))
        if command[0] in self.machine.reads | self.machine.local:
            self.read(turn, event, turn.s.end if concern == LOCAL else turn.s.executed)
        elif turn.s.role == PRIMARY:
            turn.s.written = self.after(turn.s, turn.s.written, turn.s.end)
            logged = for_oplog(turn.s.written.value.second, command)
            if isinstance(logged, Failure):
                turn.reply(event.ticket, (logged,))
            else:
                self.execute(turn, replace(event, commands=(logged,)), waits=concern != LOCAL)
        else:
            turn.reply(event.ticket, (NOT_PRIMARY,))

    def version_of_request(self, event: Request) -> int:
        """Return the data version of a client's commands, without their concern."""
        return self.machine.needed([one[2] if one[0] == CONCERN else one for one in event.commands])

    # ------------------------------------------------------------------------------------------ elections

    def update_term(self, turn: Turn[State], term: int) -> bool:
        """Adopt a later term and step down. Return whether `term` is now our term."""
        if term > turn.s.term:
            self.step_down(turn)
            turn.s.term = term
            self.save(turn)
        return term == turn.s.term

    def step_down(self, turn: Turn[State]) -> None:
        """Become a secondary with no known primary."""
        s = turn.s
        s.role, s.votes = SECONDARY, frozenset()
        s.positions = s.pulling = NONE
        self.abandon(turn)
        self.follow(turn, None)

    def stand(self, turn: Turn[State], dry: bool = False) -> None:
        """Start an election. A dry run comes first, so that a node that was partitioned cannot depose the primary."""
        s = turn.s
        if s.role != PRIMARY:
            self.step_down(turn)
            self.update_term(turn, s.term if dry else s.term + 1)
            s.role = DRY_RUN if dry else CANDIDATE
            s.quiet = 0
            for node in s.members:
                turn.send(node, RequestVote(s.term, s.oplog[-1], dry))

    def on_request_vote(self, turn: Turn[State], sender: str, m: RequestVote) -> None:
        """Grant a vote or a dry-run vote, or stay silent."""
        s = turn.s
        # A majority-committed entry is on some voter of every majority. Comparing last entries keeps a candidate
        # without it from winning and rolling it back.
        if not self.update_term(turn, m.term) or m.last < s.oplog[-1]:
            return
        if m.dry:
            if s.orderer is None or s.quiet >= s.options.election_ticks:
                turn.send(sender, Vote(m.term, True))
        # One vote per term (lastVote), durable before the reply leaves. Otherwise a term could have two primaries.
        elif s.voted < m.term:
            s.voted, s.quiet = m.term, 0
            self.save(turn)
            turn.send(sender, Vote(m.term, False))

    def on_vote(self, turn: Turn[State], sender: str, m: Vote) -> None:
        """Count a vote. A majority in the dry run starts the real election; a majority there makes us primary."""
        s = turn.s
        if m.term != s.term or s.role != (DRY_RUN if m.dry else CANDIDATE):
            return
        s.votes |= {sender}
        if not majority(s.members, s.votes):
            return
        if m.dry:
            self.stand(turn)
        else:
            s.role, s.quiet = PRIMARY, 0
            turn.note("lead", term=s.term)
            # Only an entry of our own term can advance the commit point, so write one at once.
            self.order(turn, NOOP)
            self.heartbeat(turn)
            self.follow(turn, s.me)

    def resign(self, turn: Turn[State]) -> None:
        """Admin command: hand over to the secondary with the highest reported position."""
        s = turn.s
        if s.role == PRIMARY and s.others:
            turn.send(max(s.others, key=lambda node: s.positions.get(node, 0)), StepUp(s.term))
            self.step_down(turn)

    def on_step_up(self, turn: Turn[State], sender: str, m: StepUp) -> None:
        """Start an election at once, if the request is from the current term."""
        if m.term == turn.s.term:
            self.stand(turn)

    # -------------------------------------------------------------------------------------------- primary

    def order(self, turn: Turn[State], entry: Entry) -> None:
        """Append to the oplog. The entry counts here, and is sent to secondaries, only once it is durable."""
        s = turn.s
        self.append(turn, (entry,))
        s.oplog = (*[last for last in s.oplog if last[0] < s.term], (s.term, s.end))
        self.save(turn)
        turn.send(s.me, Pull(s.term, s.oplog))
        self.feed(turn)

    def on_pull(self, turn: Turn[State], sender: str, m: Pull) -> None:
        """Record a member's position, send it what it lacks, and advance the commit point."""
        s = turn.s
        # A position reported in a later term must not count: its sender may have voted for a rival who lacks the entry.
        if not self.update_term(turn, m.term) or s.role != PRIMARY:
            return
        term, end = m.oplog[-1]
        s.heard |= {sender}
        # As in Raft, an entry of an earlier term can be rolled back even when a majority has it.
        if term == s.term:
            s.positions = s.positions.set(sender, max(end, s.positions.get(sender, 0)))
        if sender != s.me:
            s.pulling = s.pulling.set(sender, common(s.oplog, m.oplog) + 1)
            self.feed(turn)
        if (point := reached(s.members, s.positions)) > s.executed:
            self.commit(turn, point)
            self.answer(turn, point)
            self.heartbeat(turn)

    def feed(self, turn: Turn[State]) -> None:
        """Answer the pending pulls for which there are new entries."""
        s = turn.s
        for node, first in sorted(s.pulling.items()):
            if first <= s.end and not self.in_flight(s, node, first):
                s.pulling = s.pulling.delete(node)
                turn.send(node, Entries(s.term, s.oplog, s.executed, *self.ship(s, node, first, s.end)))

    def heartbeat(self, turn: Turn[State]) -> None:
        """As primary, send every secondary a heartbeat with the commit point."""
        s = turn.s
        if s.role == PRIMARY:
            turn.broadcast(Entries(s.term, s.oplog, s.executed, 0, ()))

    # ------------------------------------------------------------------------------------------ secondary

    def on_entries(self, turn: Turn[State], sender: str, m: Entries) -> None:
        """As secondary, roll back to the common point, append, adopt the commit point, and pull again."""
        s = turn.s
        before = s.oplog
        if self.update_term(turn, m.term):
            s.role, s.source, s.quiet = SECONDARY, until(m.oplog, m.commit), 0
            self.follow(turn, sender)
            shared = common(s.oplog, m.oplog)
            # Roll back only if the oplogs diverge. A delayed batch with a shorter oplog is no reason to.
            if shared < min(s.end, m.oplog[-1][1]):
                self.truncate(turn, shared)
            if m.first > s.end + 1:
                self.fetch(turn, sender)
            elif fresh := m.entries[s.end + 1 - m.first :]:
                self.append(turn, fresh)
            if s.end <= m.oplog[-1][1] and until(m.oplog, s.end) != before:
                s.oplog = until(m.oplog, s.end)
                self.save(turn)
            # The commit point is adopted only after comparing oplogs. Otherwise it could cover entries of a stale
            # branch.
            self.commit(turn, min(m.commit, s.end))
        if s.oplog != before or not m.first:
            turn.send(sender, Pull(s.term, s.oplog))

    def on_part(self, turn: Turn[State], sender: str, message: Part) -> None:
        """Receive a snapshot chunk for an initial sync.

        It must come from the primary and cover entries of known terms.
        """
        if sender == turn.s.orderer and turn.s.end < message.index <= turn.s.source[-1][1]:
            Tentative.on_part(self, turn, sender, message)

    def caught_up(self, turn: Turn[State]) -> None:
        """Resume pulling after a snapshot."""
        turn.send(turn.s.orderer or turn.s.me, Pull(turn.s.term, turn.s.oplog))

    def covered(self, s: State) -> None:
        """Extend the oplog summary over the entries that a received snapshot covers."""
        Tentative.covered(self, s)
        if s.end > s.oplog[-1][1]:
            s.oplog = until(s.source, s.end)

    # ------------------------------------------------------------------------------------------- the node

    def tick(self, turn: Turn[State], event: Tick) -> None:
        """Advance the timers: without a primary, start a dry run; as primary without a majority, step down."""
        s, patience = turn.s, turn.s.options.election_ticks
        if s.role != PRIMARY:
            if s.quiet >= patience + event.random % (2 * patience):
                self.stand(turn, dry=True)
        elif majority(s.members, s.heard | {s.me}):
            s.heard, s.quiet = frozenset(), 0
        elif s.quiet >= 2 * patience:
            self.step_down(turn)
        self.heartbeat(turn)

    def save(self, turn: Turn[State]) -> None:
        """Persist the term, the last vote and the oplog summary."""
        turn.persist(Terms(turn.s.term, turn.s.voted, turn.s.oplog))

    def records(self, s: State) -> tuple[Any, ...]:
        """Return the records to keep beside a snapshot: the uncommitted tail and the terms."""
        return (*Tentative.records(self, s), Terms(s.term, s.voted, s.oplog))

    def restore(self, turn: Turn[State], records: tuple[Any, ...]) -> None:
        """Replay the records. Every node restarts as a secondary."""
        Tentative.restore(self, turn, records)
        for record in records:
            if type(record) is Terms:
                turn.s.term, turn.s.voted, turn.s.oplog = record.term, record.voted, record.oplog

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node; the primary knows the `positions` of all members."""
        positions = [s.positions.get(node, 0) for node in s.members] if s.role == PRIMARY else []
        return {"role": s.role, "term": s.term, "oplog": s.end, **super().observe(s), "positions": positions}


MACHINE = beside(KEYS, DOCUMENTS)
PROTOCOL = replace(
    ReplicaSet(MACHINE).protocol(),
    front=f"{__name__}.front.mongodb",
    connection="MongoDB drivers: mongodb://{hosts}/?replicaSet=rs0",
    alone=frozenset({CONCERN}),
)
