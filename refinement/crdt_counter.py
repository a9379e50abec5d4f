"""Maps impl/crdt_counter.py to crdt_counter.pspec.

In the specification a replica sends its whole state. In the implementation each incarnation of a node is an actor with
its own entry in every counter, and a message has the entries of some actors. So each (actor, counter) pair is mapped to
a replica that counts, publishes and never merges. The nodes are replicas that only merge.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from random import Random
from typing import Any

from impl.crdt_counter import PROTOCOL, SIGNS, Counters
from impl.shared.joined import Change, Item, State
from pyspec.model.data.values import Atom, Map, Rec
from pyspec.refine.mapping import Exemption, Step, View
from pyspec.refine.mapping.limits import RANDOM
from pyspec.refine.specification.cursor import Refused, SpecCursor
from pyspec.runtime.core.effects import Command, Reply, Request
from refinement.shared.joined import JoinedMapping
from refinement.shared.probes import NO_AMOUNTS
from refinement.shared.redis_client import RedisClient


class CounterMapping(JoinedMapping):
    """Maps the PN-counter."""

    protocol = PROTOCOL
    kind = Counters()
    spec = "crdt_counter.pspec"
    wire_clients = (RedisClient,)
    uncovered = "the results of commands (tested in Python); authentication"
    sizes = {"Replica": 36, "MAX": 80, "capacity set": 1 << 14}
    live_sizes = {"MAX": 100_000}
    small_sizes = {"Replica": 2, "MAX": 1}
    role = "Replica"
    exemptions = (
        Exemption(["value_is_what_was_seen", "inflationary"], "they scan 36 replicas", every=5, runs=RANDOM),
        Exemption(["strong_convergence", "reads_count_updates"], "they read all pairs of 36 replicas", every=500),
        Exemption(
            ["value_is_what_was_seen", "inflationary", "strong_convergence", "reads_count_updates"],
            "too slow for the update counts of a live run",
            runs=["live"],
        ),
    )
    keys = (b"c0", b"c1")
    changes = ((b"INCR", b"c0"), (b"DECR", b"c0"), (b"INCRBY", b"c0", b"2"))
    refused = tuple((b"INCRBY", b"c0", amount) for amount in (*NO_AMOUNTS, b"%d" % (1 << 62)))
    stable = frozenset({"Replica.plus", "Replica.minus"})

    def replica(self, spec: SpecCursor, key: bytes, actor: str, new: bool = False) -> Atom:
        """The replica that represents an actor in a counter."""
        known = spec.facts.get(("actor", key, actor))
        if known is None and not new:
            raise Refused(f"{actor} has never changed {key!r}", [])
        if known is None:
            known = spec.facts.get(("actors",), len(self.nodes)) + 1
            spec.facts = spec.facts.set(("actors",), known).set(("actor", key, actor), known)
        return self.abstract.atom("Replica", f"Replica{known}")

    def view(self, spec: SpecCursor, node: str, state: State) -> View:
        """What a node knows of each actor."""
        plus: dict[Any, Any] = dict.fromkeys(spec.get("Replica.plus"), 0)
        minus = dict(plus)
        for shard in state.shards.values():
            for key, held in shard.items():
                for actor, up, down in held:
                    replica = self.replica(spec, key, actor)
                    plus[replica], minus[replica] = up, down
        return {("Replica.plus", self.atom(node)): Map(plus), ("Replica.minus", self.atom(node)): Map(minus)}

    def states(self, spec: SpecCursor, items: Iterable[Item]) -> Iterator[Rec]:
        """Yields the specification's message for each actor entry in `items`."""
        nothing = dict.fromkeys(spec.get("Replica.plus"), 0)
        for key, held in items:
            for actor, up, down in held:
                replica = self.replica(spec, key, actor)
                yield Rec(
                    "State", ("plus", "minus", "from"), (*(Map({**nothing, replica: n}) for n in (up, down)), replica)
                )

    def says(self, spec: SpecCursor, node: str, to: str, message: Any) -> tuple[Rec, ...]:
        """The entries of a change or gossip message. A digest maps to no message."""
        return tuple(self.states(spec, message.items)) if isinstance(message, Change) else ()

    def follow(self, spec: SpecCursor, step: Step) -> None:
        """Takes the actors' increments and decrements for a request, and a merge for each entry received."""
        me = self.atom(step.node)
        if isinstance(step.event, Request):
            for key, ((actor, up, down),) in self.persisted(step):
                replica = self.replica(spec, key, actor, new=True)
                for action, variable, count in (("increment", "plus", up), ("decrement", "minus", down)):
                    while spec.get(f"Replica.{variable}", replica)[replica] < count:
                        spec.take(action, replica)
                spec.take("publish", replica)
        for state in self.states(spec, self.arrived(step) or self.persisted(step)):
            spec.take("on_State", me, state)

    def restarted(self, spec: SpecCursor, step: Step) -> None:
        """Forgets the new actor's counts: an incarnation of which nothing was durable reuses its name."""
        for key in self.keys:
            if ("actor", key, step.after.actor) in spec.facts:
                spec.facts = spec.facts.delete(("actor", key, step.after.actor))

    def answered(self, step: Step, request: Request) -> Iterator[str]:
        """Checks that each answer is the node's value including the client's own changes."""
        known = {key: counted(step.before, key) for key in self.keys}
        wanted = []
        for name, key, *rest in request.commands:
            known[key] = known.get(key, 0) + SIGNS.get(name, 0) * int(rest[0] if rest else 1)
            wanted.append(known[key])
        for effect in step.effects:
            if isinstance(effect, Reply) and [int(result or 0) for result in effect.results] != wanted:
                yield f"{step.node} answers {effect.results} to {request.commands}, not {wanted}"

    def finished(self, states: dict[str, Any], history: list[Any], seconds: float) -> Iterator[str]:
        """Also checks that every acknowledged change is counted."""
        yield from super().finished(states, history, seconds)
        if len(states) == len(self.nodes):
            found = {key: counted(next(iter(states.values())), key) for key in self.keys}
            yield from missed(found, history)

    def live_problems(self, history: list[Any]) -> list[str]:
        """Also checks that the final reads count every acknowledged change."""
        last = {call.command[1]: int(call.result) for call in history if call.client >= 10_000}
        return super().live_problems(history) + list(missed(last, history))

    def workload(self, random: Random) -> Command:
        """A read, increment or decrement of one of two counters."""
        name = random.choice((b"INCR", b"DECR", b"GET", b"INCRBY", b"DECRBY"))
        key = random.choice(self.keys)
        return (name, key, b"%d" % random.randrange(-2, 4)) if name.endswith(b"BY") else (name, key)


def counted(state: State, key: bytes) -> int:
    """The value of a counter at a replica."""
    return sum(up - down for _, up, down in state.held(key) or ())


def missed(found: dict[bytes, int], calls: list[Any]) -> Iterator[str]:
    """Yields the counters that differ from the sum of acknowledged changes by more than unanswered calls explain."""
    sure = Counter[bytes]()
    least = Counter[bytes]()
    most = Counter[bytes]()
    for call in calls:
        name, key, *rest = call.command
        amount = SIGNS.get(name, 0) * int(rest[0] if rest else 1)
        if call.returned is not None:
            sure[key] += amount
        else:
            least[key] = least[key] + min(amount, 0)
            most[key] = most[key] + max(amount, 0)
    for key, number in found.items():
        if not sure[key] + least[key] <= number <= sure[key] + most[key]:
            yield f"{key!r} is {number}; the changes that were acknowledged make {sure[key]}"


MAPPING = CounterMapping()
