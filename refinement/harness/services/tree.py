"""The part of a mapping for an order that has `impl.runtime.services.tree` on it, beside the keys."""

from collections.abc import Iterator
from random import Random
from typing import Any

from impl.runtime.core.effects import Command
from impl.runtime.services import tree
from refinement.harness.mapping import Step
from refinement.harness.services.ordered import OrderedMapping
from refinement.harness.specification.walk import Walk


class TreeMapping(OrderedMapping):
    """Clients of both kinds."""

    def keys(self, value: Any) -> Any:
        """They stand beside the tree."""
        return value.first

    def workload(self, random: Random) -> Command:
        """Some commands are for the tree."""
        return tree.random_command(random) if random.random() < 0.3 else super().workload(random)

    def demands(self, walk: Walk, step: Step) -> Iterator[str]:
        """Ephemeral nodes have a session."""
        znodes = step.after.copy.replica.value.second
        owned = {path: node.owner for path, node in znodes.nodes.items() if node.owner}
        if owned != {path: number for number, session in znodes.sessions.items() for path in session.nodes}:
            yield f"{step.node} has ephemeral nodes {owned}, which are not those of its sessions"
        yield from super().demands(walk, step)
