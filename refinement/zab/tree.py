"""The base mapping for a log that replicates ZooKeeper's tree (`impl.zab.tree`) as well as Redis keys."""

from collections.abc import Iterator
from random import Random
from typing import Any

from impl.zab import tree
from pyspec.refine.mapping import Step
from pyspec.refine.specification.cursor import SpecCursor
from pyspec.runtime.core.effects import Changed, Command
from refinement.shared.ordered import OrderedMapping


class TreeMapping(OrderedMapping):
    """Adds the workload and the invariants of the tree."""

    def keys(self, value: Any) -> Any:
        """The key-value store that Redis clients use."""
        return value.first

    def workload(self, random: Random) -> Command:
        """A random command for the tree or for the keys."""
        return tree.random_command(random) if random.random() < 0.3 else super().workload(random)

    def check_invariants(self, spec: SpecCursor, step: Step) -> Iterator[str]:
        """Checks that ephemeral nodes belong to a session, and that every change triggers its watch events."""
        znodes = step.after.copy.replica.value.second
        owned = {path: node.owner for path, node in znodes.nodes.items() if node.owner}
        if owned != {path: number for number, session in znodes.sessions.items() for path in session.nodes}:
            yield f"{step.node} has ephemeral nodes {owned}, which are not those of its sessions"
        yield from self.unheard(step) if step.before else ()
        yield from super().check_invariants(spec, step)

    def unheard(self, step: Step) -> Iterator[str]:
        """Yields the changes that lack their events. After a snapshot, watchers are notified that events were lost."""
        old, new = (state.copy.replica.value.second for state in (step.before, step.after))
        events = [effect.events for effect in step.effects if isinstance(effect, Changed)]
        if old is new or None in events:
            return
        owed: set[tuple[int, str | int]] = {(tree.CLOSED, number) for number in {*old.sessions} - {*new.sessions}}
        for path in {*old.nodes, *new.nodes}:
            was, now = old.nodes.get(path), new.nodes.get(path)
            if (was and was.created) != (now and now.created):
                owed |= {(tree.DELETED if was else tree.CREATED, path), (tree.CHILD, tree.split(path)[0])}
            elif was.version != now.version:
                owed.add((tree.CHANGED, path))
        if missing := owed - {event[:2] for some in events for event in some or ()}:
            yield f"{step.node} changes the tree, but does not notify watchers of {sorted(missing, key=str)}"
