"""ZooKeeper's client wire format (Jute, zookeeper.jute): decode requests and encode replies."""

import struct
from collections.abc import Sequence
from typing import Any

Named = tuple[Any, ...]
"""An operation: its name, and arguments."""

PING, AUTH, EVENT = -2, -4, -1
"""The reserved xids (request numbers) of pings, authentication and watch events."""

AUTH_FAILED = -115
STAT = struct.Struct("!qqqqiiiqiiq")
NAMES = {
    1: "create",
    2: "delete",
    3: "exists",
    4: "data",
    5: "set",
    6: "acl",
    7: "set_acl",
    8: "children",
    9: "sync",
    11: "ping",
    12: "children2",
    13: "check",
    14: "multi",
    15: "create2",
    17: "check_watches",
    18: "remove_watches",
    19: "container",
    21: "create_ttl",
    22: "multi_read",
    100: "auth",
    101: "watch",
    103: "ephemerals",
    104: "descendants",
    105: "watch2",
    106: "add_watch",
    107: "who_am_i",
    -11: "close",
}
NUMBERS = {name: number for number, name in NAMES.items()}
INNER = {
    "multi": ("create", "create2", "container", "create_ttl", "delete", "set", "check"),
    "multi_read": ("data", "children"),
}
"""The operations that each kind of transaction may contain."""


class Reader:
    """Reads values from a frame in sequence. Raises struct.error or ValueError past its end."""

    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    def take(self, form: str) -> Any:
        """Read a number or a boolean in the `struct` format `form`."""
        (value,) = struct.unpack_from("!" + form, self._data, self._at)
        self._at += struct.calcsize("!" + form)
        return value

    def buffer(self) -> bytes | None:
        """Read length-prefixed bytes. A length of -1 means None."""
        size = self.take("i")
        if size < 0:
            return None
        start, self._at = self._at, self._at + size
        if self._at > len(self._data):
            raise ValueError("a length beyond the frame")
        return self._data[start : self._at]

    def text(self) -> str:
        """Read a string."""
        return (self.buffer() or b"").decode()

    def texts(self) -> tuple[str, ...]:
        """Read a count-prefixed list of strings."""
        return tuple([self.text() for _ in range(max(0, self.take("i")))])

    def rights(self) -> tuple[tuple[int, str, str], ...]:
        """Read an access control list."""
        return tuple([(self.take("i"), self.text(), self.text()) for _ in range(max(0, self.take("i")))])


def greeting(data: bytes) -> tuple[int, int, int, bytes]:
    """Decode a connect request: the last zxid that the client has seen, the timeout, session and password."""
    reader = Reader(data)
    reader.take("i")
    return reader.take("q"), reader.take("i"), reader.take("q"), reader.buffer() or b""


def request(data: bytes) -> tuple[int, Named]:
    """Decode a request into its xid and operation. An unsupported operation is named `unknown`."""
    reader = Reader(data)
    number, kind = reader.take("i"), reader.take("i")
    return number, operation(reader, NAMES.get(kind, "unknown"))


def operation(r: Reader, name: str) -> Named:
    """Decode an operation's arguments. The last argument of a read is its watch flag."""
    if name in ("create", "create2", "container"):
        return (name, r.text(), r.buffer(), r.rights(), r.take("i"))
    if name == "create_ttl":
        return (name, r.text(), r.buffer(), r.rights(), r.take("i"), r.take("q"))
    if name in ("delete", "check", "add_watch", "check_watches", "remove_watches"):
        return (name, r.text(), r.take("i"))
    if name in ("exists", "data", "children", "children2"):
        return (name, r.text(), r.take("?"))
    if name == "set":
        return (name, r.text(), r.buffer(), r.take("i"))
    if name in ("acl", "sync", "descendants", "ephemerals"):
        return (name, r.text(), False)
    if name == "set_acl":
        return (name, r.text(), r.rights(), r.take("i"))
    if name == "auth":
        r.take("i")
        return (name, r.text(), r.buffer() or b"")
    if name in ("watch", "watch2"):
        return (name, r.take("q"), *[r.texts() for _ in range(3 if name == "watch" else 5)])
    return (name, *_inner(r, INNER[name])) if name in INNER else (name,)


def _inner(r: Reader, allowed: tuple[str, ...]) -> list[Named]:
    """The operations of a transaction."""
    found: list[Named] = []
    while True:
        kind, done, _ = r.take("i"), r.take("?"), r.take("i")
        if done:
            return found
        if NAMES.get(kind) not in allowed:
            raise ValueError(f"operation {kind} within a transaction")
        found.append(operation(r, NAMES[kind]))


def text(value: bytes | str | None) -> bytes:
    """Encode bytes or a string with a length prefix."""
    if value is None:
        return b"\xff\xff\xff\xff"
    data = value.encode() if isinstance(value, str) else value
    return struct.pack("!i", len(data)) + data


def body(name: str, value: Any) -> bytes:
    """Encode the result of a successful operation."""
    if name == "create":
        return text(value[0])
    if name in ("create2", "container"):
        return text(value[0]) + STAT.pack(*value[1])
    if name in ("set", "set_acl"):
        return STAT.pack(*value)
    if name == "sync":
        return text(value)
    if name == "descendants":
        return struct.pack("!i", value[0])
    if name == "add_watch":
        return struct.pack("!i", 0)
    if name == "ephemerals":
        return _vector([(path,) for path in value])
    if name == "who_am_i":
        return _vector(value)
    if name in ("exists", "data", "acl", "children", "children2"):
        return _read(name, *value)
    return b""


def _read(name: str, value: Any, stat: tuple[int, ...]) -> bytes:
    stat_bytes = b"" if name == "children" else STAT.pack(*stat)
    if name == "exists":
        return stat_bytes
    if name == "data":
        return text(value) + stat_bytes
    return _vector(value if name == "acl" else [(child,) for child in value]) + stat_bytes


def _vector(rows: Sequence[tuple[Any, ...]]) -> bytes:
    packed = [b"".join([struct.pack("!i", x) if type(x) is int else text(x) for x in row]) for row in rows]
    return struct.pack("!i", len(rows)) + b"".join(packed)


def results(asked: tuple[Named, ...], value: tuple[Named, ...]) -> bytes:
    """Encode the reply to `multi`: the result or error of each operation."""
    parts = []
    for (name, *_), (said, result) in zip(asked, value, strict=True):
        if said == "error":
            parts.append(struct.pack("!i?ii", -1, False, result, result))
        else:
            kind = NUMBERS["create2" if name == "container" else name]
            parts.append(struct.pack("!i?i", kind, False, 0) + body(name, result))
    return b"".join(parts) + struct.pack("!i?i", -1, True, -1)


def frame(number: int, zxid: int, error: int = 0, data: bytes = b"") -> bytes:
    """Encode a reply frame."""
    return struct.pack("!iiqi", 16 + len(data), number, zxid, error) + data


def event(kind: int, path: str) -> bytes:
    """Encode a watch event. The constant 3 is the session state "connected"."""
    return frame(EVENT, -1, 0, struct.pack("!ii", kind, 3) + text(path))


def welcome(timeout: int, session: int, password: bytes) -> bytes:
    """Encode a connect response. A timeout of 0 means that the session has expired."""
    data = struct.pack("!iiq", 0, timeout, session) + text(password) + b"\0"
    return struct.pack("!i", len(data)) + data
