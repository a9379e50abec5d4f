"""Maps impl/replica_set to replica_set_messages.pspec. A dry-run election maps to no action."""

from collections.abc import Iterator
from dataclasses import replace
from random import Random
from typing import Any

from impl import replica_set as code
from impl.replica_set import CANDIDATE, PRIMARY, Pull, RequestVote, State, Vote
from impl.replica_set.documents.store import CONCERN, LOCAL, MAJORITY
from pyspec.model.data.values import Rec
from pyspec.refine.mapping import Step, View
from pyspec.refine.specification.cursor import Refused, SpecCursor
from pyspec.runtime.core.effects import Command, Receive, Request, Send
from pyspec.runtime.simulator.world import Bounds
from refinement.replica_set import documents
from refinement.replica_set.client import MongoClient
from refinement.replica_set.terms import RaftMongo, ReplicaSet, terms
from refinement.shared.gateway import replies
from refinement.shared.redis_client import RedisClient
from refinement.shared.tentative import TentativeMapping


class ReplicaSetMapping(TentativeMapping):
    """Maps the MongoDB-style replica set."""

    protocol = code.PROTOCOL
    machine = code.MACHINE
    large_configurations = frozenset()
    spec = "replica_set_messages.pspec"
    uncovered = (
        "values other than integers and their arrays, `$group`, `$unwind`, `hello`, size limits, passwords; Redis "
        "commands have a model in Python"
    )
    role = "Node"
    crash = "crash"
    length = "LENGTH"
    whole_runs = (ReplicaSet, RaftMongo)
    wire_clients = (MongoClient, RedisClient)
    sizes = {
        "Node": 3,
        "TERMS": 60,
        "LENGTH": 400,
        "crashes": 1 << 20,
        "capacity set": 1 << 16,
        "LEARNS_WITH_TERM": True,
    }
    small_sizes = {"Node": 2, "TERMS": 2, "LENGTH": 1, "LEARNS_WITH_TERM": True}
    unbatched = code.PROTOCOL.alone

    def keys(self, value: Any) -> Any:
        """The key-value store that Redis clients use."""
        return value.first

    def view(self, spec: SpecCursor, node: str, state: State) -> View:
        """Terms, oplog, mode and commit point."""
        mode = self.abstract.atom("Mode", {PRIMARY: "primary", CANDIDATE: "candidate"}.get(state.role, "secondary"))
        found = {"term": state.term, "voted": state.voted, "oplog": terms(state), "commit": state.executed}
        view: dict[Any, Any] = {(f"Node.{name}", self.atom(node)): value for name, value in found.items()}
        return view | {("Node.mode", self.atom(node)): mode}

    def kept(self, node: str, state: Any) -> View:
        """Adds the length of the oplog."""
        return super().kept(node, state) | {("entries",): state.end}

    def says(self, spec: SpecCursor, node: str, to: str, m: Any) -> tuple[Rec, ...]:
        """Vote requests, votes and positions. The specification passes entries through the variable `written`."""
        if isinstance(m, RequestVote) and not m.dry:
            return (Rec("RequestVote", ("term", "last", "length", "from"), (m.term, *m.last, self.atom(node))),)
        if isinstance(m, Vote) and not m.dry:
            return (Rec("Vote", ("term", "choice", "from"), (m.term, self.atom(to), self.atom(node))),)
        if isinstance(m, Pull) and m.oplog[-1][0] == m.term:
            return (Rec("Position", ("term", "end", "from"), (*m.oplog[-1], self.atom(node))),)
        return ()

    def durable(self, node: str, to: str, message: Any) -> frozenset[str]:
        """Vote requests, votes and pulls need the term, the vote and the oplog to be durable."""
        said = isinstance(message, RequestVote | Vote | Pull)
        return frozenset(("Node.term", "Node.voted", "Node.oplog") if said else ())

    def follow(self, spec: SpecCursor, step: Step) -> None:
        """Takes the actions for the election, the oplog and the commit point, in this order."""
        me = self.atom(step.node)
        before = step.before
        s = step.after
        oplog = terms(step.after)
        said = {m for e in step.effects if isinstance(e, Send) for m in self.says(spec, step.node, e.to, e.message)}
        if isinstance(step.event, Receive) and type(pull := step.event.message) is Pull and pull.term > s.term:
            raise Refused(f"{step.node} stays in term {s.term}, though a secondary reported term {pull.term}", [])
        if s.term > before.term:
            spec.take("stand", me) if s.role == CANDIDATE else spec.take("update_term", me, s.term)
        elif s.role != before.role:
            spec.take("become_primary" if s.role == PRIMARY else "step_down", me)
        if isinstance(step.event, Receive) and any(m._name == "Vote" for m in said):
            spec.take("on_RequestVote", me, *self.says(spec, step.event.sender, step.node, step.event.message))
        while (known := spec.get("Node.oplog", me)) != oplog[: len(known)]:
            spec.take("roll_back_oplog", me)
        for end in range(len(known), self.place(s.end) + 1):
            if end > len(known):
                spec.take("client_write" if s.role == PRIMARY else "append_oplog", me)
            if any(m._name == "Position" and m["end"] == end for m in said):
                spec.take("update_position", me)
        self.restarted(spec, step)

    def restarted(self, spec: SpecCursor, step: Step) -> None:
        """Advances the commit point to the entries that the node has executed."""
        me, s = self.atom(step.node), step.after
        if s.executed > spec.get("Node.commit", me):
            spec.take("advance_commit_point" if s.role == PRIMARY else "learn_commit_point", me, s.executed)

    def check_invariants(self, spec: SpecCursor, step: Step) -> Iterator[str]:
        """Checks that every vote and position that a node counts was sent in its current term.

        The specification counts messages, and the implementation its own record of them. Without this check a wrong
        record would show only in the rare run where it tips a majority.
        """
        yield from super().check_invariants(spec, step)
        s = step.after
        counted: dict[str, Any] = {}
        if s.role == CANDIDATE:
            counted = {node: Vote(s.term, False) for node in s.votes}
        elif s.role == PRIMARY:
            counted = {node: Pull(s.term, ((s.term, end),)) for node, end in s.positions.items() if end}
        for node, message in sorted(counted.items()):
            if not all(map(spec.was_sent, self.says(spec, node, step.node, message))):
                yield f"{step.node} counts {message} of {node}, which {node} has not sent in term {s.term}"

    def direct(self, event: Request) -> tuple[Command, ...]:
        """The commands of a request with a read or write concern."""
        return event.commands[0][2:] if event.commands[0][0] == CONCERN else ()

    def visible(self, spec: SpecCursor, step: Step, event: Request) -> int:
        """The number of entries that the read concern makes visible."""
        return int(step.after.end if event.commands[0][1] == LOCAL else step.after.executed)

    def acknowledged(self, spec: SpecCursor, step: Step, asked: Step) -> Iterator[str]:
        """Checks that the write concern is met."""
        local = isinstance(asked.event, Request) and asked.event.commands[0][1] == LOCAL
        if not (replies(step)[0].held if local else spec.get("decided")[: asked.after.end] == terms(asked.after)):
            yield f"{step.node} acknowledges entry {asked.after.end} before it is {'durable' if local else 'committed'}"

    def workload(self, random: Random) -> Command:
        """Half of the commands have a concern, and half of those are for the document store."""
        if random.random() < 0.5:
            return super().workload(random)
        counting = (random.choice((b"INCR", b"GET")), b"visits")
        return CONCERN, random.choice((LOCAL, MAJORITY)), random.choice((counting, documents.random_command(random)))

    def finished(self, states: dict[str, Any], history: list[Any], seconds: float) -> Iterator[str]:
        """Ignores NOT_PRIMARY answers, with which secondaries may refuse writes that have a concern."""
        return super().finished(states, [call for call in history if call.result != code.NOT_PRIMARY], seconds)

    def walks(self) -> tuple[Bounds, ...]:
        """Also with few elections, and many commands that have a concern."""
        whole, *others = super().walks()
        calls = [((CONCERN, one, (name, b"visits")), 20) for one in (LOCAL, MAJORITY) for name in (b"INCR", b"GET")]
        return replace(whole, orders=(("campaign", 4), ("heartbeat", 20)), calls=tuple(calls)), whole, *others

    def configurations(self) -> dict[str, Bounds]:
        """An election with a crash, and with an entry."""
        return {
            "crashes": Bounds(self.nodes, (("campaign", 1),), crashes=1),
            "entries": Bounds(self.nodes, (("campaign", 1), ("propose", 1))),
        }

    def out_of_bounds(self, state: State) -> bool:
        """Whether the term has reached the specification's bound."""
        return state.term >= self.size("TERMS")


MAPPING = ReplicaSetMapping()
