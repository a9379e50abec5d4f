"""A client's side of ZooKeeper's wire format, written from zookeeper.jute. It shares no code with the front end.

A request is a name and arguments. An access control list is a pair: the rights of anyone, and those of the user.
"""

import base64
import hashlib
import io
import struct
from collections.abc import Iterable
from typing import Any

LOGIN = b"me:secret"
USER = "me:" + base64.b64encode(hashlib.sha1(LOGIN, usedforsecurity=False).digest()).decode()
OPERATIONS: dict[str, tuple[int, str, tuple[str, ...]]] = {
    "create": (1, "ssai", ("path",)),
    "delete": (2, "si", ()),
    "exists": (3, "s?", ("stat",)),
    "get": (4, "s?", ("data", "stat")),
    "set": (5, "ssi", ("stat",)),
    "get_acl": (6, "s", ("acl", "stat")),
    "set_acl": (7, "sai", ("stat",)),
    "children": (8, "s?", ("names",)),
    "sync": (9, "s", ("path",)),
    "ping": (11, "", ()),
    "children2": (12, "s?", ("names", "stat")),
    "check": (13, "si", ()),
    "multi": (14, "", ()),
    "create2": (15, "ssai", ("path", "stat")),
    "check_watches": (17, "si", ()),
    "remove_watches": (18, "si", ()),
    "container": (19, "ssai", ("path", "stat")),
    "multi_read": (22, "", ()),
    "auth": (100, "iss", ()),
    "ephemerals": (103, "s", ("names",)),
    "descendants": (104, "s", ("count",)),
    "set_watches": (105, "qlllll", ()),
    "add_watch": (106, "si", ("count",)),
    "close": (-11, "", ()),
}
"""Opcode, arguments (`struct` codes, or string, access control list, list of strings) and the reply's fields."""
MULTIS = ("multi", "multi_read")
ERRORS = {
    0: "Ok",
    -2: "Inconsistent",
    -101: "NoNode",
    -102: "NoAuth",
    -103: "BadVersion",
    -108: "NoChildrenForEphemerals",
    -110: "NodeExists",
    -111: "NotEmpty",
    -112: "SessionExpired",
    -121: "NoWatcher",
}
CHANGES = {1: "created", 2: "deleted", 3: "changed", 4: "child"}
WATCH_LISTS = ("on_data", "on_creation", "on_children", "persistent", "recursive")
"""The kinds of watches, in the order of `set_watches`."""
WATCHER_TYPES = {1: WATCH_LISTS[2:3], 2: WATCH_LISTS[:2], 3: WATCH_LISTS, 4: WATCH_LISTS[3:4], 5: WATCH_LISTS[4:]}
STAT = ("czxid", "mzxid", "version", "cversion", "aversion", "owner", "size", "children", "pzxid")


def pack(forms: str, *values: Any) -> bytes:
    """Encodes values."""
    return b"".join([_pack(form, value) for form, value in zip(forms, values, strict=True)])


def _pack(form: str, value: Any) -> bytes:
    if form == "s":
        data = value.encode() if isinstance(value, str) else value
        return pack("i", -1) if data is None else pack("i", len(data)) + data
    if form == "l":
        return pack("i" + "s" * len(value), len(value), *value)
    if form == "a":
        user = pack("iss", value[1], "digest", USER) if value[1] else b""
        return pack("iiss", 2 if user else 1, value[0], "world", "anyone") + user
    return struct.pack(">" + form, value)


def encode(name: str, *arguments: Any) -> bytes:
    """The body of a request."""
    if name not in MULTIS:
        return pack(OPERATIONS[name][1], *arguments)
    parts = [pack("i?i", OPERATIONS[inner[0]][0], False, -1) + encode(*inner) for inner in arguments]
    return b"".join(parts) + pack("i?i", -1, True, -1)


def rights_of(entries: Iterable[Any]) -> tuple[int, int]:
    """An access control list of (rights, scheme, id) as a pair."""
    by_scheme = {scheme: rights for rights, scheme, _ in entries}
    return by_scheme.get("world", 0), by_scheme.get("digest", 0)


class ReplyReader(io.BytesIO):
    """Reads a frame."""

    def numbers(self, forms: str) -> tuple[Any, ...]:
        """Reads values of these `struct` codes."""
        return struct.unpack(">" + forms, self.read(struct.calcsize(">" + forms)))

    def count(self) -> int:
        """Reads an integer."""
        return int(self.numbers("i")[0])

    def data(self) -> bytes | None:
        """Reads a buffer."""
        size = self.count()
        return None if size < 0 else self.read(size)

    def path(self) -> str:
        """Reads a string."""
        return (self.data() or b"").decode()

    def names(self) -> list[str]:
        """Reads strings, whose order means nothing."""
        return sorted([self.path() for _ in range(self.count())])

    def acl(self) -> tuple[int, int]:
        """Reads an access control list."""
        return rights_of([(self.count(), self.path(), self.path()) for _ in range(self.count())])

    def stat(self) -> dict[str, int]:
        """Reads a Stat, without its two wall-clock times."""
        return dict(zip(STAT, self.numbers("qq16xiiiqiiq"), strict=True))

    def result(self, request: tuple[Any, ...], error: int) -> Any:
        """Reads the fields of a reply. An error is given by its name, and a multi as a list."""
        if error:
            return ERRORS.get(error, error)
        if request[0] not in MULTIS:
            return {field: getattr(self, field)() for field in OPERATIONS[request[0]][2]}
        results: list[Any] = []
        while not (header := self.numbers("i?i"))[1]:
            if header[0] == -1:
                code = self.count()
                results.append(ERRORS.get(code, code))
            else:
                results.append(self.result(request[1 + len(results)], 0))
        return results
