"""One Raft node that a test steps by hand, and a test that is also run on a mutant."""

from typing import Any

from impl.raft import core
from impl.raft.messages import (
    Appended,
    Entry,
    Hard,
    Kind,
    RequestVote,
    VoteReply,
)
from impl.raft.state import LEADER
from pyspec.runtime.core.effects import AdminCommand, Receive, Send
from pyspec.runtime.core.protocol import Setup

NODES = ("n1", "n2", "n3")


class Drive:
    """One node, stepped by the test. With `settle`, its messages to itself are delivered at once."""

    def __init__(self, *records: Any, me: str = "n1", members: tuple[str, ...] = NODES, **options: Any) -> None:
        self.state, self.effects = core.boot(Setup(me, members, options), records, 0, 7)

    def feed(self, event: Any) -> tuple[Any, ...]:
        """Take one step; its effects."""
        self.state, self.effects = core.step(self.state, event)
        return self.effects

    def receive(self, sender: str, message: Any, settle: bool = True) -> list[Any]:
        """Take a message, and the messages to oneself that follow from it; everything sent to others."""
        self.feed(Receive(sender, message))
        return self.sent(settle)

    def order(self, order: str, settle: bool = True) -> list[Any]:
        """Run an admin command."""
        self.feed(AdminCommand(order))
        return self.sent(settle)

    def sent(self, settle: bool = True) -> list[Any]:
        """The messages of the last step, as (receiver, message); those to oneself are taken first."""
        found: list[Any] = []
        effects = list(self.effects)
        while effects:
            effect = effects.pop(0)
            if isinstance(effect, Send) and effect.to == self.state.me and settle:
                effects += self.feed(Receive(self.state.me, effect.message))
            elif isinstance(effect, Send):
                found.append((effect.to, effect.message))
        return found


def entry(index: int, term: int, kind: Kind = Kind.NOOP, data: bytes = b"") -> Entry:
    """A log entry."""
    return Entry(index, term, 0, int(kind), data)


def logs(*terms: int) -> Appended:
    """The record of a log with entries of these terms."""
    return Appended(tuple(entry(index, term) for index, term in enumerate(terms, 1)))


def elected(*records: Any, **options: Any) -> Drive:
    """A leader in the term after the one in its records."""
    drive = Drive(*records, **options)
    drive.order("campaign")
    drive.receive("n2", VoteReply(drive.state.term, True, False))
    assert drive.state.role == LEADER
    return drive


def only(messages: list[Any], kind: type) -> Any:
    """The single message of a kind."""
    found = [message for _, message in messages if isinstance(message, kind)]
    assert len(found) == 1, messages
    return found[0]


def test_the_election_restriction_compares_terms_before_lengths() -> None:
    drive = Drive(Hard(3, None), logs(1, 3))
    assert not only(drive.receive("n2", RequestVote(4, 7, 2, False)), VoteReply).granted
    assert only(drive.receive("n2", RequestVote(5, 1, 4, False)), VoteReply).granted
