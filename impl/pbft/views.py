"""View changes (section 4.4 of the paper): another primary, which must go on with all that may have been committed."""

from impl.pbft.core import Agreement
from impl.pbft.messages import NULL, Evidence, NewView, Operation, Prepared, Stable, ViewChange
from impl.pbft.state import State
from impl.runtime.core.signing import digest
from impl.runtime.core.turn import Turn


class Views(Agreement):
    """How replicas replace a primary that is faulty, or slow."""

    def change_view(self, turn: Turn[State], view: int = 0) -> None:
        """VIEW-CHANGE: no more votes in the old view; tell what is prepared. Without a number, into the next view."""
        s = turn.s
        if not s.voting:
            return
        s.view, s.active, s.patient = view or s.view + 1, False, 0
        prepared = tuple([one for _, one in sorted(s.prepared.items())])
        change = s.keys.sign(ViewChange(s.me, b"", s.view, s.stable.proof, prepared))
        s.changes = s.changes.set(s.me, change)
        turn.persist(change)
        turn.note("change_view", view=s.view)
        turn.broadcast(change)
        self.lead(turn)

    def accuse(self, turn: Turn[State], evidence: Evidence) -> None:
        """A primary that contradicts itself is not waited for."""
        super().accuse(turn, evidence)
        if turn.s.active and turn.s.primary == evidence.one.by:
            self.change_view(turn)

    def sound(self, s: State, change: ViewChange) -> bool:
        """Whether all that a VIEW-CHANGE tells is proved. Where the configuration has begun is known."""
        return (
            change.by in s.members
            and s.keys.genuine(change)
            and s.current(change.view)
            and (change.low == s.start or self.proved(s, change.proof))
            and all(self.certified(s, change, one) for one in change.prepared)
        )

    def certified(self, s: State, change: ViewChange, one: Prepared) -> bool:
        """Whether a certificate is one, of an earlier view, for a number in the window."""
        if not self.proved(s, one.votes):
            return False
        vote = one.votes[0]
        inside = change.low < vote.number <= change.low + 2 * s.options.checkpoint
        return inside and vote.view < change.view and vote.digest == digest(one.operation)

    def on_view_change(self, turn: Turn[State], sender: str, m: ViewChange) -> None:
        """Another replica has left a view. If f + 1 have, at least one of them is correct: follow them."""
        s = turn.s
        known = s.changes.get(m.by)
        if (known is not None and m.view <= known.view) or not self.sound(s, m):
            return
        s.changes = s.changes.set(m.by, m)
        ahead = sorted([change.view for change in s.changes.values() if change.view > s.view])
        if len(ahead) >= s.some:
            self.change_view(turn, ahead[0])
        self.lead(turn)

    def lead(self, turn: Turn[State]) -> None:
        """NEW-VIEW, by its primary, once 2f + 1 replicas have asked for it."""
        s = turn.s
        changes = tuple([change for _, change in sorted(s.changes.items()) if change.view == s.view])
        if s.primary == s.me and not s.active and len(changes) >= s.quorum:
            begun = s.keys.sign(NewView(s.me, b"", s.view, changes[: s.quorum]))
            self.begin(turn, begun)

    def on_new_view(self, turn: Turn[State], sender: str, m: NewView) -> None:
        """The primary shows why it may begin, and with what."""
        s = turn.s
        if m.view < s.view or (m.view == s.view and s.active) or m.by != s.primary_of(m.view):
            return
        whose = {change.by for change in m.changes if change.view == m.view}
        enough = len(whose) >= s.quorum and len(whose) == len(m.changes) and s.keys.genuine(m)
        if enough and all(s.changes.get(change.by) == change or self.sound(s, change) for change in m.changes):
            if m.view > s.view:
                self.change_view(turn, m.view)
            self.begin(turn, m)

    def begin(self, turn: Turn[State], begun: NewView) -> None:
        """Vote for what the view changes tell, and go on after it."""
        s = turn.s
        first, operations = proposals(begun)
        s.active, s.begun, s.settled, s.patient = True, begun, settled(begun), 0
        turn.persist(begun)
        if s.primary == s.me:
            turn.broadcast(begun)
        turn.note("new_view", view=s.view, primary=s.primary)
        if first > s.low:
            newest = max(begun.changes, key=lambda change: change.low)
            self.advance(turn, Stable(newest.proof, s.states.get(first, b"")))
        for number, operation in enumerate(operations, first + 1):
            if number > s.low and s.voting:
                self.accept(turn, number, operation)
        self.propose(turn)


def proposals(begun: NewView) -> tuple[int, list[Operation]]:
    """What a new view begins with: the newest stable checkpoint, and the operations of the numbers after it.

    For each the certificate of the newest view counts; a number without one gets the null request.
    """
    first = max([change.low for change in begun.changes])
    certificates = [one for change in begun.changes for one in change.prepared]
    newest = {one.votes[0].number: one.operation for one in sorted(certificates, key=lambda one: one.votes[0].view)}
    return first, [newest.get(number, NULL) for number in range(first + 1, max(newest, default=0) + 1)]


def settled(begun: NewView) -> int:
    """The last number that a new view begins with."""
    first, operations = proposals(begun)
    return first + len(operations)
