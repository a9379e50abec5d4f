"""The part of a mapping that all protocols on `impl.runtime.services.ordered` share: their clients, and what those are
told.

A protocol's own part is the order of the entries. What follows from it is judged here: all replicas are the same after
the same entries, and what a dumb model of the commands says; a batch takes effect once; a read is fresh.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from random import Random
from typing import Any, ClassVar

from impl.runtime.core.effects import Command, Persist, Reply, Request, Send
from impl.runtime.services.ordered import Clients, Forward, State
from impl.runtime.services.sessions import Entry, Kind, Replica, batch_of
from impl.runtime.simulator.world import Bounds
from refinement.harness.mapping import ProtocolMapping, Step, View
from refinement.harness.services import histories
from refinement.harness.specification.abstract import Beyond
from refinement.harness.specification.walk import Walk
from refinement.harness.ways import redis_model


def replies(step: Step) -> list[Reply]:
    """What a step answers to clients."""
    return [effect for effect in step.effects if isinstance(effect, Reply)]


class OrderedMapping(histories.StoreClients, ProtocolMapping):
    """A mapping gives `view`, `says` and `follow` besides, and calls `executed` for the entries of a step."""

    options = {"compact_entries": 30, "keep_entries": 8, "chunk_bytes": 400, "give_up_ticks": 30}
    calm = 6.0
    others = (4, 5)
    contend: ClassVar[str] = "campaign"
    """The order by which a node takes over."""
    length: ClassVar[str] = "SLOTS"
    """The constant of the specification that says how long the order can be."""
    hurried: ClassVar[Mapping[str, Any]] = {}
    """Options of the protocol's own with which much happens in a walk."""
    deep = frozenset({"small"})

    def place(self, number: int) -> int:
        """A place in the order, as far as the specification's reaches."""
        if number > self.size(self.length):
            raise Beyond(f"the order of the specification ends before {number}")
        return number

    def keys(self, value: Any) -> Any:
        """The key-value store in the value of the machine."""
        return value

    def kept(self, node: str, state: State) -> View:
        """The snapshot; the machine in it is judged when it is taken."""
        return {("last snapshot",): state.copy.snapshot.index}

    def alike(self, state: State) -> Any:
        """Without timers, and without the random numbers of a node whose clients have asked for nothing."""
        clients = state.clients
        idle = not clients.writes and not clients.reads and clients.session is None
        plain = dict(zip(state.__dataclass_fields__, self.protocol.canonical(state), strict=False))
        return tuple({**plain, "clients": (clients.made, clients.asked) if idle else clients}.values())

    # ---------------------------------------------------------------------------------------- every step

    def executed(self, step: Step) -> Iterator[tuple[int, Entry]]:
        """The entries that a node has executed in a step, with their places, as far as it has kept them."""
        log = step.after.copy.log
        for place in range(step.before.executed + 1, step.after.executed + 1):
            if place in log:
                yield place, log[place]

    def demands(self, walk: Walk, step: Step) -> Iterator[str]:
        """Everything that clients depend on."""
        replica: Replica = step.after.copy.replica
        if walk.remember(("replica", replica.applied), replica) != replica:
            yield f"{step.node} is not what another node was after {replica.applied} entries"
        if step.before is None:
            return
        if replica.applied < step.before.executed:
            yield f"{step.node} goes back from {step.before.executed} entries to {replica.applied}"
        walk.facts = walk.facts.set(("most",), max(replica.applied, walk.facts.get(("most",), 0)))
        yield from self.applied(step)
        yield from self.numbered(step)
        yield from self.fresh(walk, step)
        yield from self.denied_too_early(walk, step)

    def applied(self, step: Step) -> Iterator[str]:
        """What entries do to the keys, and what their clients are told, by a dumb model."""
        before: Replica = step.before.copy.replica
        after: Replica = step.after.copy.replica
        entries = dict(self.executed(step))
        if not entries or len(entries) < after.applied - before.applied:
            return
        now, model = before.time, redis_model.model_of(self.keys(before.value), before.time)
        last = {number: session.last for number, session in before.sessions.items()}
        used = {number: session.used for number, session in before.sessions.items()}
        results: dict[tuple[int, int], Any] = {}
        for place, entry in entries.items():
            now = max(now, entry.time)
            if entry.kind == Kind.OPEN:
                if len(last) >= step.after.options.most_sessions:  # the one that was not used for longest goes
                    del last[min(last, key=lambda number: (used[number], number))]
                last[place], used[place] = 0, now
            elif entry.kind == Kind.BATCH:
                batch = batch_of(entry)
                if batch.session == 0 or last.get(batch.session) == batch.seq - 1:
                    if batch.session:
                        last[batch.session], used[batch.session] = batch.seq, now
                    results[batch.session, batch.seq] = tuple(
                        redis_model.execute(model, command, now) for command in batch.commands
                    )
        wrong = redis_model.difference(model, self.keys(after.value), now)
        if wrong is not None:
            yield f"after entries {before.applied + 1} to {after.applied}: {wrong}"
        found = {number: session.last for number, session in after.sessions.items()}
        if found != last:
            yield f"the sessions have executed {found} batches, should have {last}"
        if model.sure:
            yield from self.told(step, results)

    def told(self, step: Step, results: dict[tuple[int, int], Any]) -> Iterator[str]:
        """The answers to the writes of the node's own clients."""
        mine: Clients = step.before.clients
        for effect in replies(step):
            for seq, call in mine.writes.items():
                wanted = results.get((mine.session or 0, seq))
                if call.ticket == effect.ticket and wanted and not redis_model.fits(effect.results, wanted):
                    yield f"{step.node} answers {effect.results} to {call.commands}, not {redis_model.shown(wanted)}"

    def numbered(self, step: Step) -> Iterator[str]:
        """Batches under way are numbered on from the last that was executed; a lost session stays lost."""
        mine: Clients = step.after.clients
        if step.before.clients.session is not None and mine.session is None and mine.nonce == step.before.clients.nonce:
            yield f"{step.node} has lost its session, and asks for the next under the same number"
        session = step.after.copy.replica.sessions.get(mine.session)
        if mine.session is None or session is not None:
            last = session.last if session is not None else 0
            if sorted(mine.writes) != list(range(last + 1, mine.seq + 1)):
                yield f"{step.node} has {sorted(mine.writes)} of {mine.seq} batches under way; {last} are executed"

    def fresh(self, walk: Walk, step: Step) -> Iterator[str]:
        """A read sees everything that any node had executed when it was asked for."""
        if isinstance(step.event, Request):
            walk.facts = walk.facts.set(("read", step.node, step.event.ticket), walk.facts[("most",)])
        asked = {call.ticket: call for call in step.before.clients.reads.values()}
        for effect in replies(step):
            call = asked.get(effect.ticket)
            if call is None or any(map(redis_model.unserved, effect.results)):
                continue
            least, replica = walk.facts.get(("read", step.node, call.ticket), 0), step.after.copy.replica
            if replica.applied < least:
                yield f"{step.node} answers a read after {replica.applied} entries; {least} were executed when it came"
            model = redis_model.model_of(self.keys(replica.value), replica.time)
            wanted = tuple(redis_model.execute(model, command, replica.time) for command in call.commands)
            if not redis_model.fits(effect.results, wanted):
                yield f"{step.node} answers {effect.results} to {call.commands}, not {redis_model.shown(wanted)}"

    def denied_too_early(self, walk: Walk, step: Step) -> Iterator[str]:
        """No client is told "not done" of what may still be executed: a batch that left its node, or was proposed."""
        mine: Clients = step.before.clients
        for effect in step.effects:
            if isinstance(effect, Persist) or (isinstance(effect, Send) and isinstance(effect.message, Forward)):
                for seq in mine.writes if mine.session is not None else ():
                    walk.remember(("tried", step.node, mine.session, seq), True)
        for effect in replies(step):
            for seq, call in mine.writes.items():
                if call.ticket == effect.ticket and ("tried", step.node, mine.session, seq) in walk.facts:
                    denied = [one for one in effect.results if redis_model.unserved(one)]
                    if not call.reads and any(not one.text.startswith("UNKNOWN ") for one in denied):
                        yield f"{step.node} says {effect.results} to {call.commands}, which may still be executed"

    # ------------------------------------------------------------------------------------- whole runs

    def finished(self, states: dict[str, Any], history: list[Any], seconds: float) -> Iterator[str]:
        """In the end one node leads, all have executed the same, and those who ask are answered."""
        yield from histories.counted(history)
        if len({state.orderer for state in states.values()}) != 1:
            yield "the nodes do not agree who orders, long after the last fault"
        for call in history:
            late = 0.84 * seconds < call.invoked / 1_000_000 < 0.88 * seconds and call.node in states
            if late and (call.returned is None or redis_model.unserved(call.result)):
                yield f"{call.command} at {call.node} is not served long after the last fault: {call.result}"

    def workload(self, random: Random) -> Command:
        """One counter, keys that expire, any command now and then."""
        kind = random.random()
        if kind < 0.2:
            return redis_model.random_command(random)
        if kind < 0.5:
            return (b"INCR", b"counter")
        if kind < 0.9:
            return (b"GET", b"counter")
        return (b"SET", b"lease%d" % random.randrange(3), b"1", b"NX", b"PX", b"%d" % random.randrange(50, 1500))

    def walks(self) -> tuple[Bounds, ...]:
        """Everything in any order; only elections and entries; elections and clients whose reads need no entry."""
        rare = {self.contend: 12, "propose": 24, "compact": 8, "resign": 4}
        orders = tuple((order, rare.get(order, 12)) for order in self.protocol.orders if order != "retry")
        calls = (((b"INCR", b"counter"), 12), ((b"GET", b"counter"), 12), ((b"SET", b"a", b"1", b"PX", b"500"), 4))
        options = {"compact_entries": 4, "keep_entries": 6, "chunk_bytes": 50, "most_sessions": 3, **self.hurried}
        soon = {"election_ticks": 3, "retry_ticks": 3, "give_up_ticks": 12}
        whole = Bounds(self.nodes, orders, calls, 10, 40, 40, 300, False, options=tuple({**options, **soon}.items()))
        elections = Bounds(self.nodes, ((self.contend, 24), ("propose", 24)), (), 6, 20, 20, instant=False)
        return whole, elections, Bounds(self.nodes, ((self.contend, 24),), calls[:2], 2, 20, 20, instant=False)

    def worlds(self) -> dict[str, Bounds]:
        """Three nodes: elections, entries, a crash."""
        return {
            "elections": Bounds(self.nodes, ((self.contend, 2),), crashes=1),
            "entries": Bounds(self.nodes, ((self.contend, 1), ("propose", 2))),
            "small": Bounds(self.nodes, ((self.contend, 2), ("propose", 1))),
        }
