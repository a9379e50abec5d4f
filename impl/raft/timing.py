"""Log time: a replicated clock that does not follow jumps of the wall clocks and continues across leader changes.

Keys expire by log time, so a lease does not end early. Each node measures elapsed time with its monotonic clock. A
follower learns the log time from new entries and continues from there if it becomes leader. While keys can expire, the
leader appends a timestamp every second. Only after all nodes were down is the gap measured with wall clocks, using the
value that a majority has reached.

Absolute times (EXPIREAT, TIME) are wall-clock times. The leader decides their offset from log time and replicates it as
the data of a no-op entry. Other machines than the key-value store name their own command for that.
"""

from impl.raft import spreading
from impl.raft.messages import Kind
from impl.raft.state import State, Turn, committed_in_term, log_time
from impl.shared import sessions
from impl.shared.keys import KEYS, NOTICED
from pyspec.runtime.core.packing import pack

EVERY = 1000
"""Milliseconds between clock comparisons, and between timestamp entries while keys can expire."""

CLOSE = 2000
"""Milliseconds by which the leader's wall clock may differ from the majority's, to allow for message delay."""


def follow(s: State) -> None:
    """Synchronize our log time with the entry that was just received."""
    s.ahead = s.log.last_time - s.clock


def agreed(s: State, least: int) -> int | None:
    """Return the wall-clock time that a majority of voters has reached, as an offset from our monotonic clock.

    Return None if fewer than `least` voters have reported theirs. The leader's own clock is preferred if it is close,
    because it includes no message delay.
    """
    reported = {node: progress.wall for node, progress in s.progress.items()} | {s.me: s.wall}
    known = sorted([wall for node in s.members.voters if (wall := reported.get(node)) is not None], reverse=True)
    if len(known) < least:
        return None
    wall = known[len(s.members.voters) // 2]
    return s.wall if s.wall is not None and abs(s.wall - wall) <= CLOSE else wall


def begin(turn: Turn, patient: bool) -> None:
    """As a leader that does not know the log time, establish it and propose the batches that waited for it.

    With `patient`, wait for the clocks of all voters. Otherwise a majority is enough, or our own clock if the others
    run an earlier version, which reports none.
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
        move(turn, wall - (s.replica.value.offset if s.machine is KEYS else 0))
    compare(turn)
    early, s.early = s.early, ()
    for data in early:
        spreading.propose(turn, Kind.BATCH, data)


def move(turn: Turn, ahead: int) -> None:
    """As leader, move log time forward to the offset `ahead`. A no-op announces a large jump to the followers."""
    s = turn.s
    before, s.ahead = s.ahead or 0, max(s.ahead or 0, ahead)
    if s.ahead - before >= NOTICED:
        spreading.propose(turn, Kind.NOOP, b"")


def compare(turn: Turn) -> None:
    """Compare log time with the wall clocks. Jump forward if no key can expire, and replicate the remaining offset.

    No offset is replicated while a first-version node is active: it reports no clock and would ignore the offset.
    """
    s = turn.s
    s.compared = s.clock
    wall = agreed(s, len(s.members.voters) // 2 + 1)
    if wall is None or s.ahead is None:
        return
    if not s.timed and s.applied == s.log.last:
        move(turn, wall)
    offset = wall - s.ahead
    if s.machine is not KEYS:
        if command := s.machine.tell(s.replica.value, offset) or s.machine.due(s.replica.value, log_time(s)):
            spreading.propose(turn, Kind.BATCH, sessions.unowned(command))
        return
    mute = any(other.active and other.wall is None for node, other in s.progress.items() if node != s.me)
    if abs(offset - s.replica.value.offset) >= NOTICED and not mute:
        spreading.propose(turn, Kind.NOOP, pack(offset))


def tick(turn: Turn) -> None:
    """As leader, compare clocks periodically, and append timestamps while keys can expire."""
    s = turn.s
    begin(turn, patient=False)
    if s.ahead is None:
        return
    if s.clock - s.compared >= EVERY:
        compare(turn)
    if s.timed and log_time(s) >= s.log.last_time + EVERY:
        spreading.propose(turn, Kind.NOOP, b"")
