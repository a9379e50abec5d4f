"""The leader's side of log replication: append entries and send followers what they lack."""

from dataclasses import replace

from impl.raft import config
from impl.raft.messages import Append, Appended, Entry, Install, Kind, Stored
from impl.raft.state import Impossible, Progress, State, Turn, log_time, pieces_of


def propose(turn: Turn, kind: int, data: bytes) -> int:
    """As leader, append an entry, or queue a batch that the machine must prepare first. Return the last index."""
    s = turn.s
    if kind != Kind.BATCH or s.machine.prepare is None:
        return append(turn, kind, data)
    if data not in s.unprepared:
        s.unprepared += (data,)
    return s.log.last


def append(turn: Turn, kind: int, data: bytes) -> int:
    """As leader, append an entry and return its index. It is sent to the followers at the end of the step."""
    s = turn.s
    entry = Entry(s.log.last + 1, s.term, log_time(s), int(kind), data)
    s.log = s.log.append((entry,))
    if kind == Kind.MEMBERS:
        config.adopt(turn, (entry,))
    turn.persist(Appended((entry,)))
    turn.send(s.me, Stored(s.term, entry.index))
    turn.spread = True
    return entry.index


def spread(turn: Turn) -> None:
    """Send every node what it lacks, as far as its window allows."""
    for node in turn.s.members.everyone:
        if node != turn.s.me:
            send_entries(turn, node)


def heartbeat(turn: Turn) -> None:
    """Start a new heartbeat round: send every node a message, with any entries that it lacks.

    Once anything is committed, a node with an unanswered probe gets an empty message instead of the same entries again.
    Its reply shows whether those entries arrived.
    """
    s = turn.s
    s.round += 1
    for node in s.members.everyone:
        progress = s.progress.get(node)
        if progress is None or node == s.me:
            continue
        waiting = s.commit and progress.probing and progress.paused
        if waiting and s.log.term_at(progress.next - 1) is not None:
            send_append(turn, node, progress, ())
        else:
            update(s, node, paused=False)
            send_entries(turn, node, beat=True)


def update(s: State, node: str, **changes: object) -> Progress:
    """Update and return the leader's progress record for a node."""
    progress = replace(s.progress[node], **changes)  # type: ignore[arg-type]
    s.progress = s.progress.set(node, progress)
    return progress


def send_entries(turn: Turn, node: str, beat: bool = False) -> None:
    """Send a node the entries that it lacks, or a snapshot. With `beat`, send a message even if there are none."""
    s = turn.s
    progress = s.progress[node]
    if progress.probing and progress.paused:
        return
    if s.log.term_at(progress.next - 1) is None:
        send_snapshot(turn, node)
        return
    sent = False
    # Section 10.2.2: once the logs match, messages are pipelined. While probing, only one is in flight.
    while progress.next <= s.log.last and (progress.probing or len(progress.inflight) < s.options.inflight):
        entries = s.log.upto_bytes(progress.next, s.options.append_bytes)
        send_append(turn, node, progress, entries)
        sent = True
        if progress.probing:
            update(s, node, paused=True)
            return
        last = entries[-1].index
        progress = update(s, node, next=last + 1, inflight=(*progress.inflight, last), commit=s.commit)
    if not sent and (beat or progress.commit < s.commit):
        send_append(turn, node, progress, ())
        update(s, node, commit=s.commit)


def send_append(turn: Turn, node: str, progress: Progress, entries: tuple[Entry, ...]) -> None:
    """Send one AppendEntries message."""
    s = turn.s
    previous = progress.next - 1
    term = s.log.term_at(previous)
    if term is None:
        raise Impossible(f"no entry before {progress.next}")
    # Section 10.2.1: replication runs in parallel with our disk write. Our own copy counts only after `Stored`.
    turn.send(node, Append(s.term, previous, term, entries, s.commit, s.round), held=False)


def send_snapshot(turn: Turn, node: str) -> None:
    """Send the next snapshot chunk to a node whose next entry has been compacted."""
    s = turn.s
    progress = s.progress[node]
    offset = progress.offset if progress.installing == s.snapshot.index else 0
    pieces = s.pieces if s.pieces.parts else pieces_of((s.snapshot.data,))
    piece = pieces.at(offset, s.options.chunk_bytes)
    message = Install(s.term, replace(s.snapshot, data=piece), offset, pieces.size, s.round)
    turn.send(node, message, held=False)
    update(s, node, probing=True, paused=True, inflight=(), offset=offset, installing=s.snapshot.index)
