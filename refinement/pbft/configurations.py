"""Checks whole runs of impl/pbft against pbft.pspec and pbft_checkpoints.pspec.

Their replicas are the correct nodes. Each membership is a separate behaviour, with views and numbers counted from its
start.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Any

from impl.pbft.core import Accepted, Prepared, State, ViewChange
from impl.pbft.signed.messages import NULL, Committed, Stable
from pyspec.model.data.values import Map
from pyspec.refine.mapping import Step
from pyspec.refine.mapping.whole_run import VALUES, WholeRunMapping
from pyspec.refine.specification.cursor import SpecCursor
from pyspec.runtime.core.effects import Persist, Rewrite
from pyspec.runtime.core.signing import digest

VIEWS, NUMBERS = 14, 60


def written(step: Step) -> Iterator[Any]:
    """Yields the records that a step writes; of a rewrite of the disk, only the stable checkpoint."""
    for effect in step.effects:
        if isinstance(effect, Persist | Rewrite):
            yield from effect.records if isinstance(effect, Persist) else effect.records[:1]


class Configurations(WholeRunMapping):
    """Splits a run by membership. A subclass defines `configuration`."""

    role = "Replica"

    def follow(self, steps: list[Step]) -> None:
        """Checks each membership until it ends or exceeds the specification's sizes."""
        found: dict[int, list[Step]] = {}
        for step in steps:
            if step.before and not step.lost and step.node in step.before.members:
                found.setdefault(step.before.first_view, []).append(step)
        for during in found.values():
            s: State = during[0].before
            self.nodes = tuple(node for node in s.members if node not in self.faulty)
            self.first, self.byzantine = s, len(s.members) - len(self.nodes)
            self.quorum = 2 * len(s.members) // 3 + 1
            self.configuration(during)

    def records(self, steps: list[Step]) -> Iterator[tuple[Step, Any, int, int]]:
        """Yields each step's records with their view and number in the specification."""
        for step in self.through(steps):
            for record in written(step):
                vote = (getattr(record, "votes", ()) or (record.proof if type(record) is Stable else (record,)))[0]
                view = getattr(vote, "view", 0) - self.first.first_view
                number = getattr(vote, "number", 0)
                if view >= VIEWS or number - self.first.start > NUMBERS:
                    return
                yield step, record, view, number - self.first.start

    def configuration(self, steps: list[Step]) -> None:
        """Take the moves of one configuration."""
        raise NotImplementedError

    def reach(self, node: str, view: int) -> None:
        """Takes view changes until the replica is in `view`."""
        while self.cursor.get("view", self.atom(node)) < view:
            self.cursor.take("view_change", self.atom(node))


class Numbers(Configurations):
    """Checks each sequence number as a separate behaviour, because the specification has only one."""

    spec = "pbft.pspec"

    def configuration(self, steps: list[Step]) -> None:
        """Takes the pre-prepare, prepare and commit phases."""
        s = self.first
        views = dict[str, int]()
        walks = dict[int, SpecCursor]()
        sizes = {"N": len(s.members), "Q": self.quorum, "FAULTY": self.byzantine, "VIEWS": VIEWS, "Value": VALUES}
        faulty_primaries = Map((view, s.primary_of(s.first_view + view) in self.faulty) for view in range(VIEWS))
        for step, record, view, number in self.records(steps):
            if isinstance(record, ViewChange):
                views[step.node] = view
            elif isinstance(record, Accepted | Prepared | Committed):
                self.begin(sizes, primary_lies=faulty_primaries)
                self.cursor, value = walks.setdefault(number, self.cursor), self.value(digest(record.operation))
                for node, left in views.items():
                    self.reach(node, left)
                if value not in self.cursor.get("pre_prepared", view):
                    self.cursor.take("pre_prepare", view, value)
                action = {Accepted: "accept_pre_prepare", Prepared: "prepare", Committed: "execute"}[type(record)]
                self.cursor.take(action, self.atom(step.node), view, value)


class Checkpoints(Configurations):
    """Checks all numbers between the watermarks. A certificate forms when enough correct replicas have voted."""

    spec = "pbft_checkpoints.pspec"

    def configuration(self, steps: list[Step]) -> None:
        """Takes the actions for certificates, executions, checkpoints and view changes."""
        s = self.first
        votes = Counter[Any]()
        order = dict[int, tuple[int, Any]]()
        sizes = {
            "F": self.byzantine,
            "Q": self.quorum,
            "VIEWS": VIEWS,
            "NUMBERS": NUMBERS,
            "Value": VALUES,
            "DELAYED": True,
        }
        self.begin({**sizes, "WINDOW": 2 * s.options.checkpoint})
        for step, record, view, number in self.records(steps):
            me = self.atom(step.node)
            operation = getattr(record, "operation", NULL)
            value = None if operation == NULL else self.value(digest(operation))
            if isinstance(record, ViewChange):
                self.reach(step.node, view)
                self.same("the low watermark", self.cursor.get("low", me), max(0, record.low - s.start))
            elif isinstance(record, Accepted):
                votes[view, number, value] += 1
                if votes[view, number, value] + self.byzantine == self.quorum:
                    self.cursor.take("prepare", view, number, value)
            elif isinstance(record, Prepared):
                self.cursor.take("commit", me, view, number)
            elif isinstance(record, Committed):
                order.setdefault(number, (view, value))
            elif isinstance(record, Stable) and number != self.cursor.get("low", me):
                self.cursor.take("checkpoint", me, tuple(order[n][1] for n in range(1, number + 1)))
            while (
                n := len(self.cursor.get("executed", me)) + 1
            ) in order and s.start + n <= step.after.replica.applied:
                self.cursor.take("execute", me, order[n][0], n)
                self.same(f"number {n}", self.cursor.get("executed", me)[-1], order[n][1])
