"""The part of a mapping for protocols on `impl.pbft.signed`: clients that trust nobody, and replicas."""

from collections.abc import Iterator
from functools import lru_cache
from random import Random
from typing import Any

from impl.pbft.signed.clients import SIGNED, believed, request
from impl.pbft.signed.messages import NULL, Operation
from pyspec.model.data.values import Value
from pyspec.refine.checker.refiner import Rejection
from pyspec.refine.checker.source import named
from pyspec.refine.mapping import ProtocolMapping, Step
from pyspec.refine.specification.walk import Walk
from pyspec.runtime.core.effects import Command, Result, commands_of
from pyspec.runtime.core.signing import digest
from refinement.shared import histories, redis_model

mark = lru_cache(maxsize=1 << 12)(digest)
"""The digest of an operation."""


class SignedMapping(histories.StoreClients, ProtocolMapping):
    """A mapping gives `view`, `says`, `follow` and the worlds besides; its specification has a sort Request."""

    others = (5, 6)
    unusual = ({"checkpoint_bytes": 40},)
    limits = ({"checkpoint_bytes": 20}, {"most_clients": 1}, {"most_waiting": 2})
    alone = frozenset({SIGNED})

    def request(self, walk: Walk, operation: Operation) -> Value:
        """Every operation is its own request, as long as there are enough; the null request is none."""
        return None if operation == NULL else self.named(walk, mark(operation))

    def named(self, walk: Walk, name: bytes) -> Value:
        """The request with a digest."""
        if name == mark(NULL):
            return None
        if ("request", name) not in walk.facts:
            known = walk.facts.get(("requests",), 0)
            walk.facts = walk.facts.set(("requests",), known + 1).set(("request", name), known % self.size("Request"))
        return self.abstract.atom("Request", f"Request{walk.facts['request', name] + 1}")

    def demands(self, walk: Walk, step: Step) -> Iterator[str]:
        """All replicas are the same after the same numbers; evidence is against faulty ones."""
        done = step.after.replica
        if walk.remember(("replica", done.applied), done) != done:
            yield f"{step.node} is not what another node was after {done.applied} operations"
        if step.before is not None and done.applied < step.before.replica.applied:
            yield f"{step.node} goes back from {step.before.replica.applied} operations to {done.applied}"
        for client, (number, results) in done.clients.items():
            if walk.remember(("answer", client, number), results) != results:
                yield f"{step.node} has executed operation {number} of {client} once more"
        wrong = sorted(set(step.after.evidence) - self.faulty)
        if wrong:
            yield f"{step.node} holds {', '.join(wrong)} for faulty, which is not"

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
        if found is not None and sure.count(found) <= self.liars():
            raise Rejection("history", f"a client believes {found[0]} of the answers {answers}, by {named(believed)}")
        return None if found is None else found[0]
