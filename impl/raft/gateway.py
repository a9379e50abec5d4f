"""Carry the batches and reads of `impl.shared.gateway` in Raft's messages."""

from collections.abc import Iterator

from impl.raft import spreading
from impl.raft.messages import Forward, Kind, ReadAnswer, ReadAsk
from impl.raft.state import LEADER, State, Turn, log_time
from impl.shared import sessions
from impl.shared.gateway import Gateway
from impl.shared.keys import KEYS
from impl.shared.machine import StateMachine

FORWARDED = 4 << 20
"""The byte limit for forwarding several entries to the leader in one message."""


class RaftGateway(Gateway):
    """A gateway whose orderer is the Raft leader."""

    machine = KEYS

    def machine_of(self, s: State) -> StateMachine:
        """Return the node's machine: all Raft cores share this gateway."""
        return s.machine

    def enter(self, turn: Turn, kind: int, *items: bytes) -> None:
        """Append entries as leader, or forward them to the leader."""
        s = turn.s
        # Batches wait until the leader knows the log time: a key's expiry is computed from its entry's timestamp.
        if s.role == LEADER and kind == Kind.BATCH and s.ahead is None:
            s.early = (*s.early[-s.options.most_pending :], *items)
        elif s.role == LEADER:
            for data in items:
                spreading.propose(turn, kind, data)
        elif s.leader is not None:
            for portion in portions(items):
                turn.send(s.leader, Forward(int(kind), portion), held=False)

    def on_forward(self, turn: Turn, sender: str, message: Forward) -> None:
        """Append the forwarded entries that are valid. An invalid one, once committed, could crash every replica."""
        if turn.s.role == LEADER:
            self.enter(
                turn, message.kind, *[one for one in message.items if sessions.valid(turn.s.machine, message.kind, one)]
            )

    def question(self, number: int) -> ReadAsk:
        """Return the message that asks the leader for a read index."""
        return ReadAsk(number)

    def on_read_answer(self, turn: Turn, sender: str, message: ReadAnswer) -> None:
        """Record the read index that the leader has confirmed."""
        self.read_after(turn, message.id, message.index)

    def time(self, s: State) -> int:
        """Return the log time."""
        return log_time(s)


GATEWAY = RaftGateway()


def portions(items: tuple[bytes, ...]) -> Iterator[tuple[bytes, ...]]:
    """Split entries, in order, into groups that fit a message. Peers reject oversized frames."""
    first = size = 0
    for place, item in enumerate(items):
        if size and size + len(item) > FORWARDED:
            yield items[first:place]
            first, size = place, 0
        size += len(item)
    if items:
        yield items[first:]
