"""Checks that `features` has replaced. No mapping calls them; they stay because their names were released."""

from __future__ import annotations

from collections.abc import Iterator

from impl.raft import messages
from impl.raft.state import LEADER
from pyspec.refine.mapping import Step
from pyspec.refine.specification.cursor import SpecCursor
from pyspec.runtime.core.effects import Receive, Send


def confirmed(spec: SpecCursor, step: Step) -> Iterator[str]:
    """Checks that a read is confirmed only after a majority acknowledged a round that began after the request."""
    node, s, event = step.node, step.after, step.event
    if isinstance(event, Receive) and isinstance(event.message, messages.ReadAsk):
        spec.remember(("ask", node, s.term, event.sender, event.message.id), step.before.round)
    for effect in step.effects:
        message = effect.message if isinstance(effect, Send) else None
        if isinstance(effect, Send) and isinstance(message, messages.AppendReply | messages.InstallReply):
            key = ("round", message.term, effect.to, node)
            spec.facts = spec.facts.set(key, max(message.round, spec.facts.get(key, 0)))
        elif isinstance(effect, Send) and isinstance(message, messages.ReadAnswer):
            since = spec.facts.get(("ask", node, s.term, effect.to, message.id), 0)
            voters = s.members.voters
            acked = [v for v in voters if v == node or spec.facts.get(("round", s.term, node, v), 0) > since]
            if 2 * len(acked) <= len(voters):
                yield f"{node} confirms a read of {effect.to}; of {voters} only {acked} acknowledged a later round"


def indexed(step: Step) -> Iterator[str]:
    """Checks that a leader assigns a read index only after committing an entry of its term."""
    s = step.after
    fixed = [read.index for read in s.reads if read.index is not None]
    if fixed and s.role == LEADER and s.log.term_at(s.commit) != s.term:
        yield f"{step.node} fixes {fixed} for reads before it has committed an entry of term {s.term}"


def committed(step: Step) -> Iterator[str]:
    """Checks that a majority of the voters has each committed entry. The leader counts only if it is a voter."""
    before, s = step.before, step.after
    if before.role != LEADER or s.role != LEADER or s.commit == before.commit:
        return
    voters = before.members.voters
    have = [node for node in voters if node in s.progress and s.progress[node].match >= s.commit]
    if 2 * len(have) <= len(voters):
        yield f"{step.node} commits {s.commit} entries, which {have} have, of the voters {list(voters)}"
