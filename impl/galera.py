"""Galera: a transaction runs at any node; its write set is ordered, and every node certifies it in the same way.

Pedone, Guerraoui and Schiper, The database state machine approach (2003); the names are those of specs/galera.pspec.
The total order is that of `impl.multi_paxos`, so the primary component is a majority of the members, and a joiner gets
the write sets that it lacks (IST) or a snapshot (SST).
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from immutables import Map

from impl import multi_paxos
from impl.multi_paxos import Alive, MultiPaxos
from impl.shared import keyspace, leading
from impl.shared.keyspace import Draft, Keyspace
from impl.shared.machine import Results, StateMachine
from impl.shared.sessions import NONE
from impl.shared.timeless import STORE
from pyspec.runtime.core.codec import check_of
from pyspec.runtime.core.effects import BUSY, Command, Failure, Reply, Request, Tick
from pyspec.runtime.core.packing import pack, unpack
from pyspec.runtime.core.turn import Turn, timer

DEADLOCK = Failure("DEADLOCK another node has written the same key; try the transaction again")
NOT_PRIMARY = Failure("CLUSTERDOWN this node is not in the primary component")
REMEMBERED = 16_384
"""Write sets that the certification index covers at least (cert.max_length): one that is older fails."""
Rows = tuple[tuple[bytes, bytes | None], ...]


class WriteSet(NamedTuple):
    """What a transaction has written (None: deleted), after it had `seen` so many write sets at its node."""

    origin: str
    seen: int
    rows: Rows


@dataclass(frozen=True, slots=True)
class Database:
    """The rows after `seqno` write sets. `index`: which one wrote a key last; `verdicts` are those of the latest."""

    keys: Keyspace = field(default_factory=Keyspace)
    seqno: int = 0
    index: Map[bytes, int] = NONE
    verdicts: tuple[tuple[int, WriteSet, bool], ...] = field(default=(), compare=False)


def certify(db: Database, ws: WriteSet) -> Database:
    """The next write set passes unless one that its node had not seen has passed, and has written one of its keys."""
    seqno, index, draft = db.seqno + 1, db.index, Draft(db.keys, 0)
    passes = seqno - ws.seen <= REMEMBERED and all(index.get(key, 0) <= ws.seen for key, _ in ws.rows)
    for key, value in ws.rows if passes else ():
        index = index.set(key, seqno)
        if value is None:
            draft.remove(key)
        else:
            draft.put(key, value)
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
)


def named(keys: Keyspace, commands: tuple[Command, ...]) -> Iterator[bytes]:
    """All keys that commands may write, and other words."""
    for name, *words in commands:
        yield from named(keys, words[1]) if name == b"EXEC" else keys.items if name.startswith(b"FLUSH") else words


@dataclass(frozen=True)
class Options(leading.Options):
    """What an operator may set: wsrep_sync_wait for reads, wsrep_retry_autocommit, gcs.fc_limit."""

    sync_wait: bool = False
    retries: int = 3
    fc_limit: int = 16


@dataclass(frozen=True, slots=True)
class Pause:
    """Flow control: the sender has fallen behind; send no write sets for two ticks."""


@dataclass(frozen=True, slots=True)
class Transaction:
    """Commands of a client; once they have run, their write set and what they answer if it passes."""

    ticket: int
    commands: tuple[Command, ...]
    failed: int = 0
    ws: WriteSet | None = None
    results: Results = ()


@dataclass
class State(multi_paxos.State):
    """A node. Its transactions run one after the other, as if they all wanted one lock."""

    waiting: tuple[Transaction, ...] = ()
    paused: int = timer()


class Galera(MultiPaxos):
    """The core."""

    name = "galera"
    state = State
    options = Options

    def request(self, turn: Turn[Any], event: Request) -> None:
        """Reads are this node's affair, unless they are to wait for all that was committed before."""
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
        """Run the first transaction on a snapshot, and have what it has changed ordered."""
        s, trx = turn.s, turn.s.waiting[0]
        db: Database = s.copy.replica.value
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
        """The first transaction commits, or runs again. If the order is out of reach, those behind it end, too."""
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
        """The order's answer to a write set is a verdict, which is not for the client."""
        s: State = turn.s
        while s.waiting:
            trx = s.waiting[0]
            told = next((one for one in turn.out if type(one) is Reply and one.ticket == trx.ticket), None)
            if told is not None:
                turn.out.remove(told)
                self.certified(turn, told.results[0])
            elif trx.ws is None and not s.paused:
                self.replicate(turn)
            else:
                break
        MultiPaxos.finish(self, turn)

    def on_alive(self, turn: Turn[Any], sender: str, m: Alive) -> None:
        """A node that falls behind holds the others up; a joiner that needs a snapshot does not."""
        MultiPaxos.on_alive(self, turn, sender, m)
        if turn.s.options.fc_limit < m.executed - turn.s.executed <= turn.s.options.keep_entries:
            for node in turn.s.others:
                turn.send(node, Pause(), held=False)

    def on_pause(self, turn: Turn[State], sender: str, m: Pause) -> None:
        """Flow control."""
        turn.s.paused = 2

    def tick(self, turn: Turn[Any], event: Tick) -> None:
        """A pause ends by itself."""
        turn.s.paused = max(0, turn.s.paused - 1)
        MultiPaxos.tick(self, turn, event)

    def observe(self, s: Any) -> dict[str, Any]:
        """The public fields of a node."""
        return {**super().observe(s), "seqno": s.copy.replica.value.seqno}


PROTOCOL = replace(Galera(CERTIFIED).protocol(), alone=STORE.writes)
"""A request is one transaction. Several in one write set would share a snapshot, which is older than some may have."""
