"""Maps the concerns of MongoDB's clients to mongodb_concerns.pspec, for one entry of the oplog at a time."""

from impl.replica_set import PRIMARY, OpTime, State
from pyspec.model.data.values import Atom
from pyspec.refine.mapping import Step
from pyspec.refine.mapping.wire_clients import Exchange, ReplyMapping
from pyspec.refine.specification.cursor import Refused
from refinement.replica_set.oplogs import entry_at, find_steps, logged_at

WRITE = Atom("Write", 0, "Write1")
NOT_PRIMARY, NOT_PRIMARY_TO_READ, INTERRUPTED, TIMED_OUT = 10107, 13435, 11602, 50
UNSERVED = (NOT_PRIMARY, NOT_PRIMARY_TO_READ, INTERRUPTED, TIMED_OUT)


def level_of(exchange: Exchange) -> str | None:
    """The read concern; None for a write."""
    level: str | None = exchange.request.get("readConcern", {}).get("level")
    return level


def is_served(exchange: Exchange) -> bool:
    """Whether there is a reply that claims to meet the request's concern."""
    reply = exchange.reply
    return reply is not None and reply.get("code") not in UNSERVED and "writeConcernError" not in reply


def is_majority(exchange: Exchange) -> bool:
    """Whether a successful reply promises that what it reflects will stay."""
    is_local = level_of(exchange) == "local" or exchange.request.get("writeConcern", {}).get("w") == 1
    return is_served(exchange) and bool(exchange.reply["ok"]) and not is_local


def visible(exchange: Exchange, state: State) -> int:
    """The number of entries that a command sees: the length of the specification's `shows`."""
    return state.executed if level_of(exchange) == "majority" else state.end


class Concerns(ReplyMapping):
    """Checks when a reply may be sent. `Collection` checks what it says."""

    spec = "mongodb_concerns.pspec"
    role = "Node"
    properties = ("majority_writes_stay",)

    def follow(self, steps: list[Step]) -> None:
        """Takes `answer` for each write and linearizable read, with the oplogs as they were at its reply."""
        self.begin({"Write": 1, "TERMS": 1, "LENGTH": 1})
        first = self.cursor.state
        found = find_steps(steps, self.conversation)
        promised: dict[int, OpTime] = {}  # the latest entry that each session knows to stay
        for exchange in self.conversation.answered:
            self.subject, self.step = exchange, found.get(exchange)
            self.cursor.state = first
            if not is_served(exchange):
                self._check_refusal(exchange)
                continue
            if self.step is None:
                raise Refused(f"the front end answers {exchange.reply} by itself", [])
            known = promised.get(exchange.client, (0, 0))
            if level_of(exchange) in ("local", "majority"):
                entry = self._read(exchange, self.step.before, known)
            else:
                entry = self._write(exchange)
            if entry is not None and is_majority(exchange):
                promised[exchange.client] = max(known, entry)
        self.step, self.subject, self.cursor.state = None, None, first
        self._assume_entry(max(promised.values(), default=(0, 0)), self.conversation.states)
        if not self.evaluate("on_majority", WRITE):
            raise Refused("at the end, a write that clients know to be committed is not on a majority", [])

    def _assume_entry(self, entry: OpTime, states: dict[str, State]) -> int:
        """Gives the write to the nodes that have this entry, and returns their number."""
        holders = [node for node, state in states.items() if entry_at(state, entry[1]) == entry]
        for node in holders:
            self.assume(self.atom(node), oplog=[(1, WRITE)], commit=int(states[node].executed >= entry[1]))
        return len(holders)

    def _write(self, exchange: Exchange) -> OpTime | None:
        entry, me = logged_at(self.step), self.atom(exchange.link.node)
        if entry is None:
            raise Refused("a write or a linearizable read is answered without an entry in the oplog", [])
        w = exchange.request.get("writeConcern", {}).get("w", "majority")
        if w != 1:  # otherwise the entry may be rolled back even before its reply
            holders = self._assume_entry(entry, exchange.states)
            self.assume(me, primary=True)  # it was when it wrote the entry
            try:
                self.take("answer", me, WRITE, "majority")
            except Refused as refused:
                raise Refused("the reply comes before its entry is committed by a majority", refused.lines) from None
            if w != "majority" and holders < w:
                raise Refused(f"w: {w} is acknowledged when {holders} members have the write", [])
        return entry

    def _read(self, exchange: Exchange, state: State, known: OpTime) -> OpTime | None:
        node = exchange.link.node
        if "afterClusterTime" in exchange.request["readConcern"]:
            self._assume_entry(known, {node: state})
            if not self.evaluate("shows", self.atom(node), self.cursor.abstract.atom("ReadConcern", "majority")):
                lines = [f"the session has seen entry {known[1]}, and {node} has committed {state.executed}"]
                raise Refused("a causally consistent read misses what its session has written or read", lines)
        if self.conversation.calm and "$readPreference" not in exchange.request and state.role != PRIMARY:
            raise Refused("a secondary answers a read that asks for the primary", [])
        return entry_at(state, visible(exchange, state))

    def _check_refusal(self, exchange: Exchange) -> None:
        reply = exchange.reply
        if reply.get("code") == NOT_PRIMARY and logged_at(self.step):
            raise Refused("a write is in the oplog, but its reply says that it was refused", [])
        if "txnNumber" in exchange.request and reply.get("code") in (NOT_PRIMARY, INTERRUPTED):
            self.same_reply({"errorLabels": ["RetryableWriteError"]}, {"errorLabels": reply.get("errorLabels")})
        is_primary = exchange.states[exchange.link.node].role == PRIMARY
        if self.conversation.calm and is_primary and reply.get("code") in UNSERVED:
            raise Refused(f"without a fault, the primary answers {reply}", [])
