"""Messages that runs seldom bring at the wrong moment, tried aside: what would this node do?"""

from typing import Any

from impl.raft import PROTOCOL, config, machine
from impl.raft.messages import AppendReply, Install, ReadAnswer, ReadAsk, Snapshot
from impl.raft.state import LEADER, State
from pyspec.refine.mapping import Step
from pyspec.runtime.core.effects import Receive
from refinement.shared.aside import refuse


def check(step: Step) -> None:
    """Raises Rejection, with the step that is tried."""
    old, s = step.before, step.after
    if s.role == LEADER:
        if s.members.learners and len(s.members.voters) > 1 and s.commit != old.commit:
            _learners_only(s)
    elif s.leader is not None and s.applied > old.applied > s.snapshot.index and s.applied % 4 == 0:
        _stale_snapshot(old, s)
    elif s.leader is not None and s.pieces.size and s.pieces is not old.pieces:
        _newer_snapshot(s)


def _given(s: State, sender: Any, message: Any) -> Step:
    event = Receive(sender, message, s.clock)
    return Step(s.me, event, s, *PROTOCOL.step(s, event))


def _installing(s: State, snapshot: Snapshot) -> Step:
    return _given(s, s.leader, Install(s.term, snapshot, 0, len(snapshot.data), 0))


def _stale_snapshot(old: State, s: State) -> None:
    """The snapshot of a moment ago, later than the node's own."""
    last = s.log.entry(old.applied)
    tried = _installing(
        s, Snapshot(last.index, last.term, last.time, config.at(s, last.index), machine.dump(old.replica))
    )
    if (tried.after.commit, tried.after.log.last) != (s.commit, s.log.last) or tried.after.applied < s.applied:
        refuse(tried, f"given a late snapshot at {last.index}, {s.me} would go back from {s.commit} committed entries")


def _newer_snapshot(s: State) -> None:
    """At a node that has written a large one of its own."""
    tried = _installing(s, Snapshot(s.log.last + 1, s.term, s.log.last_time, s.members, machine.dump(s.replica)))
    if tried.after.pieces.size or tried.after.saving is not None:
        refuse(tried, f"given a newer snapshot, {s.me} would keep its own pieces, and send these")


def _learners_only(s: State) -> None:
    """What learners acknowledge confirms no read."""
    asked = _given(s, s.me, ReadAsk(-1)).after
    for learner in s.members.learners:
        tried = _given(asked, learner, AppendReply(s.term, True, 0, 0, 0, asked.round))
        sent = [getattr(effect, "message", None) for effect in tried.effects]
        if tried.after.members != s.members:  # it had caught up, and is a voter now
            return
        if any(isinstance(one, ReadAnswer) and one.id == -1 for one in sent):
            refuse(tried, f"{s.me} would take the word of the learner {learner} for that of a voter")
        asked = tried.after
