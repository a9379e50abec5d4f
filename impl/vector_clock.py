"""A store in the style of Dynamo and Riak: concurrent writes are all kept, as siblings.

GET returns all siblings and a context; SET with that context replaces them. Versions are dotted version vectors
(Preguiça and others 2010): a dot that identifies the write, and the version vector of what its client had read. Every
node has every key. A read completes when R nodes have answered, and a write when W nodes have stored it. The
coordinator keeps a write for nodes that do not answer (hinted handoff), and updates nodes that returned stale data
(read repair).

See vector_clock.pspec, and sections 4.4 to 4.6 of DeCandia and others, Dynamo (2007).
"""

import binascii
from collections.abc import Iterable
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from impl.shared import joined
from impl.shared.joined import Change, Digest, Item, Joined
from impl.shared.keyed import Keyed
from pyspec.runtime.core.effects import OK, Command, Failure, Request, Result, Tick
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import Unreadable, pack, unpack
from pyspec.runtime.core.turn import Turn

Clock = tuple[tuple[str, int], ...]
"""A version vector: each actor with the number of its last write, sorted by actor."""
Version = tuple[str, int, Clock, bytes | None]
"""A dot (actor and counter), the context that the client had read, and the value (None for a deletion)."""
Siblings = tuple[Version, ...]

UNKNOWN = Failure("UNKNOWN too few nodes acknowledged this write; it may or may not be kept")
NO_QUORUM = Failure("CLUSTERDOWN too few nodes have answered in time")
NO_CONTEXT = Failure("ERR the third argument of SET must be a context returned by GET")


def merged(clocks: Iterable[Clock]) -> Clock:
    """Return the pointwise maximum of version vectors."""
    found: dict[str, int] = {}
    for clock in clocks:
        for actor, count in clock:
            found[actor] = max(count, found.get(actor, 0))
    return tuple(sorted(found.items()))


def context(siblings: Siblings) -> Clock:
    """Return the version vector that covers all these siblings and their pasts."""
    return merged([*(past for _, _, past, _ in siblings), *(((actor, count),) for actor, count, _, _ in siblings)])


def reduced(siblings: Siblings) -> Siblings:
    """Drop the versions that are in the past of another version."""
    # Only pasts count, not dots. Otherwise a write would hide a concurrent earlier write at the same coordinator.
    seen = dict(merged(past for _, _, past, _ in siblings))
    return tuple([version for version in siblings if version[1] > seen.get(version[0], 0)])


def parsed(text: bytes) -> Clock | None:
    """Decode a client's context. Return None if it is malformed."""
    try:
        clock = unpack(binascii.a2b_base64(text, strict_mode=True))
    except binascii.Error, Unreadable:
        return None
    # A write counts on from the context, and peers must still accept the result.
    return clock if is_clock(clock) and all(count < 1 << 61 for _, count in clock) else None


def is_clock(data: Any) -> bool:
    """Whether data from outside is a version vector."""
    right = type(data) is tuple and all(type(row) is tuple and [*map(type, row)] == [str, int] for row in data)
    return right and data == merged([data]) and all(0 < count < 1 << 62 for _, count in data)


class Versions(Keyed):
    """Siblings under each key."""

    word = "string"
    usages = {b"GET": (1, 1, False), b"SET": (2, 3, True), b"GETSET": (2, 2, True)}

    def join(self, a: Siblings, b: Siblings) -> Siblings:
        """Return the union of two sets of siblings, without the versions that another one supersedes."""
        return reduced(tuple(sorted({version[:2]: version for version in (*a, *b)}.values())))

    def shown(self, held: Siblings) -> tuple[bytes, ...] | None:
        """Return the values of the siblings that are not deletions, or None."""
        return tuple([value for *_, value in held if value is not None]) or None

    def written(self, held: Siblings, actor: str, past: Clock, value: bytes | None) -> Siblings:
        """Return all siblings after a write."""
        count = dict(merged((context(held), past))).get(actor, 0) + 1
        # The delta includes the other siblings. A replica with only the new dot would hand out a context that covers
        # this actor's earlier, concurrent writes, and the next write would drop them unread.
        return self.join(held, ((actor, count, past, value),))

    def removed(self, held: Siblings, actor: str, now: int) -> Siblings:
        """Return a deletion, which supersedes all siblings known here."""
        return self.written(held, actor, context(held), None)

    def answer(self, held: Siblings | None, actor: str, command: Command, now: int) -> tuple[Result, Siblings | None]:
        """Run GET, GETSET or SET. A read returns a context and the values, sorted by writer."""
        name, _, *words = command
        known = held or ()
        reply = (binascii.b2a_base64(pack(context(known)), newline=False), self.shown(known) or ()) if held else None
        if name == b"GET":
            return reply, None
        if name == b"GETSET":
            return reply, self.written(known, actor, context(known), words[0])
        past = parsed(words[1]) if len(words) > 1 else ()
        return (NO_CONTEXT, None) if past is None else (OK, self.written(known, actor, past, words[0]))

    def valid(self, data: Any) -> bool:
        """Whether data from a peer is siblings."""
        return type(data) is tuple and all(
            type(row) is tuple
            and len(row) == 4
            and is_clock((row[:2],))
            and is_clock(row[2])
            and type(row[3]) in (bytes, type(None))
            for row in data
        )

    def workload(self, random: Random) -> Command:
        """Return a random command on a few keys, so that writers conflict."""
        key, value = b"k%d" % random.randrange(2), b"%d" % random.randrange(1000)
        return random.choice(((b"GET", key), (b"SET", key, value), (b"GETSET", key, value), (b"DEL", key)))


@dataclass(frozen=True, slots=True)
class Fetch:
    """A request for a replica's versions of some keys."""

    number: int
    keys: tuple[bytes, ...]


@dataclass(frozen=True, slots=True)
class Fetched:
    """The reply to Fetch."""

    number: int
    items: tuple[Item, ...]


@dataclass(frozen=True, slots=True)
class Store:
    """A request to store versions and acknowledge them."""

    number: int
    items: tuple[Item, ...]


@dataclass(frozen=True, slots=True)
class Stored:
    """The reply to Store, sent once the versions are durable."""

    number: int


@dataclass(frozen=True, slots=True)
class Options(joined.Options):
    """The read quorum R, the write quorum W, and the client timeout in milliseconds. A quorum of 0 is a majority."""

    reads: int = 0
    writes: int = 0
    patience_ms: int = 3000


@dataclass(frozen=True, slots=True)
class Ask:
    """A coordinated request: a read of `keys` from the other nodes or, if it has `results`, a write of them.

    `left` has the nodes that have not replied, and `replies` those received so far. `ticket` is None once the client is
    answered; the request then stays only for read repair and hinted handoff.
    """

    ticket: int | None
    commands: tuple[Command, ...]
    keys: tuple[bytes, ...]
    left: frozenset[str]
    wall: int = 0
    since: int = 0
    replies: tuple[tuple[str, tuple[Item, ...]], ...] = ()
    results: tuple[Result, ...] | None = None


@dataclass
class State(joined.State):
    """The state of a replica and the requests that it coordinates. `missed` has the hinted keys for each node."""

    options: Options
    asks: Map[int, Ask] = joined.NONE
    made: int = 0
    missed: Map[str, Map[bytes, None]] = joined.NONE

    @property
    def others(self) -> frozenset[str]:
        """All other nodes."""
        return frozenset(self.members) - {self.me}

    @property
    def read_quorum(self) -> int:
        """R, which counts this node."""
        return min(self.options.reads or len(self.members) // 2 + 1, len(self.members))

    @property
    def write_quorum(self) -> int:
        """W, which counts this node."""
        return min(self.options.writes or len(self.members) // 2 + 1, len(self.members))


class Quorums(Joined):
    """The gossip core, extended with read and write quorums."""

    made_of = (State, Options)

    def request(self, turn: Turn[Any], event: Request) -> None:
        """Coordinate a client's commands. All except SET and flushes first read from R nodes."""
        reading = [command for command in event.commands if command[0] not in (b"SET", b"FLUSHDB", b"FLUSHALL")]
        parts = [part for command in reading for part in self.kind.parts(command, turn.s.items)[0]]
        keys = tuple(dict.fromkeys([part[1] for part in parts]))
        ask = Ask(event.ticket, event.commands, keys, turn.s.others, event.wall, turn.s.clock)
        if keys and not self.enough(turn.s, turn.s.read_quorum, ask.left):
            self.begin(turn, ask)
        else:
            self.perform(turn, ask)

    def enough(self, s: State, quorum: int, left: frozenset[str]) -> bool:
        """Whether a quorum has replied, counting this node. `left` has the nodes that have not."""
        return len(s.members) - len(left) >= quorum

    def known(self, s: State, keys: Iterable[bytes]) -> tuple[Item, ...]:
        """Return this node's versions of some keys."""
        return tuple([(key, self.kind.dump(held)) for key in keys if (held := s.held(key)) is not None])

    def begin(self, turn: Turn[Any], ask: Ask) -> None:
        """Send a read or write request to the nodes that have not replied."""
        s = turn.s
        s.made += 1
        # The incarnation is part of the number, so a reply to a request from before a restart cannot count.
        number = (s.life << 32) + s.made
        s.asks = s.asks.set(number, ask)
        message = Fetch(number, ask.keys) if ask.results is None else Store(number, self.known(s, ask.keys))
        for node in sorted(ask.left):
            turn.send(node, message)

    def perform(self, turn: Turn[Any], ask: Ask) -> None:
        """Run a client's commands. If they change anything, the reply waits until W nodes have stored it."""
        results, changes = self.run(turn, ask.commands, ask.wall)
        if changes:
            keys, ticket = tuple(dict.fromkeys([key for key, _ in changes])), ask.ticket
            if self.enough(turn.s, turn.s.write_quorum, turn.s.others):
                turn.reply(ask.ticket or 0, results, held=True)
                ticket = None
            self.begin(turn, replace(ask, ticket=ticket, keys=keys, left=turn.s.others, replies=(), results=results))
        else:
            turn.reply(ask.ticket or 0, results, held=True)

    def on_fetch(self, turn: Turn[Any], sender: str, message: Fetch) -> None:
        """Reply with our versions of the requested keys."""
        turn.send(sender, Fetched(message.number, self.known(turn.s, message.keys)))

    def on_fetched(self, turn: Turn[Any], sender: str, message: Fetched) -> None:
        """Merge a read reply. With R replies, run the commands; then repair the nodes that were stale."""
        self.take(turn, message.items)
        ask = turn.s.asks.get(message.number)
        # A duplicate reply must not count twice toward the quorum.
        if ask is None or sender not in ask.left:
            return
        ask = replace(ask, left=ask.left - {sender}, replies=(*ask.replies, (sender, message.items)))
        if ask.ticket is not None and self.enough(turn.s, turn.s.read_quorum, ask.left):
            self.perform(turn, ask)
            ask = replace(ask, ticket=None)
        if ask.ticket is None:
            ours = self.known(turn.s, ask.keys)
            for node, items in ask.replies:
                if items != ours:
                    turn.send(node, Change(ours))
            ask = replace(ask, replies=())
        self.put(turn.s, message.number, ask)

    def put(self, s: State, number: int, ask: Ask) -> None:
        """Keep a request until all nodes have replied."""
        s.asks = s.asks.set(number, ask) if ask.left else s.asks.delete(number)

    def on_store(self, turn: Turn[Any], sender: str, message: Store) -> None:
        """Store a write or a hint, and acknowledge it once it is durable."""
        self.take(turn, message.items)
        turn.send(sender, Stored(message.number))

    def on_stored(self, turn: Turn[Any], sender: str, message: Stored) -> None:
        """Count a write acknowledgement, and answer the client once W nodes have the write."""
        ask = turn.s.asks.get(message.number)
        if ask is None or sender not in ask.left:
            return
        ask = replace(ask, left=ask.left - {sender})
        if ask.ticket is not None and self.enough(turn.s, turn.s.write_quorum, ask.left):
            turn.reply(ask.ticket, ask.results or (), held=True)
            ask = replace(ask, ticket=None)
        self.put(turn.s, message.number, ask)

    def on_digest(self, turn: Turn[Any], sender: str, message: Digest) -> None:
        """Handle gossip. The sender is reachable again, so also send it its hints, up to the message size."""
        super().on_digest(turn, sender, message)
        s, size, keys = turn.s, 0, list[bytes]()
        for key in s.missed.get(sender, ()):
            size += len(pack(self.known(s, (key,))))
            keys.append(key)
            if size >= s.options.gossip_bytes:
                break
        if keys:
            with s.missed[sender].mutate() as left:
                for key in keys:
                    del left[key]
                s.missed = s.missed.set(sender, left.finish())
            self.begin(turn, Ask(None, (), tuple(sorted(keys)), frozenset((sender,)), since=s.clock, results=()))

    def ticked(self, turn: Turn[Any], event: Tick) -> None:
        """Time out requests, and keep hints for the nodes that missed a write."""
        super().ticked(turn, event)
        s = turn.s
        for number, ask in sorted(s.asks.items()):
            if s.clock - ask.since >= s.options.patience_ms:
                s.asks = s.asks.delete(number)
                if ask.ticket is not None:
                    failure = NO_QUORUM if ask.results is None else UNKNOWN
                    turn.reply(ask.ticket, (failure,) * len(ask.commands))
                if ask.results is not None:
                    for node in ask.left:
                        s.missed = s.missed.set(node, s.missed.get(node, Map()).update(dict.fromkeys(ask.keys)))


PROTOCOL = Quorums(Versions()).protocol("vector_clock", (Fetch, Fetched, Store, Stored))
