"""Checks whole runs of impl/zab against zab.pspec, epoch by epoch.

Epochs without a leader are skipped. A quorum elects in one action, and all later followers join immediately. A message
of the specification is delivered when its receiver has its contents, whichever real messages carried them.
"""

from collections import defaultdict

from pyspec.refine.mapping import Step
from pyspec.refine.mapping.whole_run import VALUES, WholeRunMapping
from pyspec.refine.specification.abstract import OutOfBounds
from pyspec.refine.specification.cursor import Refused
from pyspec.runtime.core.effects import Receive

EPOCHS, LENGTH = 100, 400


class Epochs(WholeRunMapping):
    """Checks the epochs of one run."""

    spec = "zab.pspec"
    role = "Server"

    def follow(self, steps: list[Step]) -> None:
        """Groups steps by epoch. A leader's lost steps count, because it may have sent what its disk lost."""
        self.begin({"Value": VALUES, "EPOCHS": EPOCHS, "LENGTH": LENGTH, "capacity network": 3 * LENGTH})
        epochs = defaultdict[int, list[Step]](list)
        for step in steps:
            if step.after.epoch and (not step.lost or (step.after.leads and step.after.epoch in epochs)):
                epochs[step.after.epoch].append(step)
        for _, during in sorted(epochs.items())[:EPOCHS]:
            self.epoch(during)

    def epoch(self, steps: list[Step]) -> None:
        """Takes the actions of one epoch, from the election until all sessions have ended."""
        self.step = first = steps[0]
        if not (first.after.leads and isinstance(first.event, Receive)):
            raise Refused(f"{first.node} has the history of epoch {first.after.epoch}, which has no leader", [])
        leader = first.node
        quorum = {*first.before.followers, first.event.sender, first.node}
        self.cursor.take("elect", self.atom(leader), frozenset(map(self.atom, quorum)))
        for node in sorted({step.node for step in steps} - quorum):
            self.cursor.take("join", self.atom(node), self.atom(leader))
        for step in self.through(steps):
            if step.node != leader:
                self.follower(step, leader)
            elif step.after.leads:
                self.leader(step)
            self.compare(step)
        kept = next(step.after.length for step in reversed(steps) if step.node == leader)
        if kept < len(self.field(leader, "history")):
            self.cursor.take("lose_unsynced", self.atom(leader), kept)
        for node in self.nodes:
            if self.field(node, "leader") is not None:
                self.cursor.take("timeout", self.atom(node))

    def leader(self, step: Step) -> None:
        """Delivers the acknowledgements that commit entries, and takes new requests."""
        s, me = step.after, step.node
        if s.length >= LENGTH:
            raise OutOfBounds("the history of the specification ends")
        heard = {node: min(upto, s.chosen) for node, upto in sorted(s.acked.items()) if node != me and s.chosen >= 0}
        for node in heard:
            if self.atom(node) not in self.field(me, "synced"):
                self.deliver(node, me)
        for node, upto in heard.items():
            while self.field(me, "acked")[self.atom(node)] < upto:
                self.deliver(node, me)
        if heard:
            self.same(f"what {me} has committed", self.field(me, "commit"), s.executed)
        for place in range(step.before.length + 1, s.length + 1):
            self.cursor.take("request", self.atom(me), self.value(s.tail[place]))

    def follower(self, step: Step, leader: str) -> None:
        """Delivers the synchronization and the proposals that the follower has received."""
        me = step.node
        if self.field(me, "current_epoch") < self.field(me, "accepted_epoch"):
            self.deliver(leader, me)
            self.cursor.take("finish_sync", self.atom(me))
        while len(self.field(me, "history")) < step.after.length:
            self.deliver(leader, me)
        self.same(f"the length of the history of {me}", len(self.field(me, "history")), step.after.length)

    def deliver(self, sender: str, to: str) -> None:
        """Delivers the next message on a link."""
        link = self.atom(sender), self.atom(to)
        queue = self.cursor.get(self.cursor.abstract.links["Propose"], link)
        if not queue:
            raise Refused(f"{to} has more from {sender} than was sent", [])
        self.cursor.take(f"on_{queue[0]._name}", *reversed(link))

    def compare(self, step: Step) -> None:
        """Checks that the history matches the specification's, and that only decided entries are executed."""
        s, history = step.after, self.field(step.node, "history")
        if step.before is None or s.tail is not step.before.tail:
            tail = tuple(self.value(entry) for _, entry in sorted(s.tail.items()))
            self.same(f"the history of {s.me}", tuple(one.value for one in history[s.executed : s.length]), tail)
            self.same(f"what {s.me} has executed", self.cursor.get("decided")[: s.executed], history[: s.executed])
