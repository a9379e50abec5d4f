"""Checks whole runs of Redlock against redlock.pspec, using the masters' keys and the clients' logs.

Each lease of the standard length is a client of the specification, which requests the keys written for it and then
decides. So is each renewal, because the specification's `extend` acts at all masters at once. All other keys belong to
one client that never decides. In addition, a lease of any length must have its key at a majority, without a gap when it
is extended.
"""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator
from functools import partial
from itertools import pairwise, zip_longest
from operator import attrgetter, itemgetter
from typing import NamedTuple

from impl.redis_lock.state import data_time
from pyspec.model.data.values import Atom
from pyspec.refine.mapping import Step
from pyspec.refine.mapping.whole_run import WholeRunMapping
from pyspec.refine.specification.cursor import Refused
from refinement.redlock.contenders import NAME, TTL, Entry, diary

TICK = 0.04
"""Seconds per tick of the specification; less than a client's safety margin."""
STRAY, *CLIENTS = (Atom("Client", place, f"Client{place + 1}") for place in range(32))
AT = attrgetter("at")
Timed = tuple[float, Callable[[], None]]


class Key(NamedTuple):
    """The key that a master holds from the time `at` until it `ends`."""

    at: float
    token: str | None
    ends: float


class Leases(WholeRunMapping):
    """Checks the leases of one run."""

    spec = "redlock.pspec"
    role = "Master"

    def follow(self, steps: list[Step]) -> None:
        """Checks the leases that begin before the last step."""
        self.begin({"Client": 1 + len(CLIENTS), "TTL": round(TTL / TICK), "END": 1 << 30})
        self.origin, end = steps[0].moment, steps[-1].moment
        self.keys = {node: list(_keys(step for step in steps if step.node == node)) for node in self.nodes}
        self.counted: dict[tuple[str, Key], Entry] = {}
        self.clients: dict[Entry, Atom] = {}
        moves: list[Timed] = [(k.at, partial(self.write, node, k)) for node in self.nodes for k in self.keys[node][1:]]
        for entries in map(diary, self.calls):
            for lease, then in zip_longest(entries, entries[1:]):
                if lease.ended < min(lease.until, end):
                    last = min(lease.until, then.began if then else end, end)
                    self.held(lease, min(then.ended, end) if then and then.until > then.ended else last)
                    moves += self.taken(lease, last) if lease.method in ("acquire", "reacquire") else ()
        for moment, move in self.in_time(sorted(moves, key=itemgetter(0))):
            while self.cursor.get("now") < self.ticks(moment):
                self.cursor.take("tick")
            move()

    def ticks(self, moment: float) -> int:
        """Converts a time to the specification's ticks."""
        return int((moment - self.origin) / TICK)

    def between(self, node: str, begin: float, end: float) -> list[Key]:
        """The key that a master holds at `begin`, and those that it writes before `end`."""
        keys = self.keys[node]
        first = bisect_right(keys, begin, key=AT)
        return keys[first - 1 : max(first, bisect_left(keys, end, key=AT))]

    def held(self, lease: Entry, end: float) -> None:
        """Checks that a majority has the client's key from the end of its call until `end`."""
        written = {key.at for node in self.nodes for key in self.between(node, lease.ended, end)[1:]}
        for begin, until in pairwise((lease.ended, *sorted(written), end)):
            keys = {node: self.between(node, begin, begin)[0] for node in self.nodes}
            if 2 * sum(key.token == lease.token and key.ends >= until for key in keys.values()) <= len(keys):
                title = f"a client considers the lock held until {end - self.origin:.3f} s, without a majority"
                raise Refused(title, [*self.describe(lease), *(self.shown(*pair, lease) for pair in keys.items())])

    def taken(self, lease: Entry, end: float) -> Iterator[Timed]:
        """Yields a lease's moves. It counts the keys written in its call, unless a late request shortens one."""
        for node in self.nodes:
            own = [key for key in self.between(node, lease.began, end) if key.token == lease.token]
            own = [key for key in own if key.at >= lease.began]
            if own and own[0].at <= lease.ended and all(key.ends >= lease.until for key in own):
                self.counted[node, own[0]] = lease
        yield lease.ended, partial(self.decide, lease)
        yield end, lambda: self.give_up(self.clients.pop(lease))

    def client(self, lease: Entry) -> Atom:
        """The specification's client for a lease, until it is given up."""
        return self.clients.setdefault(lease, next(one for one in CLIENTS if one not in self.clients.values()))

    def write(self, node: str, key: Key) -> None:
        """Takes the actions for a changed key. A late renewal of a counted key changes nothing."""
        master = self.atom(node)
        lease = self.counted.get((node, key))
        if old := self.cursor.get("key", master):
            holder = next((one for one, client in self.clients.items() if client == old.owner), None)
            if holder and holder.token == key.token and master in self.cursor.get("got", old.owner):
                return
            self.take_for(holder, "delete", old.owner, master)
        if key.token is not None:
            self.cursor.take("request", self.client(lease) if lease else STRAY, master)
            if lease is None:
                self.give_up(STRAY)

    def decide(self, lease: Entry) -> None:
        """Takes `decide`, and checks that the client does not overestimate its lease."""
        self.take_for(lease, "decide", self.client(lease))
        if self.ticks(lease.until) > (most := self.cursor.get("valid_until", self.client(lease))):
            raise Refused(f"a client's lease lasts beyond {most * TICK:.3f} s", self.describe(lease))

    def give_up(self, client: Atom) -> None:
        """Takes `give_up` without deleting keys; `delete` removes them one by one."""
        self.cursor.take("give_up", client, where=lambda after: after.key == self.cursor.get("key"))

    def take_for(self, lease: Entry | None, action: str, *arguments: Atom) -> None:
        """Takes an action; if it is refused, adds the client's calls to the report."""
        try:
            self.cursor.take(action, *arguments)
        except Refused as refused:
            raise Refused(refused.title, [*refused.lines, *(self.describe(lease) if lease else ())]) from None

    def describe(self, lease: Entry) -> list[str]:
        """Describes a client's calls up to the one after a lease, with the functions that ran."""
        entries = next(entries for entries in map(diary, self.calls) if lease in entries)
        return [
            f"{one.method} from {one.began - self.origin:.3f} to {one.ended - self.origin:.3f} s, valid for "
            f"{max(one.until - one.ended, 0):.3f} s more, by {one.functions}"
            for one in entries[: entries.index(lease) + 2]
        ]

    def shown(self, node: str, key: Key, lease: Entry) -> str:
        """A key in words."""
        times = f"from {key.at - self.origin:.3f} to {key.ends - self.origin:.3f} s"
        whose = "its" if key.token == lease.token else "another"
        return f"{node} has {whose} key {times}" if key.token else f"{node} has none"


def _keys(steps: Iterator[Step]) -> Iterator[Key]:
    """Yields the keys that a master wrote in steps that no crash undid."""
    last = None
    yield Key(-1.0, None, -1.0)
    for step in steps:
        item = step.after.keys.items.get(NAME)
        if not step.lost and item != last:
            left = (item.deadline or math.inf) - data_time(step.after) if item else 0
            yield Key(step.moment, item and item.value.decode(), step.moment + left / 1000)
            last = item
