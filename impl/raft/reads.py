"""Linearizable reads by read index (section 6.4): the leader picks an index and confirms that it still leads."""

from dataclasses import replace

from impl.raft import spreading
from impl.raft.messages import Kind, ReadAnswer, ReadAsk
from impl.raft.state import LEADER, LeaderRead, State, Turn, committed_in_term, log_time


def on_read_ask(turn: Turn, sender: str, message: ReadAsk) -> None:
    """As leader, queue a read request from any node, including this one."""
    s = turn.s
    if s.role != LEADER or len(s.reads) >= s.options.most_pending:
        return
    s.reads = (*s.reads, LeaderRead(sender, message.id, None, 0))
    admit(turn)


def admit(turn: Turn) -> None:
    """Assign a read index to the waiting reads, and start the heartbeat round that will confirm them."""
    s = turn.s
    # A new leader's commit index may be stale until it commits an entry of its own term. It also needs the log time.
    if not committed_in_term(s) or s.ahead is None or all(read.index is not None for read in s.reads):
        return
    index = fresh_index(turn)
    # Only a round that starts after the read arrived counts. An older one does not rule out a newer leader.
    s.reads = tuple(
        [read if read.index is not None else replace(read, index=index, round=s.round + 1) for read in s.reads]
    )
    spreading.heartbeat(turn)
    confirm(turn)


def fresh_index(turn: Turn) -> int:
    """Return the read index: the commit index, or the end of the log if keys may expire.

    Keys expire by log time, so a no-op first advances that time if it is older than `clock_grain`. Entries that are
    committed but not yet applied may contain expiring keys too.
    """
    s = turn.s
    timed = s.timed or s.applied < s.commit
    if timed and log_time(s) >= s.log.last_time + s.options.clock_grain:
        return spreading.propose(turn, Kind.NOOP, b"")
    return s.log.last if timed else s.commit


def quorum_round(s: State) -> int:
    """The latest round that a majority of voters, the leader among them, has acknowledged."""
    rounds = [s.round if voter == s.me else s.progress[voter].round for voter in s.members.voters]
    return sorted(rounds, reverse=True)[len(rounds) // 2]


def confirm(turn: Turn) -> None:
    """Answer the reads whose round a quorum has acknowledged."""
    s = turn.s
    if not s.reads:
        return
    reached = quorum_round(s)
    ready = [read for read in s.reads if read.index is not None and read.round <= reached]
    if not ready:
        return
    s.reads = tuple([read for read in s.reads if read.index is None or read.round > reached])
    for read in ready:
        turn.send(read.origin, ReadAnswer(read.id, read.index or 0), held=False)


def after_commit(turn: Turn) -> None:
    """Admit the reads that waited for the first commit of this term."""
    admit(turn)
