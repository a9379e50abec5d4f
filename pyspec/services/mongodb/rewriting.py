"""Rewrites commands with features that the store lacks: `$currentDate`, and TTL, sparse and partial indexes.

The store has no clock, since all replicas must compute the same. So, like MongoDB's primary, the service turns
what depends on the time into plain writes.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from pyspec.services.mongodb.texts import Document

TTL_PERIOD = 60.0  #: seconds between two passes of MongoDB's TTL monitor


class TtlIndex(NamedTuple):
    """An index with `expireAfterSeconds`."""

    database: str
    collection: str
    name: str
    field: str
    seconds: float

    def make_deletion(self) -> Document:
        """Returns the command that deletes what has expired by now."""
        expired = {self.field: {"$lte": datetime.now(UTC) - timedelta(seconds=self.seconds)}}
        return {"delete": self.collection, "deletes": [{"q": expired, "limit": 0}], "$db": self.database}


def fill_in_dates(command: Document) -> None:
    """Replaces each `$currentDate` that asks for dates with a `$set`."""
    for update in (command.get("update"), *(statement.get("u") for statement in command.get("updates", ()))):
        fields = update.get("$currentDate") if isinstance(update, dict) else None
        if isinstance(fields, dict) and all(kind in (True, {"$type": "date"}) for kind in fields.values()):
            update["$set"] = update.get("$set", {}) | dict.fromkeys(update.pop("$currentDate"), datetime.now(UTC))


def widen_indexes(command: Document) -> None:
    """Lets a sparse or partial index cover all documents, unless it decides what is unique or what expires."""
    for index in command.get("indexes", ()):
        if not index.get("unique") or not index.get("sparse"):
            index.pop("sparse", None)
        if not index.get("unique") and "expireAfterSeconds" not in index:
            index.pop("partialFilterExpression", None)


def take_ttl_indexes(command: Document) -> list[TtlIndex]:
    """Removes `expireAfterSeconds` from the indexes that a command creates, and returns those that had it."""
    indexes = []
    for index in command.get("indexes", ()):
        if "expireAfterSeconds" in index and len(index["key"]) == 1:
            (field,) = index["key"]
            seconds = index.pop("expireAfterSeconds")
            indexes.append(TtlIndex(command["$db"], command["createIndexes"], index["name"], field, seconds))
    return indexes
