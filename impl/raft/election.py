"""Leader election: terms, pre-vote, votes, the quorum check and leadership transfer."""

from dataclasses import replace

from impl.raft import config, spreading
from impl.raft.messages import Kind, RequestVote, TimeoutNow, VoteReply
from impl.raft.state import CANDIDATE, FOLLOWER, LEADER, PRECANDIDATE, Impossible, Progress, State, Turn, majority
from pyspec.runtime.core.maps import Map


def become_follower(turn: Turn, term: int, leader: str | None) -> None:
    """Become a follower of `leader`, which may be unknown, in `term`."""
    s = turn.s
    # The vote is cleared only in a new term. Clearing it within a term would allow a second vote, and two leaders.
    if term > s.term:
        s.term, s.vote = term, None
        turn.persist_vote()
    if s.role != FOLLOWER:
        turn.note("follow", term=s.term)
    s.role = FOLLOWER
    s.elapsed, s.jitter, s.beat = 0, None, 0
    s.granted = s.refused = frozenset()
    s.progress, s.reads, s.orders = Map(), (), ()
    follow(turn, leader)


def follow(turn: Turn, leader: str | None) -> None:
    """Record the leader. Pending client requests are sent again to a new one at the end of the step."""
    if turn.s.leader != leader:
        turn.s.leader = leader
        turn.resend = turn.resend or leader is not None


def heed(turn: Turn, sender: str, term: int) -> None:
    """Follow the sender, which leads a term no older than ours, and reset the election timer."""
    s = turn.s
    if s.role == LEADER and term == s.term:
        raise Impossible(f"two leaders in term {term}: {s.me} and {sender}")
    if term > s.term or s.role != FOLLOWER:
        become_follower(turn, term, sender)
    s.elapsed = 0
    follow(turn, sender)


def may_campaign(s: State) -> bool:
    """Whether this node may start an election. A voter may, until it knows that its removal is committed."""
    # Section 4.2.2: the others may need a removed leader's vote, which it refuses because its log is longer. It must
    # then be elected itself to finish the change. Its own vote does not count.
    leaving = config.changing(s) and s.me in config.at(s, s.configs[-1][0] - 1).voters
    return s.me in s.members.voters or leaving


def precampaign(turn: Turn) -> None:
    """Start a pre-vote: ask whether we could win, without incrementing the term."""
    s = turn.s
    if not may_campaign(s):
        return
    # Section 9.6: without this, a partitioned node would keep raising its term and depose the leader on its return.
    s.role, s.elapsed, s.jitter = PRECANDIDATE, 0, None
    s.granted, s.refused = frozenset((s.me,)), frozenset()
    follow(turn, None)
    turn.note("precampaign", term=s.term)
    if majority(s.members, s.granted):
        campaign(turn)
        return
    ask_for_votes(turn, RequestVote(s.term + 1, s.log.last, s.log.last_term, True))


def campaign(turn: Turn, transfer: bool = False) -> None:
    """Start an election in a new term (section 3.4)."""
    s = turn.s
    if not may_campaign(s):
        return
    s.role, s.elapsed, s.jitter = CANDIDATE, 0, None
    s.term, s.vote = s.term + 1, s.me
    s.granted = s.refused = frozenset()
    follow(turn, None)
    turn.persist_vote()
    turn.note("campaign", term=s.term)
    # Our own vote is a held message, so it counts only once it is durable.
    turn.send(s.me, VoteReply(s.term, True, False))
    ask_for_votes(turn, RequestVote(s.term, s.log.last, s.log.last_term, False, transfer))


def ask_for_votes(turn: Turn, request: RequestVote) -> None:
    """Send a request to every other voter."""
    for voter in turn.s.members.voters:
        if voter != turn.s.me:
            turn.send(voter, request)


def up_to_date(s: State, last_index: int, last_term: int) -> bool:
    """Whether a candidate's log is at least as up to date as ours: the later last term wins, then the longer log."""
    return (last_term, last_index) >= (s.log.last_term, s.log.last)


def in_lease(s: State) -> bool:
    """Whether we are the leader, or have heard from one within the minimum election timeout."""
    return s.role == LEADER or (s.leader is not None and s.elapsed < s.options.election_ticks)


def on_request_vote(turn: Turn, sender: str, message: RequestVote) -> None:
    """Grant or refuse a vote or a pre-vote."""
    s = turn.s
    # Section 4.2.3: while the leader is alive, ignore candidates and their terms, or a removed server could depose it
    # again and again. A leadership transfer has the leader's consent.
    if in_lease(s) and not message.transfer:
        return
    # A pre-vote changes neither our term nor our vote.
    if message.pre:
        granted = message.term > s.term and up_to_date(s, message.last_index, message.last_term)
        turn.send(sender, VoteReply(message.term if granted else s.term, granted, True))
        return
    if message.term > s.term:
        become_follower(turn, message.term, None)
    # Section 3.4: one vote per term, so at most one leader per term. Repeating a vote is safe; the reply may be lost.
    free = s.vote == sender or (s.vote is None and s.leader is None)
    # Section 3.6.1: a committed entry is on a majority, so this check keeps a candidate that lacks it from winning.
    granted = message.term == s.term and free and up_to_date(s, message.last_index, message.last_term)
    if granted:
        grant(turn, sender)
    turn.send(sender, VoteReply(s.term, granted, False))


def grant(turn: Turn, candidate: str) -> None:
    """Persist a vote and reset the election timer."""
    s = turn.s
    s.elapsed = 0
    if s.vote != candidate:
        s.vote = candidate
        # Section 3.8: the reply is held until this write is durable, or a restart would allow a second vote.
        turn.persist_vote()
        turn.note("vote", candidate=candidate, term=s.term)


def on_vote_reply(turn: Turn, sender: str, message: VoteReply) -> None:
    """Count a vote or a pre-vote."""
    s = turn.s
    # Only a refusal reveals a higher term. A granted pre-vote echoes the future term that we asked about.
    if not message.granted and message.term > s.term:
        become_follower(turn, message.term, None)
        return
    asked = s.term + 1 if s.role == PRECANDIDATE else s.term
    expected = PRECANDIDATE if message.pre else CANDIDATE
    # A vote from an earlier election must not count, and a pre-vote is not a vote.
    stale = message.term < s.term or (message.granted and message.term != asked)
    if s.role != expected or stale:
        return
    if message.granted:
        s.granted |= {sender}
    else:
        s.refused |= {sender}
    count_votes(turn)


def count_votes(turn: Turn) -> None:
    """Advance if a majority has granted, or return to follower if a majority has refused."""
    s = turn.s
    if majority(s.members, s.granted):
        if s.role == PRECANDIDATE:
            campaign(turn)
        else:
            become_leader(turn)
    elif majority(s.members, s.refused):
        become_follower(turn, s.term, None)


def become_leader(turn: Turn) -> None:
    """Become leader: reset the progress of all nodes and append a no-op."""
    s = turn.s
    s.role, s.elapsed, s.beat = LEADER, 0, 0
    s.granted = s.refused = frozenset()
    s.progress = Map({node: Progress(next=s.log.last + 1) for node in s.members.everyone})
    s.reads, s.orders, s.early = (), (), ()
    turn.note("lead", term=s.term)
    # Sections 3.6.2 and 6.4: earlier entries commit only with an entry of this term, and reads wait for that.
    spreading.propose(turn, Kind.NOOP, b"")
    follow(turn, s.me)


def on_timeout_now(turn: Turn, sender: str, message: TimeoutNow) -> None:
    """Start an election at once, without pre-vote, at the leader's request (section 3.10)."""
    if message.term == turn.s.term and turn.s.role == FOLLOWER:
        campaign(turn, transfer=True)


def resign(turn: Turn) -> None:
    """Transfer leadership to another voter, preferring an active one with the longest matching log."""
    s = turn.s
    if s.role != LEADER:
        return
    others = [node for node in s.members.voters if node != s.me and node in s.progress]
    if others:
        best = max(others, key=lambda node: (s.progress[node].active, s.progress[node].match, node))
        turn.send(best, TimeoutNow(s.term))


def tick(turn: Turn, random: int) -> None:
    """Advance a non-leader's election timer, and start a pre-vote when it expires."""
    s = turn.s
    s.elapsed += 1
    # Section 3.4: randomized timeouts make repeated split votes unlikely.
    if s.jitter is None:
        s.jitter = random % s.options.election_ticks
    if s.elapsed >= s.options.election_ticks + s.jitter and may_campaign(s):
        precampaign(turn)


def leader_tick(turn: Turn) -> None:
    """Advance the leader's timers: run the quorum check and send heartbeats."""
    s = turn.s
    s.elapsed += 1
    if s.elapsed >= s.options.election_ticks:
        s.elapsed = 0
        heard = frozenset(node for node in s.members.voters if node in s.progress and s.progress[node].active)
        # Section 6.2: a leader without a majority cannot commit. It steps down so that clients can try elsewhere.
        if not majority(s.members, heard | {s.me}):
            turn.note("quorum_lost", term=s.term)
            become_follower(turn, s.term, None)
            return
        s.progress = Map({node: replace(p, active=False) for node, p in s.progress.items()})
    s.beat += 1
    if s.beat >= s.options.heartbeat_ticks:
        s.beat = 0
        spreading.heartbeat(turn)
