"""Maps the requests, replies and watch events of ZooKeeper clients to znodes.pspec.

Every transaction has a zxid, and every reply names the last one that it reflects. So the specification executes the
transactions in order, and after each one it answers the requests whose replies have that zxid.
"""

from collections import defaultdict
from typing import Any

from pyspec.refine.mapping import Step
from pyspec.refine.mapping.wire_clients import Exchange, ReplyMapping
from pyspec.refine.specification.cursor import Refused
from pyspec.refine.specification.plain import to_plain
from pyspec.runtime.core.effects import Command
from refinement.zab import wire
from refinement.zab.order import Transaction, list_transactions, tree_of

USER_CLIENT = 0
"""The client that authenticates."""
CREATES = ("create", "create2", "container")
WRITES = frozenset((*CREATES, "delete", "set", "set_acl", "multi", "close"))
WITHOUT_ZXID = frozenset(
    ("connect", "intrude", "event", "auth", "ping", "add_watch", "check_watches", "remove_watches")
)
READS = {"exists": "stat", "get": "get_data", "get_acl": "get_acl", "descendants": "count_all"}
READS |= {"children": "get_children", "children2": "get_children"}
NAMES = ("a", "ab", "b", "c", "s")
NUMBERED = 100
RIGHTS = ("READ", "WRITE", "CREATE", "DELETE", "ADMIN")
EARLY, LATE = 0.5, 2.0
"""Seconds by which a session may end before or after its timeout: renewals and expiries are ordered in batches."""


def parse_path(path: str) -> tuple[int, ...]:
    """A path of the specification."""
    return tuple([NAMES.index(name) if name in NAMES else NUMBERED + int(name[1:]) for name in path.split("/") if name])


def format_path(path: tuple[int, ...]) -> str:
    """The reverse of `parse_path`."""
    return "/" + "/".join([NAMES[name] if name < NUMBERED else f"s{name - NUMBERED:010d}" for name in path])


def list_operations(request: Command) -> list[tuple[Any, ...]]:
    """The specification's Operations for a request, or for a command in the log."""
    name, *arguments = request
    if name in (*wire.MULTIS, "close"):
        return [operation for inner in arguments for operation in list_operations(inner)]
    path, *rest = arguments
    verb, data, acl, version, flags = READS.get(name, name), None, (0, 0), -1, 0
    if name in CREATES:
        verb, data, acl, flags = "create", rest[0], rest[1], 0 if name == "container" else rest[2]
    elif name == "set":
        verb, (data, version) = "set_data", rest
    elif name == "set_acl":
        acl, version = rest
    elif name not in READS:
        (version,) = rest
    masks = acl if isinstance(acl[0], int) else wire.rights_of(acl)
    rights = [[right for bit, right in enumerate(RIGHTS) if mask >> bit & 1] for mask in masks]
    size = None if data is None else len(data)
    return [(verb, parse_path(path), size, rights, version, bool(flags & 1), bool(flags & 2))]


class Znodes(ReplyMapping):
    """Checks every reply and event."""

    spec = "znodes.pspec"
    properties = ("ephemerals_have_a_session",)

    def follow(self, steps: list[Step]) -> None:
        """Takes the action of each transaction, and then those of the replies with its zxid."""
        self.begin({})
        self._sessions, self._passwords = [0], dict[int, bytes]()
        self._ended: dict[int, float] = {}
        self._moves: dict[int, int] = {}
        self._links = {exchange.link: number for number, exchange in enumerate(self.conversation)}
        self._unanswered = [one for one in self.conversation if one.returned is None and one.request[0] in WRITES]
        last = {exchange.link: exchange for exchange in self.conversation.answered}
        replies = self._group_replies()
        for zxid, transaction in enumerate(list_transactions(steps), 1):
            here = replies.pop(zxid, [])
            writer = next((exchange for exchange, _ in here if exchange.request[0] in WRITES), None)
            self.step, self.subject = transaction.step, writer
            self._check_silence(transaction.step.moment - EARLY)
            self._execute(transaction, writer)
            for exchange, events in here:
                self.step, self.subject = None, exchange
                if exchange is not writer:
                    self._answer(exchange)
                self._hear(exchange, events)
                if last[exchange.link] is exchange:
                    self.take("hang_up", self._link(exchange))
        self.step = None
        for here in replies.values():
            self.subject = exchange = here[0][0]
            raise Refused(f"no transaction has the zxid of the reply {exchange.reply}", [])
        self.subject = None
        self._check_silence(self.conversation.now)

    def _group_replies(self) -> dict[int, list[tuple[Exchange, list[Exchange]]]]:
        """The replies by their zxid, each with the events that came before it on its connection."""
        groups = defaultdict(list)
        events: dict[Any, list[Exchange]] = defaultdict(list)

        def place(exchange: Exchange) -> int:
            has_zxid = exchange.request[0] not in WITHOUT_ZXID
            return int(exchange.reply[0] if has_zxid else tree_of(exchange.states[exchange.link.node]).zxid)

        for exchange in self.conversation.answered:
            if exchange.request[0] == "event":
                events[exchange.link].append(exchange)
            else:
                groups[place(exchange)].append((exchange, events.pop(exchange.link, [])))
        for rest in events.values():
            groups[place(rest[-1])].append((rest[-1], rest))
        return groups

    def _number(self, session: int) -> int:
        if session not in self._sessions:
            self._sessions.append(session)
        return self._sessions.index(session)

    def _link(self, exchange: Exchange) -> tuple[int, int, bool]:
        return self._links[exchange.link], self._number(exchange.session), exchange.client == USER_CLIENT

    # --------------------------------------------------------------------------------------- transactions

    def _execute(self, transaction: Transaction, writer: Exchange | None) -> None:
        name, *arguments = transaction.request
        session, before = self._number(transaction.session), self.cursor.get("sessions")
        if writer is None and name in WRITES and transaction.via != self._moves.get(session, 0):
            self.take("renew", [], transaction.time)  # it comes too late, and only uses up a zxid
        elif writer is not None or name in WRITES:
            self._write(writer or self._find_writer(transaction))
        elif name == "open":
            self._passwords[session] = arguments[0]
            self.take("open", session, arguments[1], transaction.time)
        elif name == "expire":
            self.take("expire", transaction.time)
            for expired in before - self.cursor.get("sessions"):
                self._check_expiry(expired, transaction)
        else:
            renewed = list(map(self._number, arguments)) if name == "touch" else []
            if name in ("resume", "move") and self._passwords.get(session) == arguments[0]:
                renewed = [session]
                self._moves[session] = self.cursor.get("zxid") + 1 if name == "move" else 0
            self.take("renew", renewed, transaction.time)
        if name in ("close", "expire"):
            self._ended |= {ended.id: transaction.step.moment for ended in before - self.cursor.get("sessions")}

    def _find_writer(self, transaction: Transaction) -> Exchange:
        logged = (transaction.session, list_operations(transaction.request))
        waiting = [one for one in self._unanswered if (one.session, list_operations(one.request)) == logged]
        if not waiting:
            raise Refused(f"no client waits for the write {transaction.request}", [])
        self.subject = exchange = min(waiting, key=lambda one: self.evaluate("has_moved", *self._link(one)[:2]))
        self._unanswered.remove(exchange)
        return exchange

    def _write(self, exchange: Exchange) -> None:
        request = exchange.request
        if request[0] == "close":
            self.take("close", self._link(exchange))
        else:
            self.take("write", self._link(exchange), list_operations(request))
        results = self.cursor.get("results")
        if exchange.returned is None:
            return
        if request[0] != "multi" or results[0].error.name == "SessionExpired":
            wanted = self._format(request[0], results[0])
        elif results[-1].error.name != "Ok":
            wanted = [result.error.name for result in results]
        else:
            wanted = [self._format(inner[0], result) for inner, result in zip(request[1:], results, strict=True)]
        self.same_reply(wanted, exchange.reply[1])

    def _silence(self, session: int, moment: float) -> float:
        """The seconds from the last request of a session until `moment`; 0 if it has made none."""
        own = (one for one in self.conversation if one.session == self._sessions[session] and one.invoked < moment)
        times = [one.invoked for one in own if one.request[0] not in ("event", "intrude")]
        return moment - max(times, default=moment)

    def _check_silence(self, moment: float) -> None:
        for session in self.cursor.get("sessions") if self.conversation.calm else ():
            most = session.timeout / 1000 + LATE
            if moment > most and (silence := self._silence(session.id, moment)) > most:
                raise Refused(f"a session of {session.timeout} ms is open after {silence:.1f} s of silence", [])

    def _check_expiry(self, session: Any, transaction: Transaction) -> None:
        """The specification knows of the renewals in the log. This checks that they were put there."""
        least, expires = session.timeout / 1000 - EARLY, f"a session of {session.timeout} ms expires"
        if transaction.reign < least:
            raise Refused(f"{expires} {transaction.reign:.1f} s after an election, which must renew it", [])
        silence = self._silence(session.id, transaction.step.moment - EARLY)
        if self.conversation.calm and 0 < silence < least - EARLY:
            raise Refused(f"without a fault, {expires} after {silence + EARLY:.1f} s of silence at most", [])

    # -------------------------------------------------------------------------------------------- replies

    def _answer(self, exchange: Exchange) -> None:
        name, *arguments = exchange.request
        link = self._link(exchange)
        wanted: Any = {}
        if name == "event":
            return
        if name in ("connect", "intrude"):
            wanted = self._welcome(exchange)
        elif name in WRITES:
            raise Refused("two writes have one zxid", [])
        elif not self.evaluate("is_open", link[1]):
            raise Refused("a session that has ended is served", [])
        elif name in READS:
            wanted = self._read(link, exchange.request)
        elif name == "multi_read":
            wanted = [self._read(link, inner) for inner in arguments]
        elif name == "sync":
            wanted = {"path": arguments[0]}
        elif name == "ephemerals":
            paths = map(format_path, self.evaluate("owned", link[1]))
            wanted = {"names": sorted(path for path in paths if path.startswith(arguments[0]))}
        elif name not in ("ping", "auth"):
            wanted = self._change_watches(link, name, arguments)
        self.same_reply(wanted, exchange.reply[1])

    def _welcome(self, exchange: Exchange) -> dict[str, int]:
        session = exchange.session or exchange.reply[1]["session"]
        ended = self._ended.get(self._number(session))
        # A session that ends while its client connects may get either reply.
        is_over = ended is not None and (ended < exchange.invoked or not exchange.reply[1]["session"])
        if is_over or exchange.request[0] == "intrude":
            return {"timeout": 0, "session": 0}
        self.take("resume", self._link(exchange))
        return {"timeout": self.evaluate("granted", exchange.request[1]), "session": session}

    def _read(self, link: tuple[int, int, bool], request: Command) -> Any:
        self.take("read", link, *list_operations(request), request[-1] is True)
        return self._format(request[0], *self.cursor.get("results"))

    def _change_watches(self, link: tuple[int, int, bool], name: str, arguments: list[Any]) -> Any:
        if name == "set_watches":
            for mode, paths in zip(wire.WATCH_LISTS, arguments[1:], strict=True):
                for path in paths:
                    self.take("add_watch", (link, mode, parse_path(path)), arguments[0])
            return {}
        path, kind = parse_path(arguments[0]), arguments[1]
        if name == "add_watch":
            self.take("add_watch", (link, "recursive" if kind else "persistent", path), 0)
            return {"count": 0}
        self.take("find_watches", link, path, wire.WATCHER_TYPES[kind], name == "remove_watches")
        return self._format(name, *self.cursor.get("results"))

    def _hear(self, exchange: Exchange, events: list[Exchange]) -> None:
        link = self._link(exchange)
        owed = [(one.event.change.name, format_path(one.event.path)) for one in self.evaluate("owed", link[0])]
        heard = [event.reply[1] for event in events]
        wrong = Refused("the watch events differ", [f"until then the specification sends {owed}, the server {heard}"])
        try:
            for change, path in heard:
                self.take("hear", link, (change, parse_path(path)))
        except Refused:
            raise wrong from None
        if len(heard) < len(owed) and exchange.request[0] != "event":  # a broken connection may lose the last events
            raise wrong

    def _format(self, name: str, result: Any) -> Any:
        """A Result of the specification, as the client decodes the reply to this operation."""
        if result.error.name != "Ok":
            return result.error.name
        return {field: self._format_field(field, result.znode) for field in wire.OPERATIONS[name][2]}

    def _format_field(self, field: str, znode: Any) -> Any:
        if field == "path":
            return format_path(znode.path)
        if field == "data":
            return None if znode.data is None else b"%d" % znode.data * znode.data
        if field == "stat":
            return to_plain(znode.meta) | {"owner": self._sessions[znode.meta.owner]}
        if field == "acl":
            return tuple(sum(1 << right.index for right in rights) for rights in (znode.acl.anyone, znode.acl.user))
        below = self.evaluate("below", znode.path)
        if field == "count":
            return len(below)
        return sorted(format_path(path[-1:])[1:] for path in below if path[:-1] == znode.path)
