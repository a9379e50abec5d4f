"""How impl/pbft reads as specs/pbft_messages.pspec: the names are the same.

The specification forgets nothing. A replica forgets what a stable checkpoint covers, and may get the state in place of
operations: then it has executed what the others have. Checkpoints are in the implementation only, as are numbers that
hold a client's operation a second time, without effect.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from impl import pbft as code
from impl.pbft.core import Accepted, NewView, Prepared, PrePrepare, State, ViewChange, proposals
from impl.runtime.core.effects import Persist, Reply
from impl.runtime.services.signed.messages import (
    Checkpoint,
    Commit,
    Committed,
    Evidence,
    Operation,
    Prepare,
    Vote,
)
from pyspec.model.data.values import Atom, Rec, Value
from pyspec.model.data.values import Map as Cells
from refinement.harness.mapping import Step, View
from refinement.harness.services.signed import SignedMapping, mark
from refinement.harness.specification.abstract import SPECS, Abstract, Beyond
from refinement.harness.specification.walk import Walk
from refinement.harness.ways import redis_model
from refinement.pbft import forgeries, proofs, staged

ACCEPTED, PREPARED, EXECUTED = "Replica.accepted", "Replica.prepared", "Replica.executed"
SPEAKS_FOR: Mapping[type, frozenset[str]] = {
    Prepare: frozenset({"Replica.view", ACCEPTED}),
    PrePrepare: frozenset({"Replica.view", ACCEPTED}),
    Commit: frozenset({PREPARED}),
    Checkpoint: frozenset({EXECUTED}),
    ViewChange: frozenset({"Replica.view", PREPARED}),
    NewView: frozenset({"begun"}),
    Reply: frozenset({EXECUTED}),
}


class PbftSteps(SignedMapping):
    """The mapping."""

    protocol = code.PROTOCOL
    spec = "pbft_messages.pspec"
    sizes = {"Replica": 4, "Request": 64, "VIEWS": 14, "NUMBERS": 60, "byzantine": 0, "capacity set": 1 << 16}
    small_sizes = {"Replica": 4, "Request": 1, "VIEWS": 2, "NUMBERS": 1, "byzantine": 0}
    live_sizes = {"NUMBERS": 160}
    nodes = ("n1", "n2", "n3", "n4")
    role = "Replica"
    symmetric = False  # the primary of a view is found by its place
    hears = False

    def load(self) -> Abstract:
        """The specification, large enough for a campaign."""
        return self.sized(self.sizes, self.unwatched, self.hears)

    def small(self) -> Abstract:
        """The specification in a model small enough to list its states."""
        return self.sized(self.small_sizes, frozenset(), True)

    def sized(self, sizes: Mapping[str, Any], unwatched: frozenset[str], hears: bool) -> Abstract:
        """The specification in which the nodes are primaries in their order."""
        order = [Atom("Replica", place, f"Replica{place + 1}") for place in range(sizes["Replica"])]
        turns: dict[Any, Any] = {view: order[view % len(order)] for view in range(sizes["VIEWS"])}
        return Abstract(SPECS / self.spec, self.model, sizes, unwatched, {"primary": Cells(turns)}, hears)

    # ------------------------------------------------------------------------------------------- the state

    def log(self, walk: Walk, node: str, variable: str, low: int, entries: dict[int, tuple[int, Operation]]) -> Cells:
        """What a replica has for each number; what it has forgotten is what it was."""
        known = walk.get(variable, self.atom(node))
        if max(entries, default=0) > len(known):
            raise Beyond("the numbers of the specification end")
        return Cells({n: known[n] if n <= low else self.entry(walk, entries.get(n)) for n in known})

    def entry(self, walk: Walk, entry: tuple[int, Operation] | None) -> Value:
        """An operation in a view."""
        return entry and Rec("Entry", ("view", "request"), (entry[0], self.request(walk, entry[1])))

    def view(self, walk: Walk, node: str, state: State) -> View:
        """The view, the log, and what was executed."""
        if node not in state.members:
            return {}
        me, low = self.atom(node), state.low
        accepted = {n: (one.view, one.operation) for n, one in state.accepted.items()}
        prepared = {n: (one.votes[0].view, one.operation) for n, one in state.prepared.items()}
        return {
            ("Replica.view", me): state.view,
            (ACCEPTED, me): self.log(walk, node, ACCEPTED, low, accepted),
            (PREPARED, me): self.log(walk, node, PREPARED, low, prepared),
            (EXECUTED, me): tuple([self.ordered(walk, n) for n in range(1, state.replica.applied + 1)]),
        }

    def ordered(self, walk: Walk, number: int) -> Value:
        """The request that was committed under a number; if nobody did, one that no client has."""
        return walk.facts.get(("order", number), "nobody's")

    def kept(self, node: str, state: State) -> View:
        """Whether its view has begun, and with what."""
        return {
            ("begun",): (state.active, state.begun and mark(state.begun)),
            ("faulty",): tuple(sorted(state.evidence)),
        }

    # -------------------------------------------------------------------------------------------- messages

    def vote(self, walk: Walk, vote: Vote) -> Iterator[Rec]:
        """What a replica has signed; a checkpoint is not in the specification."""
        if not isinstance(vote, Checkpoint) and vote.by in self.nodes:
            values = (vote.view, vote.number, self.named(walk, vote.digest), self.atom(vote.by))
            yield Rec(type(vote).__name__, ("view", "number", "request", "from"), values)

    def says(self, walk: Walk, node: str, to: str, message: Any) -> tuple[Rec, ...]:
        """All that is signed in a message."""
        return tuple(self.statements(walk, message))

    def statements(self, walk: Walk, m: Any) -> Iterator[Rec]:
        """The statements in a message."""
        if isinstance(m, Vote):
            yield from self.vote(walk, m)
        elif isinstance(m, PrePrepare):
            for vote in self.vote(walk, m.vote):
                yield vote
                yield Rec("PrePrepare", ("view", "number", "request", "from"), vote._values)
        elif isinstance(m, Prepared | Committed):
            for one in m.votes:
                yield from self.vote(walk, one)
        elif isinstance(m, Evidence):
            yield from self.vote(walk, m.one)
            yield from self.vote(walk, m.other)
        elif isinstance(m, ViewChange):
            yield from self.told(walk, m)
        elif isinstance(m, NewView) and m.changes:
            for change in m.changes:
                yield from self.told(walk, change)
            yield from self.proposed(walk, m)

    def told(self, walk: Walk, m: ViewChange) -> Iterator[Rec]:
        """A VIEW-CHANGE number by number, as far as it was not stable."""
        shown = {one.votes[0].number: (one.votes[0].view, one.operation) for one in m.prepared if one.votes}
        for one in m.prepared:
            yield from self.statements(walk, one)
        for number in range(m.low + 1, self.size("NUMBERS") + 1):
            values = (m.view, number, self.entry(walk, shown.get(number)), self.atom(m.by))
            yield Rec("ViewChange", ("view", "number", "prepared", "from"), values)

    def proposed(self, walk: Walk, m: NewView) -> Iterator[Rec]:
        """What the primary proposes with a NEW-VIEW."""
        first, operations = proposals(m)
        for number, operation in enumerate(operations, first + 1):
            values = (m.view, number, self.request(walk, operation), self.atom(m.by))
            yield Rec("PrePrepare", ("view", "number", "request", "from"), values)

    def durable(self, node: str, to: str, message: Any) -> frozenset[str]:
        """A vote speaks for what it is about, an answer for what was executed, a refusal for nothing."""
        refusal = isinstance(message, Reply) and all(map(redis_model.unserved, message.results))
        return frozenset() if refusal else SPEAKS_FOR.get(type(message), frozenset())

    # ------------------------------------------------------------------------------------------- the steps

    def follow(self, walk: Walk, step: Step) -> None:
        """Everything that a replica does is written down, in the order in which it does it."""
        if step.after.handovers:
            raise Beyond("the specification has one configuration")
        if step.node not in step.after.members:
            return
        me, s = self.atom(step.node), step.after
        for effect in step.effects:
            for record in effect.records if isinstance(effect, Persist) else ():
                self.recorded(walk, me, s, record)
        for number in range(len(walk.get(EXECUTED, me)) + 1, s.replica.applied + 1):
            # a certificate may have been lost in a crash, with the last of its votes; a later view has another one
            *earlier, last = sorted(walk.facts.get(("views", number), {0}))
            ordered = self.ordered(walk, number)
            walk.take("execute", me, next((v for v in earlier if walk.can("execute", me, v, ordered)), last), ordered)

    def recorded(self, walk: Walk, me: Atom, s: State, record: Any) -> None:
        """The action that a record tells of."""
        if isinstance(record, ViewChange):
            walk.take("change_view", me, record.view)
        elif isinstance(record, NewView) and record.by == s.me:  # others need not be behind where this replica is
            first, operations = proposals(record)
            for number, operation in enumerate(operations[: max(0, s.low - first)], first + 1):
                walk.take("pre_prepare", me, number, self.request(walk, operation))
        elif isinstance(record, Accepted):
            ask = Rec("Ask", ("request",), (self.request(walk, record.operation),))
            if self.signing.genuine(record.operation) and not walk.was_sent(ask):  # its client has asked, where ever
                walk.take("ask", ask["request"])
            values = (record.view, record.number, self.request(walk, record.operation))
            primary = walk.get("primary", record.view)
            if primary == me:
                walk.take("pre_prepare", me, *values[1:])
            else:
                names = ("view", "number", "request", "from")
                walk.take("on_PrePrepare", me, Rec("PrePrepare", names, (*values, primary)))
        elif isinstance(record, Prepared):
            walk.take("prepare", me, record.votes[0].number)
        elif isinstance(record, Committed):
            vote = record.votes[0]
            walk.remember(("order", vote.number), self.request(walk, record.operation))
            views = walk.facts.get(("views", vote.number), frozenset())
            walk.facts = walk.facts.set(("views", vote.number), views | {vote.view})

    def demands(self, walk: Walk, step: Step) -> Iterator[str]:
        """What is believed has its proof."""
        yield from (*proofs.demands(step), *forgeries.demands(step), *staged.demands(step)) if step.before else ()
        yield from super().demands(walk, step)
        if max(step.after.accepted, default=0) > step.after.low + 2 * step.after.options.checkpoint:
            yield f"{step.node} accepts {max(step.after.accepted)}, above its high watermark"

    def beyond(self, state: State) -> bool:
        """Near the end of the specification's views or numbers."""
        far = max(state.accepted, default=state.replica.applied) + 2 * state.options.checkpoint
        return state.view > self.size("VIEWS") - 3 or far > self.size("NUMBERS")
