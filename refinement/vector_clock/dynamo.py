"""Maps acknowledgements and reads to dynamo_quorums.pspec, for one write at a time.

The specification has one writer. Here a node has version 1 if it has seen the write, and otherwise 0.
"""

from typing import Any

from impl.vector_clock import Fetched, Store, context, parsed
from pyspec.refine.mapping import Step
from pyspec.refine.mapping.whole_run import WholeRunMapping
from pyspec.refine.specification.abstract import OutOfBounds
from pyspec.runtime.core.effects import Command, Receive, Request
from refinement.shared.gateway import replies
from refinement.vector_clock.quorums import request, served

Writes = dict[tuple[bytes, str], int]
"""The number of an actor's latest write, by key and actor."""


def count_writes(state: Any, key: bytes, actor: str) -> int:
    """How many writes of an actor to a key a node has seen."""
    return dict(context(state.held(key) or ())).get(actor, 0)


class Quorums(WholeRunMapping):
    """Takes `end_write` for each acknowledged write, and `read` for each later read of its key."""

    spec = "dynamo_quorums.pspec"
    role = "Home"
    is_cheap = True
    properties = ("reads_are_fresh",)

    def follow(self, steps: list[Step]) -> None:
        """Checks the replies that have left their nodes."""
        first = steps[0].after if steps else None
        if first is None or first.read_quorum + first.write_quorum <= len(self.nodes):
            raise OutOfBounds("the specification assumes that quorums intersect")
        self.begin({"Spare": 1, "MAX": 1, "R": first.read_quorum, "W": first.write_quorum}, sloppy=False, written=1)
        self._states: dict[str, Any] = {}
        ended: Writes = {}
        asked: dict[object, tuple[Request, Writes, Writes, list[str]]] = {}
        for step in self.through(step for step in steps if not step.lost):
            s = self._states[step.node] = step.after
            ask = step.before and step.before.asks.get(getattr(step.message, "number", None))
            if isinstance(step.event, Request):
                asked[request(step)] = (step.event, dict(ended), {}, [step.node])
            elif not ask or ask.ticket is None:
                continue
            event, earlier, made, readers = asked[request(step)]
            if isinstance(step.event, Receive) and isinstance(step.message, Fetched):
                readers.append(step.event.sender)
            for key in {key for _, store in step.sent(Store) for key, _ in store.items}:
                made[key, s.actor] = count_writes(s, key, s.actor)
            for reply in filter(served, replies(step)):
                for command, result in zip(event.commands, reply.results, strict=True):
                    if command[0] in (b"GET", b"GETSET"):
                        self._read(command, result, earlier, list(dict.fromkeys(readers))[: first.read_quorum])
                for write, count in sorted(made.items()):
                    holders = self._assume_write(write, count)
                    self.subject = f"{step.node} acknowledges a write of {write[0]!r} that only {holders} have"
                    self.take("end_write")
                    ended[write] = max(count, ended.get(write, 0))

    def _assume_write(self, write: tuple[bytes, str], count: int) -> list[str]:
        holders = [node for node, state in self._states.items() if count_writes(state, *write) >= count]
        for node in self.nodes:
            self.assume(self.atom(node), "Copy", version=int(node in holders))
        return holders

    def _read(self, command: Command, result: Any, earlier: Writes, readers: list[str]) -> None:
        key = command[1]
        shown = dict(parsed(result[0]) or ()) if result else {}
        for (written, actor), count in earlier.items():
            if written == key:
                self.subject = f"{command} reads from {readers}, after write {count} of {actor} was acknowledged"
                self._assume_write((key, actor), count)
                self.take("read", map(self.atom, readers))
                self.same("the version that it shows", self.cursor.get("read_once"), int(shown.get(actor, 0) >= count))
