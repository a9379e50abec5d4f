"""What is committed is applied, answered, and in time folded into a snapshot."""

from impl.raft import compaction, machine
from impl.raft.gateway import GATEWAY
from impl.raft.state import Turn
from impl.shared import sessions


def commit(turn: Turn, index: int) -> None:
    """Everything up to `index` is committed: apply it; if it is much, a part in this step, the rest in the next."""
    s = turn.s
    if index <= s.commit:
        return
    s.commit = index
    turn.note("commit", index=index)
    go_on(turn)


def go_on(turn: Turn) -> None:
    """Apply what is committed, until it is enough for one step."""
    s = turn.s
    size = 0
    while s.applied < s.commit and size < s.options.step_bytes:
        size += len(s.log.entry(s.applied + 1).data)
        apply_next(turn)
    compaction.compact_if_long(turn)


def apply_next(turn: Turn) -> None:
    """Apply one entry and tell its client, if that is ours."""
    s = turn.s
    entry = s.log.entry(s.applied + 1)
    s.replica, outcome = sessions.apply(GATEWAY.machine, s.replica, machine.ordered(entry), s.options.most_sessions)
    s.applied_bytes += len(entry.data) + 32
    GATEWAY.applied(turn, entry.kind, outcome)
