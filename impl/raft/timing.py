"""The time of the log: it passes evenly, whatever the clocks of the nodes say, and goes on where a leader takes over.

Keys expire by it, so a lease lasts as long as it says. Each node measures with a steady clock how time passes. A
follower learns from fresh entries how far the log's time is, and counts on from there when it comes to lead; while keys
can expire, the leader writes the time down every second. Only after a start without any leader (all nodes were down) do
wall clocks say how long that took, and then what a majority of them says.

Absolute times (EXPIREAT, TIME) are those of a wall clock. How far it is from the log's time is decided by the leader
and replicated, as the data of an empty entry.
"""

from impl.raft import spreading
from impl.raft.messages import Kind
from impl.raft.state import State, Turn, committed_in_term, log_time
from impl.shared.keys import NOTICED
from pyspec.runtime.core.packing import pack

EVERY = 1000
"""Milliseconds after which the time is written down again while keys can expire, and the clocks are compared."""

CLOSE = 2000
"""Milliseconds by which the leader's wall clock may differ from what others are heard to say: messages take time."""


def follow(s: State) -> None:
    """A fresh entry tells how far the leader is."""
    s.ahead = s.log.last_time - s.clock


def agreed(s: State, least: int) -> int | None:
    """What a majority of voters says that the wall clock shows at least, less our steady clock.

    None if fewer than `least` voters have told theirs. The leader's own clock is taken if it agrees: no message was
    late.
    """
    told = {node: progress.wall for node, progress in s.progress.items()} | {s.me: s.wall}
    known = sorted([wall for node in s.members.voters if (wall := told.get(node)) is not None], reverse=True)
    if len(known) < least:
        return None
    wall = known[len(s.members.voters) // 2]
    return s.wall if s.wall is not None and abs(s.wall - wall) <= CLOSE else wall


def begin(turn: Turn, patient: bool) -> None:
    """A leader that nobody has told the time sees how late it is, and lets in the batches that have waited for that.

    A `patient` one wants to hear everybody's clock first; else a majority will do, or, among nodes of an earlier
    version, which do not tell, its own.
    """
    s = turn.s
    if s.ahead is not None or not committed_in_term(s):
        return
    voters = len(s.members.voters)
    wall = agreed(s, voters if patient else voters // 2 + 1)
    if wall is None and patient and s.wall is not None:
        return
    wall = s.wall if wall is None else wall
    s.ahead = s.log.last_time - s.clock
    if wall is not None:
        move(turn, wall - s.replica.value.offset)
    compare(turn)
    early, s.early = s.early, ()
    for data in early:
        spreading.propose(turn, Kind.BATCH, data)


def move(turn: Turn, ahead: int) -> None:
    """As leader, let the log's time be later, if it is; by an entry all others learn that it has jumped."""
    s = turn.s
    before, s.ahead = s.ahead or 0, max(s.ahead or 0, ahead)
    if s.ahead - before >= NOTICED:
        spreading.propose(turn, Kind.NOOP, b"")


def compare(turn: Turn) -> None:
    """Hold the log's time against the wall clocks. It may jump if nothing depends on it; else the distance is told.

    Not beside a node of the first version: that tells no clock, and would not take the distance into account.
    """
    s = turn.s
    s.compared = s.clock
    wall = agreed(s, len(s.members.voters) // 2 + 1)
    if wall is None or s.ahead is None:
        return
    if not s.replica.value.volatile and s.applied == s.log.last:
        move(turn, wall)
    offset = wall - s.ahead
    mute = any(other.active and other.wall is None for node, other in s.progress.items() if node != s.me)
    if abs(offset - s.replica.value.offset) >= NOTICED and not mute:
        spreading.propose(turn, Kind.NOOP, pack(offset))


def tick(turn: Turn) -> None:
    """As leader, look at the clocks now and then; while keys can expire, write the time down."""
    s = turn.s
    begin(turn, patient=False)
    if s.ahead is None:
        return
    if s.clock - s.compared >= EVERY:
        compare(turn)
    if s.replica.value.volatile and log_time(s) >= s.log.last_time + EVERY:
        spreading.propose(turn, Kind.NOOP, b"")
