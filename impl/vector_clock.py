"""A store in the style of Dynamo and Riak: writes that did not know of each other stay beside each other, as siblings.

GET gives all siblings and a context; SET with that context takes their place. A version is its dot (the write that made
it) and the version vector of what its client had read: dotted version vectors (Preguiça and others 2010). Every node
has every key. A read has ended when R nodes have answered, a write when W nodes have it on their disks; whoever
coordinates it keeps it for those that do not answer (hinted handoff), and tells those that knew less (read repair).
See specs/vector_clock.pspec; DeCandia and others, Dynamo (2007).
"""

import binascii
from collections.abc import Iterable
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from immutables import Map

from impl.shared import joined
from impl.shared.joined import Change, Digest, Item, Joined
from impl.shared.keyed import Keyed
from pyspec.runtime.core.effects import OK, Command, Failure, Request, Result, Tick
from pyspec.runtime.core.packing import Unreadable, pack, unpack
from pyspec.runtime.core.turn import Turn

Clock = tuple[tuple[str, int], ...]
"""A version vector: actors in order, each with the number of its last write."""
Version = tuple[str, int, Clock, bytes | None]
"""A dot, what the client had read, and the value: None for a deletion."""
Siblings = tuple[Version, ...]

UNKNOWN = Failure("UNKNOWN too few nodes have said that they have this write; it may be kept, or not")
NO_QUORUM = Failure("CLUSTERDOWN too few nodes have answered in time")
NO_CONTEXT = Failure("ERR the third argument of SET is a context that GET has given")


def merged(clocks: Iterable[Clock]) -> Clock:
    """Everything that some of these vectors tell."""
    found: dict[str, int] = {}
    for clock in clocks:
        for actor, count in clock:
            found[actor] = max(count, found.get(actor, 0))
    return tuple(sorted(found.items()))


def context(siblings: Siblings) -> Clock:
    """What a client has seen that reads these."""
    return merged([*(past for _, _, past, _ in siblings), *(((actor, count),) for actor, count, _, _ in siblings)])


def reduced(siblings: Siblings) -> Siblings:
    """Without those that the writer of another had read."""
    seen = dict(merged(past for _, _, past, _ in siblings))
    return tuple([version for version in siblings if version[1] > seen.get(version[0], 0)])


def parsed(text: bytes) -> Clock | None:
    """The context that a client sends."""
    try:
        clock = unpack(binascii.a2b_base64(text, strict_mode=True))
    except (binascii.Error, Unreadable):
        return None
    return clock if is_clock(clock) else None


def is_clock(data: Any) -> bool:
    """Whether data from outside is a version vector."""
    right = type(data) is tuple and all(type(row) is tuple and [*map(type, row)] == [str, int] for row in data)
    return right and data == merged([data]) and all(0 < count < 1 << 62 for _, count in data)


class Versions(Keyed):
    """Siblings under each key."""

    word = "string"
    usages = {b"GET": (1, 1, False), b"SET": (2, 3, True), b"GETSET": (2, 2, True)}

    def join(self, a: Siblings, b: Siblings) -> Siblings:
        """What no version of either side has in its past."""
        return reduced(tuple(sorted({version[:2]: version for version in (*a, *b)}.values())))

    def shown(self, held: Siblings) -> tuple[bytes, ...] | None:
        """The values that are there."""
        return tuple([value for *_, value in held if value is not None]) or None

    def written(self, held: Siblings, actor: str, past: Clock, value: bytes | None) -> Siblings:
        """All siblings after a write: who gets a version gets those beside it, or its dot would claim too much."""
        count = dict(merged((context(held), past))).get(actor, 0) + 1
        return self.join(held, ((actor, count, past, value),))

    def removed(self, held: Siblings, actor: str, now: int) -> Siblings:
        """A deletion is a write by somebody who has read everything."""
        return self.written(held, actor, context(held), None)

    def answer(self, held: Siblings | None, actor: str, command: Command, now: int) -> tuple[Result, Siblings | None]:
        """Reads give a context and the values, in the order of their writers."""
        name, _, *words = command
        known = held or ()
        told = (binascii.b2a_base64(pack(context(known)), newline=False), self.shown(known) or ()) if held else None
        if name == b"GET":
            return told, None
        if name == b"GETSET":
            return told, self.written(known, actor, context(known), words[0])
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
        """Few keys, so that writers meet."""
        key, value = b"k%d" % random.randrange(2), b"%d" % random.randrange(1000)
        return random.choice(((b"GET", key), (b"SET", key, value), (b"GETSET", key, value), (b"DEL", key)))


@dataclass(frozen=True, slots=True)
class Fetch:
    """What do you know of these keys?"""

    number: int
    keys: tuple[bytes, ...]


@dataclass(frozen=True, slots=True)
class Fetched:
    """That is what I know of them."""

    number: int
    items: tuple[Item, ...]


@dataclass(frozen=True, slots=True)
class Store:
    """Write this down, and say so."""

    number: int
    items: tuple[Item, ...]


@dataclass(frozen=True, slots=True)
class Stored:
    """It is on my disk."""

    number: int


@dataclass(frozen=True, slots=True)
class Options(joined.Options):
    """R, W, and how long a client waits."""

    reads: int = 2
    writes: int = 2
    patience_ms: int = 3000


@dataclass(frozen=True, slots=True)
class Ask:
    """A question to other nodes, for a client's commands: what they know of `keys`; or, with `results`, to store that.

    `left` are the nodes that have not answered yet, `told` is what others said. The ticket is None once the client has
    been answered: what is left then is repair, and hints for nodes that were away.
    """

    ticket: int | None
    commands: tuple[Command, ...]
    keys: tuple[bytes, ...]
    left: frozenset[str]
    wall: int = 0
    since: int = 0
    told: tuple[tuple[str, tuple[Item, ...]], ...] = ()
    results: tuple[Result, ...] | None = None


@dataclass
class State(joined.State):
    """A replica, and what it coordinates. `missed`: keys of which other nodes have not heard all that they should."""

    options: Options
    asks: Map[int, Ask] = joined.NONE
    made: int = 0
    missed: Map[str, Map[bytes, None]] = joined.NONE

    @property
    def others(self) -> frozenset[str]:
        """All other nodes."""
        return frozenset(self.members) - {self.me}


class Quorums(Joined):
    """The service on a join, with R and W."""

    made_of = (State, Options)

    def request(self, turn: Turn[Any], event: Request) -> None:
        """All commands but SET look at what is there: R nodes are asked first."""
        reading = [command for command in event.commands if command[0] not in (b"SET", b"FLUSHDB", b"FLUSHALL")]
        parts = [part for command in reading for part in self.kind.parts(command, turn.s.items)[0]]
        keys = tuple(dict.fromkeys([part[1] for part in parts]))
        ask = Ask(event.ticket, event.commands, keys, turn.s.others, event.wall, turn.s.clock)
        if keys and not self.enough(turn.s, turn.s.options.reads, ask.left):
            self.begin(turn, ask)
        else:
            self.perform(turn, ask)

    def enough(self, s: State, quorum: int, left: frozenset[str]) -> bool:
        """Whether so many nodes have answered, this one among them."""
        return len(s.members) - len(left) >= min(quorum, len(s.members))

    def known(self, s: State, keys: Iterable[bytes]) -> tuple[Item, ...]:
        """What this node knows of some keys."""
        return tuple([(key, self.kind.dump(held)) for key in keys if (held := s.held(key)) is not None])

    def begin(self, turn: Turn[Any], ask: Ask) -> None:
        """Ask the nodes that are left."""
        s = turn.s
        s.made += 1
        number = (s.life << 32) + s.made
        s.asks = s.asks.set(number, ask)
        message = Fetch(number, ask.keys) if ask.results is None else Store(number, self.known(s, ask.keys))
        for node in sorted(ask.left):
            turn.send(node, message)

    def perform(self, turn: Turn[Any], ask: Ask) -> None:
        """Carry out a client's commands; the answer waits until W nodes have what they change."""
        results, changes = self.run(turn, ask.commands, ask.wall)
        if changes:
            keys, ticket = tuple(dict.fromkeys([key for key, _ in changes])), ask.ticket
            if self.enough(turn.s, turn.s.options.writes, turn.s.others):
                turn.reply(ask.ticket or 0, results, held=True)
                ticket = None
            self.begin(turn, replace(ask, ticket=ticket, keys=keys, left=turn.s.others, told=(), results=results))
        else:
            turn.reply(ask.ticket or 0, results, held=True)

    def on_fetch(self, turn: Turn[Any], sender: str, message: Fetch) -> None:
        """A question about some keys."""
        turn.send(sender, Fetched(message.number, self.known(turn.s, message.keys)))

    def on_fetched(self, turn: Turn[Any], sender: str, message: Fetched) -> None:
        """An answer. Once there are enough, the commands are carried out, and who knew less is told."""
        self.take(turn, message.items)
        ask = turn.s.asks.get(message.number)
        if ask is None or sender not in ask.left:
            return
        ask = replace(ask, left=ask.left - {sender}, told=(*ask.told, (sender, message.items)))
        if ask.ticket is not None and self.enough(turn.s, turn.s.options.reads, ask.left):
            self.perform(turn, ask)
            ask = replace(ask, ticket=None)
        if ask.ticket is None:
            ours = self.known(turn.s, ask.keys)
            for node, items in ask.told:
                if items != ours:
                    turn.send(node, Change(ours))
            ask = replace(ask, told=())
        self.put(turn.s, message.number, ask)

    def put(self, s: State, number: int, ask: Ask) -> None:
        """Keep a question while somebody has not answered it."""
        s.asks = s.asks.set(number, ask) if ask.left else s.asks.delete(number)

    def on_store(self, turn: Turn[Any], sender: str, message: Store) -> None:
        """A write, or a hint that was kept for this node."""
        self.take(turn, message.items)
        turn.send(sender, Stored(message.number))

    def on_stored(self, turn: Turn[Any], sender: str, message: Stored) -> None:
        """One more node has it."""
        ask = turn.s.asks.get(message.number)
        if ask is None or sender not in ask.left:
            return
        ask = replace(ask, left=ask.left - {sender})
        if ask.ticket is not None and self.enough(turn.s, turn.s.options.writes, ask.left):
            turn.reply(ask.ticket, ask.results or (), held=True)
            ask = replace(ask, ticket=None)
        self.put(turn.s, message.number, ask)

    def on_digest(self, turn: Turn[Any], sender: str, message: Digest) -> None:
        """A node that is heard from gets what was kept for it, as much as a message may hold."""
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
        """Nobody waits for ever; what a node has missed is kept for it."""
        super().ticked(turn, event)
        s = turn.s
        for number, ask in sorted(s.asks.items()):
            if s.clock - ask.since >= s.options.patience_ms:
                s.asks = s.asks.delete(number)
                if ask.ticket is not None:
                    failure = NO_QUORUM if ask.results is None else UNKNOWN
                    turn.reply(ask.ticket, (failure,) * len(ask.commands))
                for node in ask.left if ask.results is not None else ():
                    s.missed = s.missed.set(node, s.missed.get(node, Map()).update(dict.fromkeys(ask.keys)))


PROTOCOL = Quorums(Versions()).protocol("vector_clock", (Fetch, Fetched, Store, Stored))
