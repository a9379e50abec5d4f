"""Multi-Paxos: one instance of Paxos for each slot of a log; phase 1 is run once for all slots, by a leader.

Lamport, Paxos Made Simple (2001), section 3: gaps are filled with no-ops. Van Renesse and Altinbuken, Paxos Made
Moderately Complex (2015). Every node is an acceptor, a learner and, if it must be, the proposer. The names are those of
specs/multi_paxos.pspec; clients, sessions and snapshots are those of `impl.shared.ordered`.
"""

from dataclasses import dataclass
from typing import Any

from immutables import Map

from impl.shared import leading
from impl.shared.copies import Decided
from impl.shared.keys import KEYS
from impl.shared.leading import Leading
from impl.shared.sessions import NONE, NOOP, Entry
from pyspec.runtime.core.turn import Turn, majority, reached, timer

FOLLOWER, CANDIDATE, LEADER = "follower", "candidate", "leader"
Ballot = tuple[int, str]
"""A round, and the node that leads it."""


@dataclass(frozen=True, slots=True)
class Vote:
    """What an acceptor has accepted in a slot, or is to accept."""

    ballot: Ballot
    slot: int
    entry: Entry


@dataclass(frozen=True, slots=True)
class Promised:
    """Record: the promise to heed no lower ballot."""

    ballot: Ballot


@dataclass(frozen=True, slots=True)
class Voted:
    """Record: a vote; so many slots were executed before it."""

    vote: Vote
    executed: int


@dataclass(frozen=True, slots=True)
class Prepare:
    """Phase 1a. Who hears from a leader does not answer, unless it is `urgent`: an operator's order."""

    ballot: Ballot
    urgent: bool


@dataclass(frozen=True, slots=True)
class Promise:
    """Phase 1b: how many slots the acceptor has executed, and its votes in those after them."""

    ballot: Ballot
    executed: int
    votes: tuple[Vote, ...]


@dataclass(frozen=True, slots=True)
class Accept:
    """Phase 2a. The leader has executed so many slots."""

    vote: Vote
    executed: int


@dataclass(frozen=True, slots=True)
class Accepted:
    """Phase 2b."""

    ballot: Ballot
    slot: int


@dataclass(frozen=True, slots=True)
class Refused:
    """A higher ballot was promised."""

    ballot: Ballot


@dataclass(frozen=True, slots=True)
class Alive:
    """The leader is there, and has executed so many slots. `round` numbers its questions whether it still leads."""

    ballot: Ballot
    executed: int
    round: int


@dataclass(frozen=True, slots=True)
class Heard:
    """The answer to Alive: no higher ballot was promised before it came."""

    ballot: Ballot
    round: int


@dataclass(frozen=True, slots=True)
class Resign:
    """The leader asks a node to take over."""

    ballot: Ballot


@dataclass
class State(leading.State):
    """A node. `ballot` is that of its latest campaign.

    Of a leader: its `last` slot, the last that phase 1 had a vote for (`recovered`), and the last that it knew to be
    decided (`taken`); who has accepted what, what is decided and not yet executed, and which of its questions each
    node has heard.
    """

    promised: Ballot = (0, "")
    votes: Map[int, Vote] = NONE
    role: str = FOLLOWER
    ballot: Ballot = (0, "")
    promises: Map[str, Promise] = NONE
    last: int = 0
    recovered: int = 0
    taken: int = 0
    accepted: Map[int, frozenset[str]] = NONE
    decided: Map[int, Entry] = NONE
    round: int = 0
    heard: Map[str, int] = NONE
    beat: int = timer()
    known: tuple[int, int] = timer((0, 0))


class MultiPaxos(Leading):
    """The core."""

    name = "multi_paxos"
    state = State
    stored = (Vote, Promised, Voted)
    reads_ordered = False
    orders = {**Leading.orders, "heartbeat": "prove", "repeat": "repeat"}

    # --------------------------------------------------------------------------------------------- acceptor

    def on_prepare(self, turn: Turn[State], sender: str, m: Prepare) -> None:
        """Phase 1b, unless there is a leader that works."""
        s = turn.s
        if m.ballot <= s.promised:
            turn.send(sender, Refused(s.promised))
        elif m.urgent or not s.led:
            self.promise(turn, m.ballot)

    def promise(self, turn: Turn[State], ballot: Ballot) -> None:
        """Heed no lower ballot any more, and tell the votes that others may not know to be decided."""
        s = turn.s
        self.heed(turn, ballot)
        self.follow(turn, None)
        votes = tuple([vote for slot, vote in sorted(s.votes.items()) if slot > s.executed])
        turn.send(ballot[1], Promise(ballot, s.executed, votes))

    def heed(self, turn: Turn[State], ballot: Ballot) -> None:
        """A promise, durably. Who leads a lower ballot, or wants to, gives up."""
        s = turn.s
        s.quiet = 0
        if ballot > s.promised:
            s.promised = ballot
            turn.persist(Promised(ballot))
            if ballot != s.ballot:
                self.give_up(turn)

    def obey(self, turn: Turn[State], ballot: Ballot) -> bool:
        """The leader of a ballot speaks: follow it, unless a higher one was promised."""
        if ballot < turn.s.promised:
            turn.send(ballot[1], Refused(turn.s.promised))
            return False
        self.heed(turn, ballot)
        if ballot != turn.s.ballot:
            self.give_up(turn)
        self.follow(turn, ballot[1])
        return True

    def on_accept(self, turn: Turn[State], sender: str, m: Accept) -> None:
        """Phase 2b. Who is far behind lets others vote: so what it must tell a new leader stays small."""
        if self.obey(turn, m.vote.ballot):
            self.learn(turn, m.vote.ballot, m.executed)
            if m.vote.slot <= turn.s.executed + 2 * turn.s.options.window:
                self.accept(turn, m.vote)

    def accept(self, turn: Turn[State], vote: Vote) -> None:
        """Vote, durably, and tell the leader."""
        turn.s.votes = turn.s.votes.set(vote.slot, vote)
        turn.persist(Voted(vote, turn.s.executed))
        turn.send(vote.ballot[1], Accepted(vote.ballot, vote.slot))

    # --------------------------------------------------------------------------------------------- proposer

    def campaign(self, turn: Turn[State], urgent: bool = False) -> None:
        """Phase 1a, with a ballot above all that were heard of. A leader that was missed is forgotten."""
        s = turn.s
        self.give_up(turn)
        self.follow(turn, None)
        s.ballot = (max(s.promised[0], s.highest) + 1, s.me)
        s.role, s.promises, s.quiet = CANDIDATE, NONE, 0
        turn.note("campaign", ballot=s.ballot)
        turn.broadcast(Prepare(s.ballot, urgent))
        self.gather(turn)

    def on_promise(self, turn: Turn[State], sender: str, m: Promise) -> None:
        """An acceptor's promise."""
        if turn.s.role == CANDIDATE and m.ballot == turn.s.ballot:
            turn.s.promises = turn.s.promises.set(sender, m)
            self.gather(turn)

    def gather(self, turn: Turn[State]) -> None:
        """Our own promise comes last: a candidate that nobody answers can still follow the leader there is."""
        s = turn.s
        if majority(s.members, {*s.promises, s.me}):
            if s.me in s.promises:
                self.lead(turn)
            elif s.ballot > s.promised:
                self.promise(turn, s.ballot)

    def lead(self, turn: Turn[State]) -> None:
        """Phase 1 ends: every slot with a vote is proposed again, every gap below the last is filled with a no-op.

        What an acceptor has executed is decided: that is not proposed, but this node may have to fetch it.
        """
        s = turn.s
        s.taken, source = max((m.executed, node) for node, m in s.promises.items())
        votes = [vote for m in s.promises.values() for vote in m.votes if vote.slot > s.taken]
        winners = {vote.slot: vote.entry for vote in sorted(votes, key=lambda vote: vote.ballot)}
        s.role, s.last = LEADER, max(winners, default=s.taken)
        s.recovered, s.known = s.last, (0, 0)
        turn.note("lead", ballot=s.ballot)
        for slot in range(s.taken + 1, s.last + 1):
            self.propose(turn, slot, winners.get(slot, NOOP))
        if s.executed < s.taken:
            self.fetch(turn, source)
        self.tell(turn)
        self.follow(turn, s.me)

    def add(self, turn: Turn[State], entry: Entry) -> bool:
        """Phase 2a: the leader puts an entry into the first slot that it has not used."""
        s = turn.s
        under_way = range(s.executed + 1, s.last + 1)
        if room := s.has_room(len(under_way), [s.votes[slot].entry for slot in under_way if slot in s.votes]):
            s.last += 1
            self.propose(turn, s.last, entry)
        return room

    def propose(self, turn: Turn[State], slot: int, entry: Entry) -> None:
        """To all acceptors. It need not wait for our own disk: only what we accept ourselves does."""
        vote = Vote(turn.s.ballot, slot, entry)
        turn.broadcast(Accept(vote, turn.s.executed), held=False)
        self.accept(turn, vote)

    def on_accepted(self, turn: Turn[State], sender: str, m: Accepted) -> None:
        """What a majority has accepted in one ballot is decided."""
        s = turn.s
        if s.role == LEADER and m.ballot == s.ballot and m.slot > s.executed and m.slot not in s.decided:
            voters = s.accepted.get(m.slot, frozenset()) | {sender}
            s.accepted = s.accepted.set(m.slot, voters)
            if majority(s.members, voters):
                s.accepted = s.accepted.delete(m.slot)
                s.decided = s.decided.set(m.slot, s.votes[m.slot].entry)
                self.execute(turn)

    def on_refused(self, turn: Turn[State], sender: str, m: Refused) -> None:
        """Somebody has promised a higher ballot: the next campaign goes above it."""
        turn.s.highest = max(turn.s.highest, m.ballot[0])
        if m.ballot > turn.s.ballot:
            self.give_up(turn)

    def give_up(self, turn: Turn[State]) -> None:
        """Neither lead nor want to."""
        s = turn.s
        if s.role != FOLLOWER:
            turn.note("follow", ballot=s.promised)
            s.role, s.promises, s.accepted, s.decided, s.queue, s.heard = FOLLOWER, NONE, NONE, NONE, (), NONE
            self.follow(turn, None if s.orderer == s.me else s.orderer)

    # ---------------------------------------------------------------------------------------------- learner

    def learn(self, turn: Turn[State], ballot: Ballot, executed: int) -> None:
        """The leader of a ballot has executed so many slots. What we have voted for in its ballot was decided."""
        s = turn.s
        while s.executed < executed:
            vote = s.votes.get(s.executed + 1)
            if vote is None or vote.ballot != ballot:
                return
            self.deliver(turn, vote.entry)

    def execute(self, turn: Turn[State]) -> None:
        """The leader executes in the order of the slots, each when all before it are decided."""
        s = turn.s
        before = s.executed
        while s.executed + 1 in s.decided:
            entry = s.decided[s.executed + 1]
            s.decided = s.decided.delete(s.executed + 1)
            self.deliver(turn, entry)
        if s.role == LEADER and s.executed > before:
            self.order_waiting(turn)
            if s.last == s.executed:  # else the next proposal tells how far we are
                self.tell(turn)

    caught_up = execute

    def covered(self, s: State) -> None:
        """Votes that the snapshot covers are no longer needed."""
        s.votes = Map({slot: vote for slot, vote in s.votes.items() if slot > s.copy.snapshot.index})

    # -------------------------------------------------------------------------------------------- heartbeat

    def tell(self, turn: Turn[State]) -> None:
        """The leader is there; whoever hears it says so."""
        s = turn.s
        turn.broadcast(Alive(s.ballot, s.executed, s.round), held=False)
        turn.send(s.me, Heard(s.ballot, s.round), held=False)

    def prove(self, turn: Turn[State]) -> int:
        """Ask the others whether this node still leads."""
        if turn.s.role == LEADER:
            turn.s.round += 1
            self.tell(turn)
        return turn.s.round

    def on_alive(self, turn: Turn[State], sender: str, m: Alive) -> None:
        """There is a leader; it may know more than we do."""
        if self.obey(turn, m.ballot):
            self.learn(turn, m.ballot, m.executed)
            if m.executed > turn.s.executed:
                self.fetch(turn, sender)
            turn.send(sender, Heard(m.ballot, m.round), held=False)

    def on_heard(self, turn: Turn[State], sender: str, m: Heard) -> None:
        """Once a majority has heard a question, nobody else had led when it was asked: reads may go on."""
        s = turn.s
        if s.role == LEADER and m.ballot == s.ballot and m.round > s.heard.get(sender, 0):
            before = reached(s.members, s.heard)
            s.heard = s.heard.set(sender, m.round)
            if (sure := reached(s.members, s.heard)) > before:
                s.quiet = 0
                self.proved(turn, sure, max(s.executed, s.recovered))

    def heartbeat(self, turn: Turn[State]) -> None:
        """The leader says that it is there, and now and then proposes again what is stuck."""
        turn.s.beat += 1
        self.prove(turn)
        if turn.s.beat % turn.s.options.retry_ticks == 0:
            self.repeat(turn)

    def repeat(self, turn: Turn[State]) -> None:
        """Propose again what is not decided. What was decided before, and nobody has told us, comes out in phase 1."""
        s = turn.s
        if s.role != LEADER or s.executed == s.last:
            return
        known = (s.executed, s.copy.received.size)
        if s.executed < s.taken and known == s.known:
            self.campaign(turn, urgent=True)
            return
        s.known = known
        for slot in range(max(s.executed, s.taken) + 1, s.last + 1):
            if slot not in s.decided:
                turn.broadcast(Accept(s.votes[slot], s.executed), held=False)

    # ---------------------------------------------------------------------------------------------- the node

    def restore(self, turn: Turn[State], records: tuple[Any, ...]) -> None:
        """Promises and votes come back, and what was executed is executed again."""
        s, executed, fetched = turn.s, 0, dict[int, Entry]()
        for record in records:
            if type(record) is Promised:
                s.promised = max(s.promised, record.ballot)
            elif type(record) is Voted:
                s.promised = max(s.promised, record.vote.ballot)
                s.votes = s.votes.set(record.vote.slot, record.vote)
                executed = max(executed, record.executed)
            elif type(record) is Decided:
                fetched.update(enumerate(record.entries, record.first))
                executed = max(executed, record.first + len(record.entries) - 1)
        while s.executed < executed:
            slot = s.executed + 1
            self.deliver(turn, fetched[slot] if slot in fetched else s.votes[slot].entry)

    def records(self, s: State) -> tuple[Any, ...]:
        """The promise, and votes in slots that may not be decided."""
        votes = [Voted(vote, s.executed) for slot, vote in sorted(s.votes.items()) if slot > s.executed]
        return (Promised(s.promised), *votes)

    def resign(self, turn: Turn[State]) -> None:
        """An operator's order: hand over to the node that was heard last."""
        s = turn.s
        if s.role == LEADER and s.others:
            turn.send(max(s.others, key=lambda node: (s.heard.get(node, 0), node)), Resign(s.ballot))
            self.give_up(turn)

    def on_resign(self, turn: Turn[State], sender: str, m: Resign) -> None:
        """The leader wants us to take over."""
        if m.ballot == turn.s.promised:
            self.stand(turn)

    def observe(self, s: State) -> dict[str, Any]:
        """The public fields of a node."""
        return {"role": s.role, **super().observe(s), "promised": list(s.promised)}


PROTOCOL = MultiPaxos(KEYS).protocol()
