"""The writes that have run, by request id, so that a retry gets the first result and does not run again.

Only the latest keep their results. An id from `make_id` says how many writes there were before it, so a retry that is
older than those can be refused. A caller's own id does not, so it leaves a *mark* of 16 bytes for ever.
"""

import hashlib
import re
import secrets
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from impl.shared.sessions import NONE
from pyspec.runtime.core.effects import Failure, Result
from pyspec.runtime.core.maps import Map

LATEST = 100_000
"""The number of writes that keep their results. All nodes must agree on it, and on the next three."""
RESULT_BYTES = 4 << 20
"""The limit on the results that are kept, apart from tiny ones and the latest."""
TINY = 32
LONGEST_ID = 64
MARK_BYTES = 16
DATED = re.compile(r"pyspec:([0-9]{1,19}):[\w-]{16}", re.ASCII)

DROPPED = Failure("DROPPED")
"""Stands for the result of a write that has run, if that is no longer kept."""
FORGOTTEN = Failure("FORGOTTEN")
"""The answer to a call that may have run so long ago that nothing is left of it."""
REUSED = Failure("REUSED")

Write = tuple[Result, bytes]
"""A write's result, and a digest of its call. The digest is empty in a snapshot of data version 1."""


@dataclass(slots=True, unsafe_hash=True)  # never changed, but a frozen one takes much longer to make for each write
class Remembered:
    """The latest of `count` writes by key, those keys by number, and the `marks` of earlier ones.

    The results up to number `trimmed` are tiny or dropped. The later ones that are not tiny take `size` bytes.
    """

    count: int = 0
    writes: Map[str, Write] = NONE
    keys: Map[int, str] = NONE
    marks: Map[bytes, None] = NONE
    trimmed: int = field(default=0, compare=False)
    size: int = 0

    def answer(self, request_id: str, call: bytes, since: int | None = None) -> Result:
        """Return the answer to a call that must not run, or None. It did not run among the first `since` writes."""
        for key in {request_id, shorten(request_id)}:  # data version 1 does not shorten ids
            if write := self.writes.get(key):
                return repeat(write, call)
            if self.marks and _mark(key) in self.marks:
                return DROPPED
        if dated := DATED.fullmatch(request_id):
            since = int(dated[1])
        return FORGOTTEN if since is not None and self.count - since > LATEST else None

    def add(self, rows: Iterable[tuple[str, Result, bytes]]) -> Remembered:
        """Remember the writes that have a key, and forget what is then too old or too large."""
        count, writes, keys, marks, size = self.count, self.writes, self.keys, self.marks, self.size
        for key, result, call in rows:
            if not key:
                continue
            count += 1
            writes, keys, size = writes.set(key, (result, call)), keys.set(count, key), size + _weigh(result)
            if (oldest := keys.get(count - LATEST)) is not None:
                size -= _weigh(writes[oldest][0])
                writes, keys = writes.delete(oldest), keys.delete(count - LATEST)
                marks = marks if DATED.fullmatch(oldest) else marks.set(_mark(oldest), None)
        trimmed = max(self.trimmed, count - LATEST)
        while size > RESULT_BYTES and trimmed < count - 1:
            trimmed += 1
            if (oldest := keys.get(trimmed)) is not None and (weight := _weigh(writes[oldest][0])):
                writes, size = writes.set(oldest, (DROPPED, writes[oldest][1])), size - weight
        return Remembered(count, writes, keys, marks, trimmed, size)

    def list_rows(self) -> list[tuple[int, str, Result, bytes]]:
        """Return the number, the key, the result and the digest of each write."""
        return [(number, key, *self.writes[key]) for number, key in sorted(self.keys.items())]

    def join_marks(self) -> bytes:
        """Return the marks in order."""
        return b"".join(sorted(self.marks))


def load(count: int, rows: tuple[tuple[Any, ...], ...], joined: bytes) -> Remembered:
    """The reverse of `list_rows` and `join_marks`. A row may lack the digest."""
    writes = Map({row[1]: (row[2], row[3] if len(row) > 3 else b"") for row in rows})
    marks = Map({joined[start : start + MARK_BYTES]: None for start in range(0, len(joined), MARK_BYTES)})
    trimmed, size = rows[0][0] - 1 if rows else count, sum(_weigh(row[2]) for row in rows)
    return Remembered(count, writes, Map([row[:2] for row in rows]), marks, trimmed, size)


def repeat(first: Write, call: bytes) -> Result:
    """Return the answer to a call that has the request id of an earlier write."""
    return first[0] if first[1] in (call, b"") else REUSED


def make_id(count: int) -> str:
    """Return a new request id. At least `count` writes must have run already."""
    return f"pyspec:{count}:{secrets.token_urlsafe(12)}"


def digest(name: bytes, arguments: bytes) -> bytes:
    """Return what tells a call from the others that could have its request id."""
    return hashlib.blake2b(name + arguments, digest_size=8).digest()


def shorten(request_id: str) -> str:
    """Return a key of bounded length. That of a long id is longer than any short id, so the two cannot clash."""
    return request_id if len(request_id) <= LONGEST_ID else "#" + hashlib.sha256(request_id.encode()).hexdigest()


def _mark(key: str) -> bytes:
    return hashlib.blake2b(key.encode(), digest_size=MARK_BYTES).digest()


def _weigh(result: Result) -> int:
    size = len(result) if isinstance(result, bytes) else len(result.text) if isinstance(result, Failure) else 0
    return size if size > TINY else 0
