"""Phased random schedules: one event triggers a phase, then its messages are delivered on one side of a partition.

Independent random choices mostly cancel out: an election is interrupted before it ends, or an admin command goes to a
node that ignores it. A phase makes progress, and the messages that it leaves in the network can trigger later phases. A
core is a pure function, so candidate triggers are tried first: those without effect are skipped, and the others are
weighted by how rare their effect is.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Any

from pyspec.refine.checker.features import coverage_feature
from pyspec.refine.mapping import Step
from pyspec.runtime.core.effects import AdminCommand, Receive
from pyspec.runtime.simulator import world as small
from pyspec.runtime.simulator.world import Call, Choice, Crash, Deliver, Flush, Give, Lose, Pass, Restart, World

TRIGGER_WEIGHTS = {
    Give: (4, 8, 16),
    Call: (0, 2, 4, 8),
    Deliver: (0, 2, 4),
    Pass: (0, 0, 1, 4),
    Crash: (0, 1, 2),
    Restart: (4,),
}
"""Possible weights for each kind of trigger. Each walk draws one."""
COMMAND_WEIGHTS = (1, 5, 25)
"""Possible weights for each admin command and client command, multiplied by its remaining budget."""
TRIED = 16
"""How many candidate triggers are tried for one phase."""
LONGEST, TICKS = 60, 8
"""The maximum number of choices in a phase, and of ticks in a trigger."""
Envelope = tuple[str, str, Any]
"""A message in the network: source, target, message."""


class PhasedSchedule:
    """Makes the choices of one walk. `seen` counts the triggers of all walks by their effect."""

    def __init__(self, random: Random, seen: Counter[object]) -> None:
        self.random, self.seen = random, seen
        self.weights: dict[Any, int] = {kind: random.choice(weights) for kind, weights in TRIGGER_WEIGHTS.items()}
        self.duplication_rate = random.choice((0.0, 0.3, 1.0))
        self.partition_rate = random.choice((0.3, 0.6, 0.9))
        self.completion_rate = random.choice((0.3, 0.6, 0.9))
        self.focus_rate = random.choice((0.0, 0.4, 0.7))
        self.perturbations = [kind for kind in ("crash", "old") if random.random() < 0.5]
        self.calls: dict[str, Call] = {}
        self.focus: str | None = None
        self.side: frozenset[str] = frozenset()
        self.delayed: type | None = None
        self.fresh: list[Envelope] = []
        self.delivered: set[Envelope] = set()
        self.earlier: set[Envelope] = set()
        """Messages to or from a node that were in flight when it crashed."""
        self.world: World
        self.script = self.phases()

    def __call__(self, world: World) -> Choice | None:
        """The next choice; None if nothing is left."""
        self.world = world
        return next(self.script, None)

    def phases(self) -> Iterator[Choice]:
        """Yields the choices of phase after phase, sometimes changing the partition or the delayed message type."""
        nodes, random = self.world.bounds.nodes, self.random
        if (first := self.trigger()) is None:  # the drawn weights exclude every way to begin
            self.weights |= {kind: max(weights) for kind, weights in TRIGGER_WEIGHTS.items()}
            first = self.trigger()
        while first is not None:
            if random.random() < 0.4:
                size = random.randint(1, max(1, len(nodes) // 2)) if random.random() < self.partition_rate else 0
                self.side = frozenset(random.sample(nodes, size))
            if random.random() < 0.15:
                kinds = list(dict.fromkeys(type(envelope[2]) for envelope in self.world.network))
                self.delayed = random.choice(kinds) if kinds and random.random() < 0.5 else None
            self.fresh = self.fresh if random.random() < 0.2 else []
            yield from self.start_phase(first)
            short = random.randint(0, random.choice((0, 4, 12)))
            yield from self.propagate(LONGEST if random.random() < self.completion_rate else short)
            first = self.trigger()

    def trigger(self) -> Choice | None:
        """Picks a trigger that has an effect, often at the same node as the last trigger."""
        kinds: dict[Any, list[Choice]] = {}
        self.focus = self.focus if self.random.random() < self.focus_rate else None
        for choice in (*small.choices(replace(self.world, network=())), *self.old()):
            if self.weights.get(type(choice)) and self.focus in (None, _node(choice)):
                kinds.setdefault(type(choice), []).append(choice)
        while kinds:
            (kind,) = self.random.choices(list(kinds), [self.weights[kind] for kind in kinds])
            if (found := self.among(kinds.pop(kind))) is not None:
                self.focus = _node(found)
                return found
        if self.focus is None:  # a single core has only admin commands; another one may have an effect
            orders = small.choices(self.world) if len(self.world.bounds.nodes) == 1 else ()
            return self.rarest([one for one in orders if isinstance(one, Give)])
        self.focus = None
        return self.trigger()

    def old(self) -> list[Deliver]:
        """Samples messages in flight, few of each type per node, because most are heartbeats or votes."""
        network = [one for one in self.arriving(self.world.network) if self.focus in (None, one[1])]
        drawn = self.random.sample(network, min(len(network), 8 * TRIED))
        some = {(one[1], type(one[2]), at % 3): one for at, one in enumerate(drawn)}
        return [Deliver(*one) for one in some.values() if self.world.machines[one[1]].state is not None]

    def arriving(self, envelopes: Sequence[Envelope]) -> Sequence[Envelope]:
        """The deliverable messages: all of these or, on FIFO links, the first message on each of their links."""
        if not self.world.bounds.ordered:
            return envelopes
        first = {one[:2]: one for one in reversed(self.world.network)}
        return list(dict.fromkeys([first[one[:2]] for one in envelopes]))

    def among(self, options: list[Choice]) -> Choice | None:
        """Picks one of several triggers of a kind. Each walk has its own weights for the commands."""
        given = [("order", one.order) for one in options if isinstance(one, Give)]
        wanted = [*given, *[("call", one.command) for one in options if isinstance(one, Call)]]
        if wanted:
            weights = [
                self.world.left[one] * self.weights.setdefault(one, self.random.choice(COMMAND_WEIGHTS))
                for one in wanted
            ]
            (chosen,) = self.random.choices(wanted, weights)
            options = [one for one, what in zip(options, wanted, strict=True) if what == chosen]
        tried = [one for one in options if isinstance(one, Give | Deliver)]
        return self.rarest(tried) if tried else self.random.choice(options)

    def rarest[Candidate: Give | Deliver](self, options: Sequence[Candidate]) -> Candidate | None:
        """Picks an option that has an effect, preferring effects that were seldom seen."""
        random = self.random
        outcomes = {self.outcome(one): one for one in random.sample(options, min(TRIED, len(options)))}
        outcomes.pop(None, None)
        if not outcomes:
            return None
        (outcome,) = random.choices(list(outcomes), [(1 + self.seen[one]) ** -0.5 for one in outcomes])
        self.seen[outcome] += 1
        return outcomes[outcome]

    def outcome(self, choice: Give | Deliver) -> object:
        """The coverage feature that an admin command or old message would produce; None if it has no effect."""
        envelope = (choice.source, choice.target, choice.message) if isinstance(choice, Deliver) else None
        node = _node(choice)
        event = Receive(choice.source, choice.message) if isinstance(choice, Deliver) else AdminCommand(choice.order)
        before = self.world.machines[node].state
        try:
            after, effects = self.world.protocol.step(before, event)
        except Exception as problem:  # noqa: BLE001  # the walk will take this step and report it
            return type(problem)
        if not effects and after == before:
            return None
        return (
            coverage_feature(Step(node, event, before, after, effects)),
            envelope in self.delivered,
            envelope in self.earlier,
        )

    def start_phase(self, first: Choice) -> Iterator[Choice]:
        """Yields the trigger. A crash is usually followed by a restart; ticks repeat until the node sends something."""
        if isinstance(first, Deliver):
            yield from self.arrival((first.source, first.target, first.message))
            return
        yield from self.take(first)
        if isinstance(first, Crash) and self.random.random() < 0.8:
            yield from self.take(Restart(first.node))
        for _ in range(TICKS if isinstance(first, Pass) else 0):
            if not self.fresh and self.world.left["tick"]:
                yield from self.take(first)

    def propagate(self, most: int) -> Iterator[Choice]:
        """Yields up to `most` disk flushes and deliveries of new messages that do not cross the partition."""
        random = self.random
        side = self.side
        delayed = self.delayed
        shuffled = random.random() < 0.3
        slow = random.choice(self.world.bounds.nodes) if random.random() < 0.1 else ""
        for _ in range(most):
            machines = self.world.machines
            disks = [node for node in self.world.bounds.nodes if machines[node].unflushed and node != slow]
            envelopes = [
                one for one in self.fresh if (one[0] in side) == (one[1] in side) and type(one[2]) is not delayed
            ]
            envelopes = [one for one in self.arriving(envelopes) if machines[one[1]].state is not None]
            if disks and (not envelopes or random.random() < 0.7):
                yield from self.take(Flush(random.choice(disks)))
            elif envelopes:
                envelope = random.choice(envelopes) if shuffled else envelopes[0]
                yield from self.crash_before(envelope)
                yield from self.overtaken(envelope)
                yield from self.arrival(envelope)
            else:
                return

    def perturbs(self, what: str, envelope: Envelope) -> bool:
        """Decides whether to perturb a delivery; the chance falls each time this is done for the message type."""
        key = (what, type(envelope[2]))
        if now := what in self.perturbations and self.random.random() * (1 + self.seen[key]) ** 0.5 < 0.5:
            self.seen[key] += 1
        return now

    def crash_before(self, envelope: Envelope) -> Iterator[Choice]:
        """Sometimes restarts the receiver first, and repeats its last client call, so that the message is stale."""
        node = envelope[1]
        if self.world.left["crash"] and node not in self.world.bounds.faulty and self.perturbs("crash", envelope):
            yield from self.take(Crash(node))
            yield from self.take(Restart(node))
            if (call := self.calls.get(node)) and self.world.left["call", call.command] and self.random.random() < 0.5:
                yield from self.take(call)

    def overtaken(self, envelope: Envelope) -> Iterator[Choice]:
        """Sometimes delivers an older message of the same type first."""
        if self.perturbs("old", envelope):
            like = [one for one in self.world.network if one[1] == envelope[1] and type(one[2]) is type(envelope[2])]
            old = [Deliver(*one) for one in self.arriving(like) if one != envelope]
            if found := self.rarest(old):
                yield from self.arrival((found.source, found.target, found.message))

    def arrival(self, envelope: Envelope) -> Iterator[Choice]:
        """Delivers a message, sometimes leaving a duplicate in the network."""
        keep = (
            self.world.left["duplicate"] > 0
            and not self.world.bounds.ordered
            and self.random.random() < self.duplication_rate
        )
        if envelope in self.fresh:
            self.fresh.remove(envelope)
        if keep:
            self.delivered.add(envelope)
        yield from self.take(Deliver(*envelope, keep=keep))

    def take(self, choice: Choice) -> Iterator[Choice]:
        """Yields a choice and records the messages that it sent as new."""
        old = len(self.world.network) - (isinstance(choice, Deliver) and not choice.keep)
        if isinstance(choice, Crash):
            self.earlier |= {envelope for envelope in self.world.network if choice.node in envelope[:2]}
        elif isinstance(choice, Call):
            self.calls[choice.node] = choice
        yield choice
        self.fresh += self.world.network[old:]


def _node(choice: Choice) -> str:
    return choice.target if isinstance(choice, Deliver | Lose) else choice.node
