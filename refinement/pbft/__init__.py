"""impl/pbft beside its specifications: `steps` judges each step, `configurations` and `handover` whole runs; campaigns
are here."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from impl.pbft.core import PrePrepare
from impl.runtime.services.signed.clients import operation_of, request
from impl.runtime.services.signed.messages import Commit, Prepare
from impl.runtime.simulator.world import Bounds
from refinement.harness.services.signed import mark
from refinement.pbft.configurations import Checkpoints, Numbers
from refinement.pbft.handover import Handover
from refinement.pbft.steps import PbftSteps


class PbftMapping(PbftSteps):
    """The mapping."""

    coarse = (Numbers, Checkpoints, Handover)
    options = {"checkpoint": 6, "patience": 8, "status_ticks": 2, "give_up_ticks": 60}
    calm = 8.0
    deep = frozenset({"views", "deposed"})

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
