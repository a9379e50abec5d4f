"""The part of a mapping for an order that has `impl.zab.tree` on it, beside the keys."""

from collections.abc import Iterator
from random import Random
from typing import Any

from impl.zab import tree
from pyspec.refine.mapping import Step
from pyspec.refine.specification.walk import Walk
from pyspec.runtime.core.effects import Changed, Command
from refinement.shared.ordered import OrderedMapping


class TreeMapping(OrderedMapping):
    """Clients of both kinds."""

    def keys(self, value: Any) -> Any:
        """They stand beside the tree."""
        return value.first

    def workload(self, random: Random) -> Command:
        """Some commands are for the tree."""
        return tree.random_command(random) if random.random() < 0.3 else super().workload(random)

    def demands(self, walk: Walk, step: Step) -> Iterator[str]:
        """Ephemeral nodes have a session, and watchers hear of every change."""
        znodes = step.after.copy.replica.value.second
        owned = {path: node.owner for path, node in znodes.nodes.items() if node.owner}
        if owned != {path: number for number, session in znodes.sessions.items() for path in session.nodes}:
            yield f"{step.node} has ephemeral nodes {owned}, which are not those of its sessions"
        yield from self.unheard(step) if step.before else ()
        yield from super().demands(walk, step)

    def unheard(self, step: Step) -> Iterator[str]:
        """Changes without their events. After a snapshot there are none, and watchers are told so."""
        old, new = (state.copy.replica.value.second for state in (step.before, step.after))
        told = [effect.events for effect in step.effects if isinstance(effect, Changed)]
        if old is new or None in told:
            return
        owed: set[tuple[int, str | int]] = {(tree.CLOSED, number) for number in {*old.sessions} - {*new.sessions}}
        for path in {*old.nodes, *new.nodes}:
            was, now = old.nodes.get(path), new.nodes.get(path)
            if (was and was.created) != (now and now.created):
                owed |= {(tree.DELETED if was else tree.CREATED, path), (tree.CHILD, tree.split(path)[0])}
            elif was.version != now.version:
                owed.add((tree.CHANGED, path))
        if missing := owed.difference(*filter(None, told)):
            yield f"{step.node} changes the tree, and tells watchers nothing of {sorted(missing, key=str)}"
