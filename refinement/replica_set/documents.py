"""Random MongoDB commands, so that runs fill every part of the document store and its snapshots."""

from random import Random
from typing import Any

import bson

from impl.replica_set.documents.store import CHANGE, FIND
from pyspec.runtime.core.effects import Command


def random_command(random: Random) -> Command:
    """A command on a few documents. Half of the writes are retryable, with so few numbers that retries occur."""
    key, value = random.randrange(3), random.randrange(3)
    if random.random() < 0.15:
        return FIND, bson.encode({"find": "c", "filter": {"_id": key}, "$db": "test"})
    writes: tuple[dict[str, Any], ...] = (
        {"insert": "c", "documents": [{"_id": key, "n": value}]},
        {"update": "c", "updates": [{"q": {"_id": key}, "u": {"$inc": {"n": 1}}, "upsert": True}]},
        {"findAndModify": "c", "query": {"n": value}, "update": {"$set": {"m": key}}},
        {"delete": "c", "deletes": [{"q": {"_id": key}, "limit": 1}]},
    )
    changes_of_schema: tuple[dict[str, Any], ...] = (
        {"createIndexes": "c", "indexes": [{"key": {"n": 1}, "name": "n_1", "unique": bool(value)}]},
        {"createIndexes": "c", "indexes": [{"key": {"m": -1}, "name": "m_-1"}]},
        {"drop": "c"},
    )
    if random.random() < 0.2:
        return CHANGE, bson.encode({**random.choice(changes_of_schema), "$db": "test"})
    retryable = {"lsid": {"id": random.randrange(3)}, "txnNumber": bson.Int64(random.randrange(3))}
    return CHANGE, bson.encode({**random.choice(writes), "$db": "test", **random.choice((retryable, {}))})
