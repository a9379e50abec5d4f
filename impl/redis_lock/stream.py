"""Asynchronous replication: the leader executes writes and streams them to the replicas without waiting."""

from dataclasses import replace

from impl.redis_lock.messages import Change, Image, Position, Stream, Sync
from impl.redis_lock.state import LEADER, REPLICA, TOKENS_PER_EPOCH, State, Turn, data_time
from impl.shared import keyspace
from impl.shared.commands import execute
from impl.shared.keys import KEYS
from impl.shared.keyspace import Keyspace
from pyspec.runtime.core.effects import Command, Result, Rewrite
from pyspec.runtime.core.packing import Unreadable, pack, unpack

EVERY = 1000
"""Milliseconds between the empty writes that carry the time to the replicas."""


def write(turn: Turn, commands: tuple[Command, ...]) -> tuple[Result, ...]:
    """Execute commands as leader, persist them, and stream them to the replicas."""
    s = turn.s
    before = s.at
    change = Change(s.promise.epoch, s.at.offset + 1, data_time(s), pack(commands))
    s.keys, results = execute(floor(s.keys, change.epoch), commands, change.time)
    s.at = Position(change.epoch, change.offset)
    s.backlog = (*s.backlog[-s.options.backlog :], change)
    turn.persist(change)
    turn.broadcast(Stream(s.promise.epoch, before, (change,)), held=False)
    compact_if_long(turn)
    return results


def tick(turn: Turn) -> None:
    """As leader, replicate the time periodically while keys can expire, or when the wall clock has drifted."""
    s = turn.s
    if s.role != LEADER or data_time(s) < (s.backlog[-1].time + EVERY if s.backlog else 0):
        return
    if not s.keys.volatile and s.wall is not None:
        s.ahead = max(s.ahead or 0, s.wall)  # no key can expire, so the time may jump
    offset = s.keys.offset if s.wall is None else s.clock + s.wall - data_time(s)
    if (command := KEYS.tell(s.keys, offset)) is not None:
        write(turn, (command,))
    elif s.keys.volatile:
        write(turn, ())


def floor(keys: Keyspace, epoch: int) -> Keyspace:
    """Raise the write counter so that this epoch's fencing tokens exceed all tokens of earlier epochs."""
    # The counter alone is not enough: the old leader may have issued tokens for writes that never reached us.
    least = epoch * TOKENS_PER_EPOCH
    return keys if keys.least >= least else replace(keys, version=max(keys.version, least), least=least)


def run(keys: Keyspace, change: Change) -> tuple[Keyspace, tuple[Result, ...]]:
    """The keys after a change, the same at every node."""
    return execute(floor(keys, change.epoch), unpack(change.data), change.time)


def on_stream(turn: Turn, sender: str, message: Stream) -> None:
    """Apply the leader's changes if they continue our data. After a gap, the next heartbeat triggers a repair."""
    s = turn.s
    if s.role != REPLICA or sender != s.leader or message.epoch != s.promise.epoch:
        return
    if message.after != s.at:
        skipped = [change for change in message.changes if change.offset > s.at.offset]
        if s.at.epoch != message.epoch or not skipped or skipped[0].offset != s.at.offset + 1:
            return
        message = replace(message, changes=tuple(skipped))
    for change in message.changes:
        apply(turn, change)
    compact_if_long(turn)


def apply(turn: Turn, change: Change) -> None:
    """Execute one change of the leader."""
    s = turn.s
    try:
        s.keys, _ = run(s.keys, change)
    except Unreadable:
        return
    s.at, s.ahead = Position(change.epoch, change.offset), change.time - s.clock
    turn.persist(change)


def feed(turn: Turn, node: str, at: Position) -> None:
    """Send a replica what it lacks: changes from the backlog if its data is a prefix of ours, or else a snapshot."""
    s = turn.s
    # Equal offsets in different epochs can be different writes. A replica may have some that we never received.
    ours = at.epoch == s.promise.epoch or at == s.start
    missing = tuple([change for change in s.backlog if change.offset > at.offset])
    if ours and missing and missing[0].offset == at.offset + 1:
        turn.send(node, Stream(s.promise.epoch, at, missing), held=False)
    elif at != s.at:
        turn.send(node, Sync(s.promise.epoch, image(s)), held=False)


def image(s: State) -> Image:
    """Return a snapshot of all our data."""
    return Image(s.at, KEYS.header(s.keys) + pack(s.keys.dump()))


def on_sync(turn: Turn, sender: str, message: Sync) -> None:
    """Replace our data with the leader's snapshot."""
    s = turn.s
    if s.role != REPLICA or sender != s.leader or message.epoch != s.promise.epoch:
        return
    if s.at.epoch == s.promise.epoch and s.at.key() >= message.image.at.key():
        return  # a delayed snapshot: we already have later data of this epoch
    known = data_time(s) if s.at == message.image.at else 0  # a duplicate must not set the time back
    s.keys, s.at = load(message.image), message.image.at
    s.ahead = max(s.keys.now, known) - s.clock
    turn.note("synced", epoch=s.at.epoch, offset=s.at.offset)
    turn.out.append(Rewrite((s.promise, message.image)))
    s.uncompacted = 0


def load(image: Image) -> Keyspace:
    """The keys of an image."""
    return keyspace.load(unpack(KEYS.body(image.data)))


def compact_if_long(turn: Turn) -> None:
    """Count a write, and compact after `compact_changes` of them."""
    s = turn.s
    s.uncompacted += 1
    if s.uncompacted >= s.options.compact_changes:
        compact(turn)


def compact(turn: Turn) -> None:
    """Replace all records on disk with the promise and a snapshot."""
    s = turn.s
    turn.out.append(Rewrite((s.promise, image(s))))
    s.uncompacted = 0
