"""impl/pbft beside its specifications: `steps` judges each step, `configurations` and `handover` whole runs; campaigns
are here."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from random import Random
from typing import Any

from impl.pbft.client import believed, request
from impl.pbft.core import PrePrepare
from impl.runtime.core.effects import Command, Result, commands_of
from impl.runtime.services.signed.clients import SIGNED, operation_of
from impl.runtime.services.signed.messages import Commit, Prepare
from impl.runtime.simulator.world import Bounds
from refinement.harness.services import histories
from refinement.harness.ways import redis_model
from refinement.pbft.configurations import Checkpoints, Numbers
from refinement.pbft.handover import Handover
from refinement.pbft.steps import PbftSteps, mark


class PbftMapping(histories.StoreClients, PbftSteps):
    """The mapping."""

    coarse = (Numbers, Checkpoints, Handover)
    others = (5, 6)
    options = {"checkpoint": 6, "patience": 8, "status_ticks": 2, "give_up_ticks": 60}
    unusual = ({"checkpoint_bytes": 40},)
    limits = ({"checkpoint_bytes": 20}, {"most_clients": 1}, {"most_waiting": 2})
    calm = 8.0
    alone = frozenset({SIGNED})
    deep = frozenset({"views", "deposed"})

    def resized(self, count: int) -> dict[str, Any]:
        """Of six nodes two are spares."""
        spares = 2 if count == 6 else 0
        return super().resized(count - spares) | {"options": {**self.options, "spares": spares}}

    def live_questions(self, history: list[Any], nodes: tuple[str, ...]) -> list[tuple[str, Command]]:
        """A spare may never have got a seat."""
        return super().live_questions(history, nodes[: len(nodes) - self.options.get("spares", 0)])

    def replicated(self, state: Any) -> Any:
        """How much is executed, and the stable checkpoint."""
        return state.replica.applied, state.low

    def finished(self, states: dict[str, Any], history: list[Any], seconds: float) -> Iterator[str]:
        """In the end the replicas work in one view, have executed the same, and those who ask are answered."""
        yield from histories.counted(history)
        members = max(states.values(), key=lambda state: len(state.handovers)).members
        states = {node: state for node, state in states.items() if node in members}
        for node, s in states.items():
            spare = len(s.replica.replaced) < s.options.spares
            asking = s.calls and all(s.ticks - call.since < 40 for call in s.calls)
            if spare and {*s.evidence} & {*members} - {*s.replica.replaced} and not asking:
                yield f"{node} has evidence and a spare, and no replacement comes of it"
        if len({state.replica for state in states.values()}) != 1:
            yield "the replicas still differ long after the last fault"
        yield from histories.served_in_the_end(history, states, seconds)

    def workload(self, random: Random) -> Command:
        """One counter."""
        return (random.choice((b"INCR", b"GET")), b"counter")

    def liars(self) -> int:
        """f of 3f + 1."""
        return (len(self.nodes) - 1) // 3

    def signed(self, client: str, command: Command) -> Command:
        """An operation of a client from outside."""
        return request(self.signing.private(client), 1, commands_of(command))

    def believed(self, answers: dict[str, tuple[Result, ...]]) -> tuple[Result, ...] | None:
        """f + 1 equal answers."""
        sure = [results for results in answers.values() if not redis_model.unserved(results[0])]
        found = believed(sure, len(self.nodes))
        return None if found is None else found[0]

    def walks(self) -> tuple[Bounds, ...]:
        """Everything in any order; few faults, so that much is executed."""
        orders = (("change_view", 4), ("propose", 24), ("heartbeat", 30))
        calls = (((b"INCR", b"counter"), 12), ((b"GET", b"counter"), 4))
        spares = (("spares", self.options["spares"]),) if self.options.get("spares") else ()
        soon = (("checkpoint", 2), ("patience", 3), ("status_ticks", 2), ("give_up_ticks", 12))
        whole = Bounds(self.nodes, orders, calls, 6, 20, 20, 100, False, options=soon + spares)
        return whole, Bounds(self.nodes, (("change_view", 2), *orders[1:]), (), 1, 4, 4, options=soon[:1] + spares)

    def worlds(self) -> dict[str, Bounds]:
        """Three nodes, of which none may be missing; four, one of them faulty."""
        three = self.nodes[:3]
        said = tuple(self.contradictions())
        faces = Bounds(self.nodes, (("change_view", 2),), faulty=self.nodes[:1], said=said)
        return {
            "operation": Bounds(three, (("propose", 1),), crashes=1),
            "views": Bounds(three, (("propose", 1), ("change_view", 1))),
            "faces": replace(faces, orders=()),
            "deposed": faces,
        }

    def contradictions(self) -> Iterator[tuple[str, str, Any]]:
        """A faulty primary gives the first number to one operation at n2 and n4, and to another one at n3."""
        liar = self.nodes[0]
        operations = [operation_of(request(self.signing.private(client), 1, ((b"INCR", b"a"),))) for client in "ab"]
        for place, node in enumerate(self.nodes[1:]):
            operation = operations[place % 2]
            assert operation is not None
            for kind in (Prepare, Commit):
                vote = self.signing.sign(kind(liar, b"", 0, 1, mark(operation)))
                yield liar, node, PrePrepare(operation, vote) if isinstance(vote, Prepare) else vote


MAPPING = PbftMapping()
