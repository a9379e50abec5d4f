"""A minimal ZooKeeper client that can send every operation, valid or not. It shares no code with the server."""

import socket
import struct
from typing import Any

from pyspec.runtime.processes.plan import parse_address
from tests.waiting import WAIT_LIMIT

OPEN = [(31, "world", "anyone")]
#: Each operation's opcode, and the formats of its request and reply: `s` string, `b` bytes, `i` int, `q` long,
#: `?` boolean, `S` Stat, `A` ACL, `L` strings, `P` pairs of strings, `M` transaction.
OPERATIONS = {
    "create": (1, "sbAi", "s"),
    "delete": (2, "si", ""),
    "exists": (3, "s?", "S"),
    "getData": (4, "s?", "bS"),
    "setData": (5, "sbi", "S"),
    "getACL": (6, "s", "AS"),
    "setACL": (7, "sAi", "S"),
    "getChildren": (8, "s?", "L"),
    "sync": (9, "s", "s"),
    "ping": (11, "", ""),
    "getChildren2": (12, "s?", "LS"),
    "check": (13, "si", ""),
    "multi": (14, "M", "M"),
    "create2": (15, "sbAi", "sS"),
    "checkWatches": (17, "si", ""),
    "removeWatches": (18, "si", ""),
    "createContainer": (19, "sbAi", "sS"),
    "createTTL": (21, "sbAiq", "sS"),
    "multiRead": (22, "M", "M"),
    "auth": (100, "isb", ""),
    "setWatches": (101, "qLLL", ""),
    "getEphemerals": (103, "s", "L"),
    "getAllChildrenNumber": (104, "s", "i"),
    "setWatches2": (105, "qLLLLL", ""),
    "addWatch": (106, "si", "i"),
    "whoAmI": (107, "", "P"),
    "closeSession": (-11, "", ""),
    "error": (-1, "", "i"),
}
BY_OPCODE = {row[0]: row[2] for row in OPERATIONS.values()}
ROWS = {"A": "iss", "L": "s", "P": "ss"}


def encoded(forms: str, *values: Any) -> bytes:
    parts = []
    for form, value in zip(forms, values, strict=True):
        if form in "sb":
            data = value.encode() if isinstance(value, str) else value
            parts.append(encoded("i", -1) if data is None else encoded("i", len(data)) + data)
        elif form in ROWS:
            rows = [encoded(ROWS[form], *([row] if form == "L" else row)) for row in value]
            parts += [encoded("i", len(rows)), *rows]
        elif form == "M":
            for name, *arguments in value:
                parts.append(encoded("i?i" + OPERATIONS[name][1], OPERATIONS[name][0], False, -1, *arguments))
            parts.append(encoded("i?i", -1, True, -1))
        else:
            parts.append(struct.pack("!" + form, value))
    return b"".join(parts)


def request(number: int, name: str, *arguments: Any) -> bytes:
    """Encode a request, without its length."""
    return encoded("ii" + OPERATIONS[name][1], number, OPERATIONS[name][0], *arguments)


class Decoder:
    def __init__(self, data: bytes) -> None:
        self.rest = data

    def take(self, forms: str) -> list[Any]:
        return [self._one(form) for form in forms]

    def _one(self, form: str) -> Any:
        if form in "sb":
            size = self._one("i")
            data, self.rest = self.rest[: max(size, 0)], self.rest[max(size, 0) :]
            return None if size < 0 else data.decode(errors="replace")
        if form in ROWS:
            rows = [self.take(ROWS[form]) for _ in range(self._one("i"))]
            return sorted(row[0] if form == "L" else row for row in rows)
        if form == "S":
            names = "czxid mzxid ctime mtime version cversion aversion owner length children pzxid"
            return dict(zip(names.split(), self.take("qqqqiiiqiiq")))
        if form == "M":
            results = []
            while not (header := self.take("i?i"))[1]:
                results.append([header[0], *self.take(BY_OPCODE[header[0]])])
            return results
        (value,), self.rest = struct.unpack_from("!" + form, self.rest), self.rest[struct.calcsize(form) :]
        return value


class Client:
    """One connection. `events` collects the watch events that arrive before a reply."""

    def __init__(self, address: str, timeout: int = 40_000, session: int = 0, password: bytes = bytes(16)) -> None:
        self.link = socket.create_connection(parse_address(address), timeout=WAIT_LIMIT)
        self.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.events: list[list[Any]] = []
        self.zxid = 0
        self.send(encoded("iqiqb?", 0, 0, timeout, session, password, False))
        try:
            welcome = self.receive()
        except OSError:
            self.link.close()
            raise
        self.timeout, self.session = struct.unpack_from("!iq", welcome, 4)
        self.password = welcome[20:36]

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *problem: object) -> None:
        self.link.close()

    def send(self, frame: bytes) -> None:
        self.link.sendall(encoded("b", frame))

    def _read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (more := self.link.recv(size - len(data))):
                raise ConnectionResetError
            data += more
        return data

    def receive(self) -> bytes:
        return self._read(int.from_bytes(self._read(4)))

    def reply(self) -> tuple[int, Decoder]:
        """Return the next reply's error code and body."""
        while True:
            body = Decoder(self.receive())
            number, zxid, error = body.take("iqi")
            if number != -1:
                self.zxid = max(self.zxid, zxid)
                return error, body
            self.events.append(body.take("iis")[::2])

    def call(self, name: str, *arguments: Any) -> Any:
        """Return the fields of the reply, or its error code."""
        self.send(request({"auth": -4, "ping": -2}.get(name, 1), name, *arguments))
        error, body = self.reply()
        fields = error or body.take(OPERATIONS[name][2])
        assert not body.rest
        return fields
