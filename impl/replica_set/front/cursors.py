"""The open cursors of a node. Each holds the rest of its query's result."""

import secrets
from collections import deque
from dataclasses import dataclass

import bson
from bson import Int64
from bson.raw_bson import RawBSONDocument

from impl.replica_set.documents.checks import LARGEST, require
from impl.replica_set.documents.queries import Document

MOST_CURSORS, MOST_BYTES = 1000, 256 << 20
"""Beyond these limits, a new cursor closes the least recently used ones."""

DEFAULT_BATCH = 1000


@dataclass
class Cursor:
    """The encoded documents that a client has not fetched yet, and their total size."""

    namespace: str
    rest: deque[bytes]
    size: int


class Cursors:
    """Open cursors by their ids."""

    def __init__(self) -> None:
        self._open: dict[int, Cursor] = {}

    def first(self, namespace: str, found: list[Document], count: int, single: bool) -> Document:
        """Return the first `count` documents. Keep the rest in a cursor, unless a `single` batch is wanted."""
        rest = deque([bson.encode(document) for document in found])
        require(all(len(one) <= LARGEST for one in rest), f"a result is larger than {LARGEST} bytes", 10334)
        cursor = Cursor(namespace, rest, sum(map(len, rest)))
        return self._batch(secrets.randbits(62) + 1, cursor, count, "firstBatch", single)

    def more(self, number: int, namespace: str, count: int) -> Document:
        """Return a cursor's next `count` documents."""
        require(number in self._open, f"cursor id {number} not found", 43)
        require(self._open[number].namespace == namespace, f"cursor id {number} belongs to another collection", 13)
        return self._batch(number, self._open.pop(number), count, "nextBatch", False)

    def kill(self, numbers: list[int]) -> Document:
        """Close cursors."""
        unknown = [number for number in numbers if number not in self._open]
        killed = [number for number in numbers if self._open.pop(number, None)]
        return {"cursorsKilled": killed, "cursorsNotFound": unknown, "cursorsAlive": [], "cursorsUnknown": []}

    def _batch(self, number: int, cursor: Cursor, count: int, name: str, last: bool) -> Document:
        batch, size = list[RawBSONDocument](), 0
        while cursor.rest and len(batch) < count:
            size += len(cursor.rest[0]) + 16
            if batch and size > LARGEST:
                break
            cursor.size -= len(cursor.rest[0])
            batch.append(RawBSONDocument(cursor.rest.popleft()))
        has_more = bool(cursor.rest) and not last
        if has_more:
            self._keep(number, cursor)
        return {"cursor": {name: batch, "id": Int64(number if has_more else 0), "ns": cursor.namespace}}

    def _keep(self, number: int, cursor: Cursor) -> None:
        size = cursor.size + sum([one.size for one in self._open.values()])
        while self._open and (len(self._open) >= MOST_CURSORS or size > MOST_BYTES):
            size -= self._open.pop(next(iter(self._open))).size
        self._open[number] = cursor
