"""A replica against which there is evidence is replaced by a spare.

The evidence is ordered as an operation. Whoever executes it takes a checkpoint and stops voting: that is its handover.
With 2f + 1 of them the next configuration begins at this checkpoint, in views of its own; what the old one has prepared
after it is void. A node that was away, and the spare, go from one handover to the next.
"""

from impl.pbft.signed import members
from impl.pbft.signed.clients import Clients
from impl.pbft.signed.messages import Checkpoint, Handover, Operation, Stable, Status
from impl.pbft.signed.state import Call, S, State
from impl.shared.sessions import NONE
from pyspec.runtime.core.effects import Event, Receive, Rewrite
from pyspec.runtime.core.protocol import Stepped
from pyspec.runtime.core.turn import Turn


class Replacement(Clients[S]):
    """How one configuration ends, and the next begins."""

    def begin_anew(self, s: S) -> None:
        """Of the protocol: drop all that is of the configuration that has ended."""
        raise NotImplementedError

    def step(self, state: State, event: Event) -> Stepped:
        """A node that does not vote hears nothing that it would have to vote on."""
        passive = type(event) is not Receive or isinstance(event.message, Checkpoint | Stable | Status | Operation)
        return super().step(state, event) if passive or state.voting else (state, ())

    def ask_for_replacement(self, turn: Turn[S]) -> None:
        """As a client, have evidence ordered, unless that is under way."""
        s = turn.s
        for culprit, evidence in sorted(s.evidence.items()):
            asking = any(call.commands[0][0] == members.REPLACE for call in s.calls)
            if not asking and s.roster.can_replace(s.replica.replaced, culprit):
                s.calls = (*s.calls, Call(0, s.name, 0, (members.command_of(evidence),), since=s.ticks))
                self.submit(turn)

    def finish(self, turn: Turn[S]) -> None:
        """The handover is stable: the next configuration begins."""
        s = turn.s
        if s.stopped and not s.lacks(s.replica.applied):
            self.take_over(s, Handover(s.stable))
            s.active, s.committed, s.votes = True, NONE, NONE
            self.begin_anew(s)
            turn.note("replaced", replica=s.replica.replaced[-1], members=s.members)
            turn.out.append(Rewrite((s.stable, *self.records(s))))

    def take_over(self, s: State, handover: Handover) -> None:
        """Other members, and other views."""
        s.handovers = (*s.handovers, handover)
        s.members, s.view = s.roster.members(s.replica.replaced[: len(s.handovers)]), s.first_view
