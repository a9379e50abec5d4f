"""Maps impl/binlog.py to binlog.pspec. A server's action is taken when its write becomes durable."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from impl import binlog as code
from impl.binlog import Events, Position, State
from impl.shared.timeless import STORE
from pyspec.model.data.values import Atom
from pyspec.refine.mapping import Exemption, Step, View
from pyspec.refine.mapping.limits import RANDOM
from pyspec.refine.specification.cursor import Refused, SpecCursor
from pyspec.runtime.core.effects import Persist, Request, Rewrite, Send
from pyspec.runtime.simulator.world import Bounds
from refinement.shared.lists import ListClients
from refinement.shared.redis_client import RedisClient
from refinement.shared.tentative import TentativeMapping


class BinlogMapping(ListClients, TentativeMapping):
    """The fact `disk` lists the states of a server that may be the durable one, each with the writes since."""

    protocol = code.PROTOCOL
    machine = STORE
    large_configurations = frozenset()
    steps_down = False
    hands_over = False
    spec = "binlog.pspec"
    wire_clients = (RedisClient,)
    uncovered = "snapshots and Redis commands (tested in Python); authentication"
    role = "Server"
    length = "MAX"
    sizes = {"Server": 3, "MAX": 200, "Server.crashes": 1 << 20, "capacity set": 1 << 16}
    small_sizes = {"Server": 2, "MAX": 1}
    start = {"wait": Atom("Wait", 1, "after_sync"), "source": Atom("Server", 0, "Server1")}
    free = frozenset({"wait"})
    exemptions = (
        Exemption(
            ["applied_once", "commits_wait"], "they range over all transactions", every=10, runs=(*RANDOM, "live")
        ),
    )
    unimplemented = {"switch_over": "an order starts a failover", "xa_recover": "a replaced source does not know it"}
    history = ("acked", "read", "alone")

    def view(self, spec: SpecCursor, node: str, state: State) -> View:
        """Empty, because the specification follows the disk and not memory: see `flushed`."""
        return {}

    def kept(self, node: str, state: Any) -> View:
        """Adds the binlog position, which a server reports to others."""
        return super().kept(node, state) | {("position",): (state.sources, state.end, state.stopped)}

    def durable(self, node: str, to: str, message: Any) -> frozenset[str]:
        """A reported position must be durable."""
        return frozenset({"position"} if isinstance(message, Position) else ())

    def follow(self, spec: SpecCursor, step: Step) -> None:
        """Takes the actions for writes that became durable since the last step, then for commits of the engine."""
        me, s = self.atom(step.node), step.after
        if spec.get("wait") != (wait := self.abstract.atom("Wait", s.options.wait)):
            spec.choose("the setting", wait=wait)
        incarnation = spec.incarnations.get(step.node) if step.event is not None else None
        disk = self.flushed(spec, step, incarnation.written - step.durable if incarnation else 0)
        if writes := sum(isinstance(effect, Persist | Rewrite) for effect in step.effects):
            disk = (*((later + writes, *rest) for later, *rest in disk), (0, s.sources, s.end))
        spec.facts = spec.facts.set(("disk", step.node), disk)
        cloned = s.copy.snapshot.index > disk[0][2]
        for _ in range(len(spec.get("Server.engine", me)), 0 if cloned or s.sources != disk[0][1] else s.engine):
            spec.take("commit" if s.source == s.me else "apply", me)

    def flushed(self, spec: SpecCursor, step: Step, pending: float) -> tuple[Any, ...]:
        """Takes the actions for all writes except the last `pending`, and returns the rest of `disk`."""
        me = self.atom(step.node)
        disk: tuple[Any, ...] = spec.facts.get(("disk", step.node), ((0, step.after.sources[:1], 0),))
        while len(disk) > 1 and disk[1][0] >= pending:
            (_, old, _) = disk[0]
            (_, sources, end) = disk[1]
            disk = disk[1:]
            leads = sources[-1][0] == step.node
            if sources != old:
                for action in ("fail_over",) if leads else ("rewind", "come_back") if old[-1][0] == step.node else ():
                    spec.take(action, me)
            for _ in range(len(spec.get("Server.log", me)), end):
                self.place(spec.get("made") + 1)
                spec.take("write" if leads else "receive", me)
                spec.take("flush", me)
            if len(log := spec.get("Server.log", me)) != end:
                raise Refused(f"{step.node} has {end} transactions on its disk", [f"the specification has {len(log)}"])
        return disk

    def restarted(self, spec: SpecCursor, step: Step) -> None:
        """Takes the actions for the writes that survived, then the crash and the recovery."""
        me, s = self.atom(step.node), step.after
        disk = self.flushed(spec, step, float("inf"))
        self.flushed(spec, step, next(row[0] for row in disk if row[1:] == (s.sources, s.end)))
        spec.facts = spec.facts.set(("disk", step.node), ((0, s.sources, s.end),))
        resumes = [] if spec.get("Server.member", me) else ["resume"]
        recovers = ["recover"] if s.source == s.me else []
        for action in ("crash", "restart", *resumes, *recovers):
            spec.take(action, me)

    def check_invariants(self, spec: SpecCursor, step: Step) -> Iterator[str]:
        """Checks that only durable transactions are shipped, and that a stopped replica accepts none."""
        yield from super().check_invariants(spec, step)
        for one in (effect.message for effect in step.effects if isinstance(effect, Send)):
            if isinstance(one, Events) and one.first + len(one.entries) > spec.facts["disk", step.node][0][2] + 1:
                yield f"{step.node} ships transactions that are not on its disk"
        old, new = step.before, step.after
        if old and old.stopped and old.sources == new.sources and new.end > old.end:
            yield f"{step.node} has stopped for a failover, and takes more transactions"
        if old and new.source != new.me and old.flushed < new.flushed > new.executed:
            yield f"{step.node} has {new.flushed} transactions in its relay log, and applies only {new.executed}"

    def visible(self, spec: SpecCursor, step: Step, event: Request) -> int:
        """The number of transactions in the engine. At the source, takes the specification's read."""
        me, s = self.atom(step.node), step.after
        if s.source != s.me or spec.facts["disk", s.me][0][1] != s.sources:
            return int(s.engine)
        for trx in spec.get("Server.engine", me)[-1:]:
            spec.take("read_at_source", me, trx)
        return len(spec.get("Server.engine", me))

    def acknowledged(self, spec: SpecCursor, step: Step, asked: Step) -> Iterator[str]:
        """Checks that the transaction is durable, and takes the specification's `answer`."""
        log = spec.get("Server.log", self.atom(step.node))
        if asked.after.sources != step.after.sources or len(log) < asked.after.end:
            yield f"{step.node} acknowledges transaction {asked.after.end}, which may not be on its disk"
        spec.take("answer", self.atom(step.node), log[asked.after.end - 1])

    def finished(self, states: dict[str, Any], history: list[Any], seconds: float) -> Iterator[str]:
        """Checks that nothing is lost and the source serves, unless a failover waits for a crashed replica."""
        if len(states) == len(self.nodes) or not any(s.stopped for s in states.values()):
            best = max(states.values(), key=lambda s: s.executed)
            yield from self.wrong_lists(history, {k: row.value for k, row in best.copy.replica.value.items.items()})
            asked = [call for call in history if call.node == best.source or best.source not in states]
            yield from super().finished(states, asked, seconds)

    def walks(self) -> tuple[Bounds, ...]:
        """One configuration for each `wait` setting. Only the source accepts writes, so there are many calls."""
        whole = replace(super().walks()[0], calls=(((b"INCR", b"counter"), 40), ((b"GET", b"counter"), 20)))
        whole = replace(whole, orders=(("campaign", 6), ("propose", 24), ("heartbeat", 60), ("compact", 8)))
        return tuple(
            replace(whole, options=(*whole.options, ("wait", wait), ("keep_entries", 1))) for wait in code.WAITS
        )

    def configurations(self) -> dict[str, Bounds]:
        """One transaction with a failover; one transaction with a heartbeat and a crash."""
        return {
            "failover": Bounds(self.nodes, (("propose", 1), ("campaign", 1))),
            "shipping": Bounds(self.nodes, (("propose", 1), ("heartbeat", 1)), crashes=1),
        }


MAPPING = BinlogMapping()
