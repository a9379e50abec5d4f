"""A ZooKeeper client for campaigns. As the real one, it takes its session and watches along when it changes servers.

Besides requests, a plan may tell it to `move` to another server, to `intrude` on its session with a wrong password,
to `sleep` until its session has expired, or to `idle` as long with only pings. One with the call `observe` only
reads and syncs, so that no write holds it up while its server lags.
"""

from collections import deque
from collections.abc import Iterator
from itertools import count
from random import Random
from typing import Any

from pyspec.refine.mapping import Workload
from pyspec.refine.mapping.wire_clients import Conversation, WireClient
from pyspec.runtime.core.effects import Command, commands_of
from refinement.zab import wire
from refinement.zab.sessions import SessionOrder
from refinement.zab.znodes import READS, USER_CLIENT, WITHOUT_ZXID, Znodes

PAUSE = 7.5
"""The seconds of `sleep` and `idle`."""
SHORT = 1.0
"""A client does not pause before this time, or a short run would lose it for good."""
TIMEOUTS = (4000, 1000, 5000)
"""What each client asks for. One is below the least that a server grants."""
PATHS = (("/a", "/a/b"), ("/a", "/a", "/a/b", "/a/b/c"), ("/a", "/a", "/ab", "/a/b", "/a/s0000000001"))
ACLS = ((31, 0), (31, 0), (30, 31), (29, 31), (27, 31), (23, 31), (15, 31), (1, 31), (16, 0))
WEIGHTS = {"create": 6, "set": 4, "delete": 4, "multi": 3, "read": 12, "set_acl": 2, "watches": 2, "other": 2}
WEIGHTS |= {"move": 2, "close": 1}
FIRED = {"created": wire.WATCH_LISTS[:2], "changed": wire.WATCH_LISTS[:2], "deleted": wire.WATCH_LISTS[:3]}
FIRED |= {"child": ("on_children",)}


def random_request(random: Random, kind: str, paths: tuple[str, ...], acls: tuple[Any, ...]) -> Command:
    """A request of one of the kinds in WEIGHTS, or a `check`."""
    path, size, version = random.choice(paths), random.randrange(6), random.choice((-1, -1, -1, 0, 1, 2))
    data = b"%d" % size * size if size < 5 else None
    if kind == "create":
        flags = random.choice((0, 0, 0, 0, 1, 1, 2, 3, 4))
        name = "container" if flags == 4 else random.choice(("create", "create2"))
        return name, path + "/s" if flags & 2 else path, data, random.choice(acls), flags
    if kind == "multi":
        kinds = random.choices(("create", "set", "delete", "check"), k=random.choice((1, 2, 2, 3)))
        return "multi", *[random_request(random, inner, paths, acls) for inner in kinds]
    choices: dict[str, list[Command]] = {
        "set": [("set", path, data, version)],
        "delete": [("delete", path, version)],
        "check": [("check", path, version)],
        "set_acl": [("set_acl", path, random.choice(acls), version)],
        "read": [(name, path, random.random() < 0.6) for name in ("exists", "get", "get", "children", "children2")],
        "watches": [("add_watch", path, 0), ("add_watch", path, 1)],
        "other": [(name, path) for name in ("sync", "sync", "get_acl", "descendants", "ephemerals")],
        "move": [("move",)] * 5 + [("intrude",)],
        "close": [("close",)],
    }
    choices["watches"] += [(name, path, random.randint(1, 5)) for name in ("check_watches", "remove_watches")]
    choices["other"] += [("multi_read", ("get", path, False), ("children", paths[0], False))]
    return random.choice(choices[kind])


def try_rights(random: Random) -> Command:
    """Requests that create a znode with any rights, try some operations on it, and delete it."""
    reads: list[Command] = [(name, "/c", False) for name in ("exists", "get", "children")]
    others: list[Command] = [("get_acl", "/c"), ("descendants", "/c"), ("multi", ("check", "/c", -1))]
    others += [("set", "/c", b"", -1), ("set_acl", "/c", ACLS[0], -1)]
    # Refusals are what is tested, so each right is granted only a quarter of the time.
    acl = (random.getrandbits(5) & random.getrandbits(5) or 4, random.getrandbits(5))
    return ("create", "/c", b"", acl, 0), *random.sample(reads + others, 4), ("delete", "/c", -1)


class ZooKeeperClient(WireClient):
    """A reply is recorded as its zxid and its result, and a watch event as the reply to the request `event`."""

    specifications = (SessionOrder, Znodes)
    share = 0.35

    def __init__(self, number: int, conversation: Conversation) -> None:
        super().__init__(number, conversation)
        self._session = self._seen = self._sent = 0
        self._password = bytes(16)
        self._watches: set[tuple[str, str]] = set()
        self._queued: deque[Command] = deque(maxlen=6)
        self._pause = ("", 0.0)
        self._observes = False

    @staticmethod
    def plan(workload: Workload, random: Random) -> Iterator[Command]:
        """Each run has its own paths and mix of requests."""
        paths, acls = random.choice(PATHS), random.choice((ACLS, ACLS[:1]))
        weights = [weight * random.choice((0.2, 1, 1, 2)) for weight in WEIGHTS.values()]
        if random.random() < 0.7:
            yield ("observe",)
        for turn in count():
            for kind in random.choices(list(WEIGHTS), weights, k=18):
                yield random_request(random, kind, paths, acls)
            if turn == 0 or (turn == 1 and random.random() < 0.3):
                yield from (("idle",), ("sleep",))
            if len(acls) > 1:
                yield try_rights(random)
            # A watch that is restored with exactly the zxid of the last change.
            path = random.choice(paths)
            change, read = random_request(random, "set", (path,), acls), ("get", path, True)
            if random.random() < 0.3:
                change, read = ("create", path + "/s", b"", ACLS[0], 3), ("children", path, True)
            yield change, read, ("move",)

    def call(self, node: str, command: Command) -> None:
        """Queues one request or several, behind those that wait for a connection."""
        name, now = command[0], self.conversation.now
        if name == "observe":  # with this watch, every lost event shows
            self._observes, command = True, ("add_watch", "/a", 1)
        elif self._observes and name in ("multi", "set", "delete"):
            name, command = "sync", ("sync", "/a")
        elif self._observes and name not in (*READS, "add_watch", "sleep", "idle"):
            return
        if name in ("sleep", "idle"):
            if now > self._pause[1] and now > SHORT:
                self._pause = (name, now + PAUSE)
            return
        if now < self._pause[1]:
            if self._pause[0] == "sleep":
                return
            name, command = "ping", ("ping",)
        if name == "move":  # it reconnects at its next call, so that it misses some changes
            if self.link is not None:
                self.link.close()
            return
        if name != "intrude":
            self._queued += commands_of(command)
        if self.is_connected and name != "intrude":
            self._flush()
        elif self.connect(node):
            intrudes, timeout = name == "intrude" and self._session, TIMEOUTS[self.number]
            body = wire.pack("iqiqs", 0, self._seen, timeout, self._session, bytes(16) if intrudes else self._password)
            request = ("intrude" if intrudes else "connect", timeout)
            self.send(wire.pack("s", body), self.record(request, self._session))

    def _flush(self) -> None:
        while self._queued:
            if self._queued[0] == ("move",):
                if not self.waiting and self.link is not None:
                    self._queued.popleft()
                    self.link.close()
                return
            # Behind another request, a reply without a zxid would have no known place among the writes.
            if self.waiting and WITHOUT_ZXID & {self._queued[0][0], self.waiting[-1].request[0]}:
                return
            self._request(self._queued.popleft())

    def _request(self, request: Command) -> None:
        self._sent += 1
        body = wire.pack("ii", self._sent, wire.OPERATIONS[request[0]][0]) + wire.encode(*request)
        self.send(wire.pack("s", body), self.record(request, self._session))

    def decode(self, data: bytes) -> int:
        """Handles one frame."""
        size = 4 + int.from_bytes(data[:4])
        if len(data) < size:
            return 0
        frame = wire.ReplyReader(data[4:size])
        if self.waiting and self.waiting[0].request[0] in ("connect", "intrude"):
            self._welcome(frame)
            return size
        xid, zxid, error = frame.numbers("iqi")
        if xid == -1:
            change, path = wire.CHANGES[frame.numbers("ii")[0]], frame.path()
            self._watches -= {(mode, path) for mode in FIRED[change]}
            self.complete(self.record(("event",), self._session), (0, (change, path)))
            return size
        exchange = self.waiting.popleft()
        if xid != self._sent - len(self.waiting):
            raise ValueError("replies are out of order")
        result = frame.result(exchange.request, error)
        self.complete(exchange, (zxid, result))
        self._seen = max(self._seen, zxid)
        self._note_watches(exchange.request, result)
        self._flush()
        return size

    def _welcome(self, frame: wire.ReplyReader) -> None:
        exchange = self.waiting.popleft()
        _, timeout, session = frame.numbers("iiq")
        self.complete(exchange, (0, {"timeout": timeout, "session": session}))
        if exchange.request[0] == "intrude":
            exchange.link.close()
            return
        self._session, self._password = session, frame.data() or b""
        if not session:
            self._watches.clear()
            return
        if self.number == USER_CLIENT:
            self._request(("auth", 0, "digest", wire.LOGIN))
        if self._watches:
            lists = [sorted(path for mode, path in self._watches if mode == kind) for kind in wire.WATCH_LISTS]
            self._request(("set_watches", self._seen, *lists))
        self._flush()

    def _note_watches(self, request: Command, result: Any) -> None:
        name = request[0]
        if name == "add_watch":
            self._watches.add(("recursive" if request[2] else "persistent", request[1]))
        elif name == "remove_watches":
            self._watches -= {(mode, request[1]) for mode in wire.WATCHER_TYPES[request[2]]}
        elif name == "exists" and request[2] and result == "NoNode":
            self._watches.add(("on_creation", request[1]))
        elif name in ("exists", "get", "children", "children2") and request[2] and isinstance(result, dict):
            self._watches.add(("on_data" if name in ("exists", "get") else "on_children", request[1]))
