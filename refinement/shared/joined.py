"""The part of a mapping that all data types on `impl.shared.joined` share.

Replicas end up alike; a message says no more than its sender knows; a client is told what the node knows, and a command
does to that what a dumb model of it does.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any, ClassVar

from impl.shared.gossip import Life
from impl.shared.joined import Change, Digest, Item, Joined, State
from impl.shared.keyed import Keyed
from pyspec.refine.checker.source import named
from pyspec.refine.mapping import ProtocolMapping, Step
from pyspec.refine.specification.walk import Walk
from pyspec.runtime.core.effects import Command, Persist, Receive, Reply, Request, Send
from pyspec.runtime.core.turn import untimed
from pyspec.runtime.simulator.world import Bounds
from refinement.shared import aside, redis_model
from refinement.shared.redis_model import Model, Row

OF_ALL_KEYS: tuple[Command, ...] = ((b"KEYS", b"*1"), (b"SCAN", b"0"), (b"DBSIZE",), (b"FLUSHALL",), (b"FLUSHDB",))


class JoinedMapping(ProtocolMapping):
    """A mapping gives `view` and `follow` besides."""

    elsewhere = {"crash": "a node that starts again knows all that it has said"}
    options = {"shards": 2, "compact_records": 12, "gossip_ticks": 2}
    kind: ClassVar[Any]
    """The data type."""
    keys: ClassVar[tuple[bytes, ...]]
    """The keys that clients use in campaigns."""
    stable: ClassVar[frozenset[str]]
    """The variables of which changes and answers speak."""
    reading: ClassVar[bytes] = b"GET"
    """The command that shows what is under a key."""
    changes: ClassVar[tuple[Command, ...]]
    """Changes of one key, for small worlds."""
    changing: ClassVar[tuple[Any, ...]] = (Change,)
    """The classes of messages whose `items` are joined."""
    refused: ClassVar[tuple[Command, ...]] = ()
    """Commands that get an error in every state."""
    extreme: ClassVar[tuple[Command, ...]] = ()
    """Commands that, one after the other, come to the limits of numbers."""

    @cached_property
    def service(self) -> Joined:
        """Works out fingerprints."""
        return Joined(self.kind)

    def durable(self, node: str, to: str, message: Any) -> frozenset[str]:
        """What leaves a node is on its disk; a fingerprint says nothing."""
        return self.stable if isinstance(message, (Reply, *self.changing)) else frozenset()

    def alike(self, state: State) -> Any:
        """Without timers, and without the order of the members."""
        return untimed(state, me=None, members=None)

    def persisted(self, step: Step) -> list[Item]:
        """What a step has written down, in order."""
        return [item for effect in step.effects if isinstance(effect, Persist) for item in effect.records[0].items]

    def arrived(self, step: Step) -> tuple[Item, ...]:
        """What another node has said."""
        told = isinstance(step.event, Receive) and isinstance(step.event.message, self.changing)
        return step.event.message.items if told else ()  # type: ignore[union-attr]  # it is a Receive then

    def demands(self, walk: Walk, step: Step) -> Iterator[str]:
        """Nobody says more than it knows, and clients are told the truth."""
        yield from self.born(step)
        yield from self.unmarked(step) if step.before else ()
        for effect in step.effects:
            if isinstance(effect, Send) and isinstance(effect.message, self.changing):
                yield from self.invented(step, effect.to, effect.message)
        if isinstance(step.event, Request):
            yield from self.answered(step, step.event)
            yield from self.untimely(step, step.event)
            yield from aside.not_refused(self.protocol, step, self.refused)
            yield from self.acceptable(step, step.event) if self.extreme else ()
        if isinstance(step.event, Receive) and isinstance(step.event.message, Digest):
            yield from self.compared(step, step.event.message)

    def stamps(self, more: Any) -> list[int]:
        """The times in data, where the last writer wins."""
        return []

    def floor(self, state: Any) -> int:
        """What the first stamp of a key must be above."""
        return 0

    def untimely(self, step: Step, request: Request) -> Iterator[str]:
        """A stamp is what the wall clock shows, or just above the stamps that its node knows of that key."""
        old = {(key, stamp) for key, held in step.before.items() for stamp in self.stamps(self.kind.dump(held))}
        known = dict(sorted(old))
        for key, more in self.persisted(step):
            for stamp in [stamp for stamp in self.stamps(more) if (key, stamp) not in old]:
                if not request.wall <= stamp <= max(request.wall, known.get(key, self.floor(step.before)) + 1):
                    yield f"{step.node} stamps a write of {key!r} with {stamp}; its wall clock shows {request.wall}"
                known[key] = max(stamp, known.get(key, 0))

    def acceptable(self, step: Step, request: Request) -> Iterator[str]:
        """Whatever clients ask for, other nodes take what comes of it."""
        event = replace(request, commands=self.extreme, reads=False)
        made = Step(step.node, event, step.after, *self.protocol.step(step.after, event))
        for _, more in self.persisted(made):
            if not self.kind.valid(more):
                yield f"after this step and {self.extreme} {step.node} would have {more}, which other nodes refuse"

    def born(self, step: Step) -> Iterator[str]:
        """Each life counts under a name of its own: others may know more of the last one than a damaged disk."""
        lives = [record.number for record in step.records if isinstance(record, Life)]
        if step.event is None and step.effects:
            new = Persist((Life(step.after.life),))
            if step.after.life <= max(lives, default=0) or new not in step.effects:
                yield f"{step.node} begins life {step.after.life}, which is not new, or not written down"

    def unmarked(self, step: Step) -> Iterator[str]:
        """Gossip finds a change by its fingerprint."""
        mark = self.service.mark
        for number, shard in step.after.shards.items():
            if shard != step.before.shards.get(number, shard) and mark(step.before, number) == mark(step.after, number):
                yield f"{step.node} has changed shard {number}, but not its fingerprint, by {named(mark)}"

    def invented(self, step: Step, to: str, message: Change) -> Iterator[str]:
        """What a node tells and does not know."""
        for key, more in message.items:
            held = step.after.held(key)
            if held is None or self.kind_of(step.after).join(held, self.kind.load(more)) != held:
                yield f"{step.node} tells {to} {more} of {key!r}, but knows {held}"

    def compared(self, step: Step, digest: Digest) -> Iterator[str]:
        """Who hears of other fingerprints than its own tells what it knows, if that is anything."""
        marks = [self.service.mark(step.after, shard) for shard in range(step.after.options.shards)]
        differ = [n for n, mark in enumerate(digest.marks) if mark != marks[n] and step.after.shards.get(n)]
        told = [
            effect for effect in step.effects if isinstance(effect, Send) and isinstance(effect.message, self.changing)
        ]
        if bool(differ) != bool(told):
            yield f"{step.node} tells {told} where the shards {differ} differ"

    def answered(self, step: Step, request: Request) -> Iterator[str]:
        """What clients are told, and what they will see."""
        assert isinstance(self.kind, Keyed)
        seen = self.seen(step.before)
        wanted = [self.expected(seen, command) for command in request.commands]
        told = [effect.results for effect in step.effects if isinstance(effect, Reply)]
        if len(told) != 1 or not redis_model.fits(told[0], tuple(wanted)):
            yield f"{step.node} answers {request.commands} with {told}, not {redis_model.shown(tuple(wanted))}"
        if self.seen(step.after) != seen:
            yield f"{step.node} has {self.seen(step.after)} after {request.commands}, not {seen}"

    def kind_of(self, state: State) -> Any:
        """The data type, where options decide how it joins."""
        return self.kind

    def seen(self, state: State) -> Any:
        """What clients see at a node."""
        shown = {key: self.kind.shown(held) for key, held in state.items()}
        return Model({key: Row(value, None) for key, value in shown.items() if value is not None})

    def expected(self, seen: Any, command: Command) -> Any:
        """Change what is seen as Redis would; its answer."""
        return redis_model.execute(seen, command, 0)

    def replicated(self, state: State) -> Any:
        """What clients see."""
        return {key: shown for key, held in state.items() if (shown := self.shown(held)) is not None}

    def shown(self, held: Any) -> Any:
        """Of one key."""
        return self.kind.shown(held) if isinstance(self.kind, Keyed) else held

    def finished(self, states: dict[str, Any], history: list[Any], seconds: float) -> Iterator[str]:
        """In the end all replicas that are up know the same."""
        if len({state.shards for state in states.values()}) > 1:
            yield "the replicas still differ long after the last fault"

    def walks(self) -> tuple[Bounds, ...]:
        """Changes anywhere, gossip, crashes; clocks are so near to each other that stamps are often equal."""
        calls, orders = tuple((command, 15) for command in self.changes), (("gossip", 20), ("compact", 6))
        ahead, options = (0, 2, 5, 3, 9)[: len(self.nodes)], tuple(self.options.items())
        return (Bounds(self.nodes, orders, calls, 5, 30, 30, 20, False, ahead, options),)

    def worlds(self) -> dict[str, Bounds]:
        """Each change once, anywhere; and the first with gossip and a crash."""
        calls, one = tuple((command, 1) for command in self.changes), (("shards", 1),)
        return {
            "changes": Bounds(self.nodes, (), calls, options=one),
            "gossip": Bounds(self.nodes, (("gossip", 1),), calls[:1], crashes=1, options=one),
        }

    def live_questions(self, history: list[Any], nodes: tuple[str, ...]) -> list[tuple[str, Command]]:
        """Every key, at every node."""
        return [(node, (self.reading, key)) for node in nodes for key in self.keys]

    def live_problems(self, history: list[Any]) -> list[str]:
        """The last answers agree."""
        last = {(call.node, call.command[1]): str(call.result) for call in history if call.client >= 10_000}
        differ = [key for key in self.keys if len({told for (_, of), told in last.items() if of == key}) > 1]
        return [f"the replicas differ in {key!r}" for key in differ]
