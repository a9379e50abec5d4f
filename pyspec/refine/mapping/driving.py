"""How campaigns drive a protocol: what clients send, which worlds there are, and what must hold at the end."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from random import Random
from typing import Any, ClassVar

from pyspec.runtime.core.effects import Command, Event, Result, Rewrite, Save, Saved
from pyspec.runtime.core.protocol import Protocol, Stepped
from pyspec.runtime.simulator.world import Bounds


class Driving:
    """The part of a mapping that makes things happen in simulated clusters and small worlds."""

    protocol: ClassVar[Protocol]
    clustered: ClassVar[bool] = True
    """False for a protocol of clients. In its worlds one core is all of them, and is given orders only. In its
    `cluster` a command is what one of them does: see `program` and `live_call`."""
    others: ClassVar[tuple[int, ...]] = ()
    """Other numbers of nodes that campaigns try besides: what a majority is shows in even ones, and in larger ones."""
    deep: ClassVar[frozenset[str]] = frozenset()
    """Worlds that take long, and are explored only if they are asked for."""
    options: ClassVar[Mapping[str, Any]] = {}
    """Options of the cores in campaigns: small, so that everything happens soon."""
    unusual: ClassVar[tuple[Mapping[str, Any], ...]] = ()
    """Groups of options that some simulations and walks have besides, for code that otherwise needs large data."""
    limits: ClassVar[tuple[Mapping[str, Any], ...]] = ()
    """The same for walks only, in which clients may be refused though all is well."""
    calm: ClassVar[float] = 4.0
    """Simulated seconds without faults after which a cluster must serve, and its replicas agree."""
    pace: ClassVar[float] = 1.0
    """How many times as long as usual simulated clients wait between their calls."""
    steps_down: ClassVar[bool] = False
    """Whether a leader that is cut off soon stops leading."""
    hands_over: ClassVar[bool] = False
    """Whether, after the order `resign`, another node leads at once."""
    disturbing: ClassVar[frozenset[bytes]] = frozenset()
    """Commands that may cost a leader its place: drills have none."""
    alone: ClassVar[frozenset[bytes]] = frozenset()
    """Commands that are never sent together with others."""
    orders: ClassVar[tuple[str, ...]] = ()
    """Orders that an operator may give in campaigns."""

    def workload(self, random: Random) -> Command:
        """A command of a client in a campaign."""
        return self.protocol.workload(random)

    def call(self, random: Random) -> Command:
        """What a client sends at once in a campaign: a command, now and then several."""
        count = random.choice((2, 2, 3)) if random.random() < 0.15 else 1
        commands = tuple(self.workload(random) for _ in range(count))
        return commands[0] if count == 1 or any(command[0] in self.alone for command in commands) else commands

    def program(self, command: Command, client: Any) -> str:
        """In a protocol of clients: what one of them does in the simulator, as a `Program`, and what it sees."""
        raise NotImplementedError

    def completed(self, command: Command, answers: Iterable[tuple[Command, Result]]) -> Command:
        """A command of the workload as it is sent, where it has something in it that a client was told before."""
        return command

    def replicated(self, state: Any) -> Any:
        """What is the same at all nodes as soon as the messages on their way have arrived."""
        return None

    def liars(self) -> int:
        """How many faulty nodes, which do and say anything, the protocol promises to stand."""
        return 0

    def signed(self, client: str, command: Command) -> Command:
        """What a client sends to all nodes, since some of them may be faulty; each such client calls once."""
        raise NotImplementedError

    def believed(self, answers: dict[str, tuple[Result, ...]]) -> tuple[Result, ...] | None:
        """The results that such a client takes from the nodes' answers, or None if it waits for more."""
        raise NotImplementedError

    def walks(self) -> tuple[Bounds, ...]:
        """Worlds for random walks: as much of everything as a walk can use."""
        return ()

    def worlds(self) -> dict[str, Bounds]:
        """Small worlds to explore, by name."""
        return {}

    def finished(self, states: dict[str, Any], history: list[Any], seconds: float) -> Iterator[str]:
        """What is wrong at the end of a run that was calm in its last third: with all nodes up, and their clients."""
        yield from ()

    def unanswered(self, states: dict[str, Any], calls: list[Any]) -> Iterator[str]:
        """What is wrong with calls that nobody has answered: their nodes have been up since, and it is calm."""
        for call in calls[:1]:
            yield f"nobody has answered {call.command}, which came to {call.node} at {call.invoked / 1_000_000:.3f} s"


def saving_at_once(protocol: Protocol) -> Protocol:
    """A large snapshot, which a host writes beside its work, as a part of the step that begins it: so it is judged."""

    def step(state: Any, event: Event) -> Stepped:
        state, effects = protocol.step(state, event)
        for at, effect in enumerate(effects):
            if isinstance(effect, Save):
                records = tuple(record for piece in effect.pieces for record in piece)
                state, more = step(state, Saved(records, event.clock))
                effects = (*effects[:at], Rewrite(records), *effects[at + 1 :], *more)
        return state, effects

    return replace(protocol, step=step)
