"""Galera: a transaction runs at any node, its write set is totally ordered, and every node certifies it identically.

See Pedone, Guerraoui and Schiper, The database state machine approach (2003). Names follow galera.pspec. The
total order comes from `impl.multi_paxos`, so the primary component is a majority of all members. A joiner receives the
write sets that it lacks (IST) or a snapshot (SST).
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from impl import multi_paxos
from impl.multi_paxos import Alive, MultiPaxos
from impl.shared import keyspace, leading
from impl.shared.keyspace import Draft, Keyspace
from impl.shared.machine import Results, StateMachine, unchanged
from impl.shared.sessions import NONE
from impl.shared.timeless import STORE
from pyspec.runtime.core.codec import check_of
from pyspec.runtime.core.effects import BUSY, Command, Failure, Reply, Request, Tick
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import pack, unpack
from pyspec.runtime.core.turn import Turn, timer

DEADLOCK = Failure("DEADLOCK another node has written the same key; try the transaction again")
NOT_PRIMARY = Failure("CLUSTERDOWN this node is not in the primary component")
REMEMBERED = 16_384
"""The number of write sets that the certification index covers (cert.max_length). An older snapshot fails."""
Rows = tuple[tuple[bytes, bytes | None], ...]


class WriteSet(NamedTuple):
    """The rows that a transaction wrote (None for a deletion), on a snapshot of the first `seen` write sets."""

    origin: str
    seen: int
    rows: Rows


@dataclass(frozen=True, slots=True)
class Database:
    """The rows after `seqno` write sets. `index` has each key's last writer, `verdicts` the latest outcomes."""

    keys: Keyspace = field(default_factory=Keyspace)
    seqno: int = 0
    index: Map[bytes, int] = NONE
    verdicts: tuple[tuple[int, WriteSet, bool], ...] = field(default=(), compare=False)


def certify(db: Database, ws: WriteSet) -> Database:
    """Certify the next write set and apply it if it passes. The result depends only on replicated state."""
    seqno, index, draft = db.seqno + 1, db.index, Draft(db.keys, 0)
    # First committer wins: a write set fails if one that its snapshot did not include wrote the same key, which would
    # be a lost update. Reads are not checked, so write skew is possible. A snapshot that is older than the index cannot
    # be checked and must fail.
    passes = seqno - ws.seen <= REMEMBERED and all(index.get(key, 0) <= ws.seen for key, _ in ws.rows)
    for key, value in ws.rows if passes else ():
        # Deleted keys stay in the index too, because a deletion conflicts like any other write.
        index = index.set(key, seqno)
        if value is None:
            draft.remove(key)
        else:
            draft.put(key, value)
    # Pruning depends only on the sequence number, so every node prunes identically.
    if seqno % REMEMBERED == 0:
        index = Map({key: last for key, last in index.items() if last > seqno - REMEMBERED})
    return Database(draft.freeze(), seqno, index, (*db.verdicts, (seqno, ws, passes)))


def _execute(db: Database, commands: tuple[Command, ...], time: int, clock: int | None) -> tuple[Database, Results]:
    db, results = replace(db, verdicts=()), []
    for command in commands:
        if command[0] in STORE.reads:
            results.append(STORE.execute(db.keys, (command,), 0, None)[1][0])
        else:
            db = certify(db, WriteSet(*command))
            results.append(db.verdicts[-1][2])
    return db, tuple(results)


def _dump(db: Database, same: bool) -> Iterator[bytes]:
    return keyspace.pieces(db.keys, keyspace.array(3) + pack(db.seqno) + pack(sorted(db.index.items())), same=same)


def _load(data: bytes) -> Database:
    seqno, index, keys = unpack(data)
    return Database(keyspace.load(keys), seqno, Map(index))


CERTIFIED: StateMachine = replace(
    STORE,
    empty=Database(),
    execute=_execute,
    valid=check_of(tuple[str, int, Rows]),
    dump=_dump,
    load=_load,
    example=lambda text: (text.decode().partition(".")[0], 0, ((b"key", text),)),
    timed=lambda db: False,
    events=lambda db: db.verdicts,
    command_version=unchanged,  # commands run at their origin, and only the rows that they wrote are replicated
    value_version=lambda db: STORE.value_version(db.keys),
)


def named(keys: Keyspace, commands: tuple[Command, ...]) -> Iterator[bytes]:
    """Yield a superset of the keys that the commands may write: all their arguments, or all keys for a flush."""
    for name, *words in commands:
        if name == b"EXEC":
            yield from named(keys, words[1])
        elif name.startswith(b"FLUSH"):
            yield from keys.items
        else:
            yield from words


@dataclass(frozen=True)
class Options(leading.Options):
    """The operator's options, named after wsrep_sync_wait, wsrep_retry_autocommit and gcs.fc_limit."""

    sync_wait: bool = False
    retries: int = 3
    fc_limit: int = 16


@dataclass(frozen=True, slots=True)
class Pause:
    """Flow control: the sender has fallen behind; send no write sets for two ticks."""


@dataclass(frozen=True, slots=True)
class Transaction:
    """A client's commands. Once they have run, it also has their write set and the results to return if it passes."""

    ticket: int
    commands: tuple[Command, ...]
    failed: int = 0
    ws: WriteSet | None = None
    results: Results = ()


@dataclass
class State(multi_paxos.State):
    """The state of a node. Its local transactions run one at a time, in the order of `waiting`."""

    waiting: tuple[Transaction, ...] = ()
    paused: int = timer()


class Galera(MultiPaxos):
    """The Galera core: local execution and certification on top of Multi-Paxos."""

    name = "galera"
    state = State
    options = Options

    def request(self, turn: Turn[Any], event: Request) -> None:
        """Queue a transaction, or serve a read. Reads are local and may be stale, unless `sync_wait` is set."""
        s: State = turn.s
        if s.orderer is None or len(s.waiting) >= s.options.most_pending:
            turn.reply(event.ticket, (NOT_PRIMARY if s.orderer is None else BUSY,) * len(event.commands))
        elif not event.reads:
            s.waiting += (Transaction(event.ticket, event.commands),)
        elif s.options.sync_wait:
            MultiPaxos.request(self, turn, event)
        else:
            turn.reply(event.ticket, STORE.execute(s.copy.replica.value.keys, event.commands, 0, None)[1])

    def replicate(self, turn: Turn[State]) -> None:
        """Run the first waiting transaction on a snapshot, and submit its write set for ordering."""
        s, trx = turn.s, turn.s.waiting[0]
        db: Database = s.copy.replica.value
        # The resulting state is discarded. Changes take effect only through certification, also at their origin.
        after, results = STORE.execute(db.keys, trx.commands, 0, None)
        items = {key: after.items.get(key) for key in sorted(named(db.keys, trx.commands))}
        rows = tuple([(key, item and item.value) for key, item in items.items() if item != db.keys.items.get(key)])
        if rows:
            ws = WriteSet(s.me, db.seqno, rows)
            s.waiting = (replace(trx, ws=ws, results=results), *s.waiting[1:])
            MultiPaxos.request(self, turn, Request(trx.ticket, (tuple(ws),)))
        else:
            self.end(turn, results)

    def certified(self, turn: Turn[State], verdict: bool | Failure) -> None:
        """Commit, retry or fail the first transaction. If ordering failed, also fail those queued behind it."""
        s, trx = turn.s, turn.s.waiting[0]
        if isinstance(verdict, Failure):
            self.end(turn, verdict)
            while s.waiting:
                self.end(turn, NOT_PRIMARY)
        elif verdict:
            self.end(turn, trx.results)
        elif trx.failed < s.options.retries:
            s.waiting = (Transaction(trx.ticket, trx.commands, trx.failed + 1), *s.waiting[1:])
        else:
            self.end(turn, DEADLOCK)

    def end(self, turn: Turn[State], results: Results | Failure) -> None:
        """Answer the first transaction."""
        trx, turn.s.waiting = turn.s.waiting[0], turn.s.waiting[1:]
        turn.reply(trx.ticket, (results,) * len(trx.commands) if isinstance(results, Failure) else results)

    def finish(self, turn: Turn[Any]) -> None:
        """End a step: intercept the ordering service's replies, which are verdicts, and start the next transaction."""
        s: State = turn.s
        while s.waiting:
            trx = s.waiting[0]
            reply = next((one for one in turn.out if type(one) is Reply and one.ticket == trx.ticket), None)
            if reply is not None:
                turn.out.remove(reply)
                self.certified(turn, reply.results[0])
            elif trx.ws is None and not s.paused:
                self.replicate(turn)
            else:
                break
        MultiPaxos.finish(self, turn)

    def on_alive(self, turn: Turn[Any], sender: str, m: Alive) -> None:
        """Handle a heartbeat, and ask the others to pause if this node has fallen behind (flow control)."""
        MultiPaxos.on_alive(self, turn, sender, m)
        # A joiner that is so far behind that it needs a snapshot must not stall the cluster.
        if turn.s.options.fc_limit < m.executed - turn.s.executed <= turn.s.options.keep_entries:
            for node in turn.s.others:
                turn.send(node, Pause(), held=False)

    def on_pause(self, turn: Turn[State], sender: str, m: Pause) -> None:
        """Stop submitting write sets for two ticks."""
        turn.s.paused = 2

    def tick(self, turn: Turn[Any], event: Tick) -> None:
        """Count down a flow-control pause, and run the Multi-Paxos timers."""
        turn.s.paused = max(0, turn.s.paused - 1)
        MultiPaxos.tick(self, turn, event)

    def observe(self, s: Any) -> dict[str, Any]:
        """The public fields of a node."""
        return {**super().observe(s), "seqno": s.copy.replica.value.seqno}


PROTOCOL = replace(Galera(CERTIFIED).protocol(), alone=STORE.writes)
"""Each write gets its own request, and so its own transaction.

Batched writes would share one, possibly old, snapshot.
"""
