"""How the batches and reads of `impl.shared.gateway` travel in Raft's messages."""

from collections.abc import Iterator

from impl.raft import spreading
from impl.raft.messages import Forward, Kind, ReadAnswer, ReadAsk
from impl.raft.state import LEADER, State, Turn, log_time
from impl.shared import sessions
from impl.shared.gateway import Gateway
from impl.shared.keys import KEYS

FORWARDED = 4 << 20
"""Bytes of entries that go to the leader in one message, if they are several."""


class RaftGateway(Gateway):
    """The leader orders."""

    machine = KEYS

    def enter(self, turn: Turn, kind: int, *items: bytes) -> None:
        """A leader puts entries into the log; batches once it is known how late it is."""
        s = turn.s
        if s.role == LEADER and kind == Kind.BATCH and s.ahead is None:
            s.early = (*s.early[-s.options.most_pending :], *items)
        elif s.role == LEADER:
            for data in items:
                spreading.propose(turn, kind, data)
        elif s.leader is not None:
            for portion in portions(items):
                turn.send(s.leader, Forward(int(kind), portion), held=False)

    def on_forward(self, turn: Turn, sender: str, message: Forward) -> None:
        """Another node's entries: one enters the log only if every replica will be able to execute it."""
        if turn.s.role == LEADER:
            self.enter(turn, message.kind, *[one for one in message.items if sessions.valid(KEYS, message.kind, one)])

    def question(self, number: int) -> ReadAsk:
        """For a read index."""
        return ReadAsk(number)

    def on_read_answer(self, turn: Turn, sender: str, message: ReadAnswer) -> None:
        """The leader has told how far reads must wait."""
        self.read_after(turn, message.id, message.index)

    def time(self, s: State) -> int:
        """That of the log."""
        return log_time(s)


GATEWAY = RaftGateway()


def portions(items: tuple[bytes, ...]) -> Iterator[tuple[bytes, ...]]:
    """Entries in order, as many together as a message may hold: peers refuse one that is too large."""
    first = size = 0
    for place, item in enumerate(items):
        if size and size + len(item) > FORWARDED:
            yield items[first:place]
            first, size = place, 0
        size += len(item)
    if items:
        yield items[first:]
