"""Maps impl/xdcr.py to xdcr.pspec. `documents` takes the actions; this module checks tombstone purging.

The specification keeps every tombstone, so a cluster that has purged one must behave as if it still had it.
"""

from collections.abc import Iterator
from dataclasses import replace
from operator import le
from typing import Any

from impl.shared.joined import Change, Item
from impl.xdcr import POLICIES, Document, Mutations, Purge, State
from pyspec.refine.mapping import Step, View
from pyspec.refine.specification.cursor import SpecCursor
from pyspec.runtime.simulator.world import Bounds
from refinement.shared.redis_client import RedisClient
from refinement.xdcr.documents import DocumentMapping


class PurgingMapping(DocumentMapping):
    """Maps cross-datacenter replication with purging."""

    wire_clients = (RedisClient,)
    uncovered = "tombstone purges and the results of commands (tested in Python); authentication"
    options = {**DocumentMapping.options, "purge_ticks": 4}
    changing = (Change, Mutations)

    def held(self, spec: SpecCursor, state: Any, key: bytes) -> Document | None:
        """The document at a key or, if there is none, the last tombstone purged there."""
        purged = (spec.facts.get(("purged", phase, key)) for phase in range(state.purge.phase, 0, -1))
        return state.held(key) or next(filter(None, purged), None)

    def arrived(self, step: Step) -> tuple[Item, ...]:
        """The items received, including the tombstones of a purge. Mutations of an old phase are ignored."""
        message = getattr(step.event, "message", None)
        if step.after.purge != step.before.purge:
            return tuple(step.after.purge.tombstones)
        old = getattr(message, "phase", 0) < step.before.purge.phase - 1
        return () if old else super().arrived(step)

    def follow(self, spec: SpecCursor, step: Step) -> None:
        """Also records the purged tombstones."""
        super().follow(spec, step)
        purge = step.after.purge
        for key, tombstone in purge.tombstones if purge != step.before.purge and purge.phase % 2 == 0 else ():
            spec.facts = spec.facts.set(("purged", purge.phase, key), tombstone)

    def check_invariants(self, spec: SpecCursor, step: Step) -> Iterator[str]:
        """Checks that a tombstone is purged only if all clusters have it or a newer version (tombstones.pspec)."""
        yield from super().check_invariants(spec, step)
        if step.before is None:
            return
        phase = step.after.purge.phase
        spec.remember(("phase", step.node, phase), True)
        if phase > 1 and (
            late := [node for node in step.after.members if ("phase", node, phase - 1) not in spec.facts]
        ):
            yield f"{step.node} is in phase {phase}, but {late} have not been in the one before"
        for key, tombstone in step.after.purge.tombstones if phase % 2 == 0 else ():
            if step.after.held(key) == tombstone:
                yield f"{step.node} has {tombstone} of {key!r}, which is purged"
            if not all(map(le, tombstone[:2], step.after.purge.floor)):
                yield f"{step.node} purges {tombstone} of {key!r}; new documents begin above {step.after.purge.floor}"
        for key, held in step.before.items():
            if step.after.held(key) is None:
                gone = self.order(step, self.document(spec, key, held))
                behind = [n for n in self.nodes if self.order(step, spec.get("Site.doc", self.site(key, n))) < gone]
                if behind or held[3] is not None:
                    yield f"{step.node} purges {held} of {key!r}; behind it are {behind}"

    def stamps(self, more: Document) -> list[int]:
        """The document's CAS value."""
        return [more[1]]

    def floor(self, state: State) -> int:
        """The largest CAS value that was purged."""
        return state.purge.floor[1]

    def kept(self, node: str, state: State) -> View:
        """The purge state."""
        return {("purge",): state.purge}

    def durable(self, node: str, to: str, message: Any) -> frozenset[str]:
        """A Purge message needs its phase and tombstones to be durable."""
        return self.stable | {"purge"} if isinstance(message, Purge) else super().durable(node, to, message)

    def finished(self, states: dict[str, Any], history: list[Any], seconds: float) -> Iterator[str]:
        """Checks that live documents agree and, if all clusters are up, that old tombstones are purged."""
        if len({frozenset(item for item in s.items() if item[1][3] is not None) for s in states.values()}) > 1:
            yield "the clusters still differ long after the last fault"
        late = [call.command for call in history if call.invoked > (seconds - self.fault_free_seconds / 2) * 1_000_000]
        deleting = any(command[0] in (b"DEL", b"GETDEL", b"FLUSHALL") for command in late)
        left = any(held[3] is None for s in states.values() for _, held in s.items())
        if left and not deleting and len(states) == len(self.nodes):
            yield "tombstones are not purged"

    def walks(self) -> tuple[Bounds, ...]:
        """One configuration for each policy, and one with two clusters, where purges finish quickly."""
        (first,) = super().walks()
        first = replace(first, orders=(*first.orders, ("purge", 60)))
        calls = ((self.changes[::2], 4),)
        pair = replace(
            first,
            calls=calls,
            nodes=self.nodes[:2],
            orders=first.orders[-1:],
            ticks=200,
            crashes=1,
            losses=0,
            instant=True,
        )
        return (*[replace(first, options=(*first.options, ("policy", policy))) for policy in POLICIES], pair)

    def configurations(self) -> dict[str, Bounds]:
        """Adds the timestamp policy, and a purge between two clusters."""
        changes = super().configurations()["changes"]
        timestamps = replace(changes, options=(*changes.options, ("policy", "timestamp")))
        purge = replace(changes, nodes=self.nodes[:2], orders=(("purge", 2),), crashes=1)
        return {**super().configurations(), "timestamps": timestamps, "purge": purge}


class ByTime(PurgingMapping):
    """The mapping for the timestamp policy."""

    kind = POLICIES["timestamp"]
    options = {**PurgingMapping.options, "policy": "timestamp"}


MAPPING, BY_TIME = PurgingMapping(), ByTime()
