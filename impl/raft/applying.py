"""Apply committed entries to the state machine and reply to their clients."""

from impl.raft import compaction, machine
from impl.raft.gateway import GATEWAY
from impl.raft.state import Turn
from impl.shared import sessions


def commit(turn: Turn, index: int) -> None:
    """Advance the commit index to `index` and start applying."""
    s = turn.s
    # The commit index never decreases, although a delayed message or a new leader may carry a lower one.
    if index <= s.commit:
        return
    s.commit = index
    turn.note("commit", index=index)
    go_on(turn)


def go_on(turn: Turn) -> None:
    """Apply committed entries up to `step_bytes`. Later steps apply the rest, so that heartbeats are not delayed."""
    s = turn.s
    size = 0
    while s.applied < s.commit and size < s.options.step_bytes:
        size += len(s.log.entry(s.applied + 1).data)
        apply_next(turn)
    compaction.compact_if_long(turn)


def apply_next(turn: Turn) -> None:
    """Apply the next entry, and reply if it came from a local client."""
    s = turn.s
    entry = s.log.entry(s.applied + 1)
    s.replica, outcome = sessions.apply(s.machine, s.replica, machine.ordered(entry), s.options.most_sessions)
    s.applied_bytes += len(entry.data) + 32
    GATEWAY.applied(turn, entry.kind, outcome)
