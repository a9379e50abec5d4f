"""InstallSnapshot (section 5.1): receive a snapshot in chunks, install it, and handle the replies."""

from dataclasses import replace

from impl.raft import compaction, config, election, machine, reads, replication, spreading
from impl.raft.gateway import GATEWAY
from impl.raft.log import Log
from impl.raft.messages import Install, InstallReply, Snapshot
from impl.raft.state import LEADER, NO_PIECES, State, Turn


def on_install(turn: Turn, sender: str, message: Install) -> None:
    """Receive one chunk of the leader's snapshot, and install the snapshot when it is complete."""
    s = turn.s
    if message.term < s.term:
        turn.send(sender, InstallReply(s.term, message.snapshot.index, 0, False, message.round))
        return
    election.heed(turn, sender, message.term)
    index = message.snapshot.index
    # Installing a snapshot that we have already passed would roll the state machine back.
    if index <= s.commit:
        turn.send(sender, InstallReply(s.term, s.commit, 0, True, message.round))
        return
    parts = gathered(s, message)
    size = sum(map(len, parts))
    done = size == message.size
    s.received = None if done else (replace(message.snapshot, data=b""), parts)
    if done:
        install(turn, replace(message.snapshot, data=b"".join(parts)))
    turn.send(sender, InstallReply(s.term, index, size, done, message.round))


def gathered(s: State, message: Install) -> tuple[bytes, ...]:
    """Return the chunks received so far. Offset 0 starts over, and a chunk out of sequence is ignored."""
    if message.offset == 0:
        return (message.snapshot.data,)
    header = replace(message.snapshot, data=b"")
    parts = s.received[1] if s.received is not None and s.received[0] == header else ()
    return (*parts, message.snapshot.data) if message.offset == sum(map(len, parts)) else parts


def install(turn: Turn, snapshot: Snapshot) -> None:
    """Replace the state machine, and the log that the snapshot covers."""
    s = turn.s
    # If our log matches the snapshot's last entry, keep what follows: we may have acknowledged those entries.
    if s.log.term_at(snapshot.index) == snapshot.term:
        s.log = s.log.compact(snapshot.index)
        s.configs = tuple([(index, config) for index, config in s.configs if index > snapshot.index])
    else:
        s.log, s.configs = Log(snapshot.index, snapshot.term, snapshot.time), ()
    s.snapshot, s.pieces, s.saving = snapshot, NO_PIECES, None
    s.replica = machine.format_of(s.machine).load(snapshot.data, snapshot.index, snapshot.time)
    s.commit = snapshot.index
    s.applied_bytes = 0
    if s.ahead is not None:  # otherwise log time would stand still until our clock caught up
        s.ahead = max(s.ahead, s.log.last_time - s.clock)
    config.refresh(turn)
    turn.note("install", index=snapshot.index)
    turn.out.append(compaction.rewrite(s))
    GATEWAY.find_answers(turn)


def on_install_reply(turn: Turn, sender: str, message: InstallReply) -> None:
    """Record a follower's progress with our snapshot, and send the next chunk."""
    s = turn.s
    if message.term > s.term:
        election.become_follower(turn, message.term, None)
        return
    if s.role != LEADER or message.term < s.term or sender not in s.progress:
        return
    progress = spreading.update(s, sender, active=True, round=max(s.progress[sender].round, message.round))
    if message.done:
        replication.accepted(turn, sender, progress, message.index)
    elif message.index == progress.installing and message.offset != progress.offset:
        spreading.update(s, sender, offset=message.offset, paused=False)
        spreading.send_snapshot(turn, sender)
    reads.confirm(turn)
