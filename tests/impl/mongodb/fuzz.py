"""Commands in which random parts are replaced by odd values."""

from random import Random
from typing import Any

from bson import Binary, Code, DatetimeMS, DBRef, Decimal128, Int64, MaxKey, Regex, Timestamp

from tests.impl.mongodb.scripts import Commands


def nested(depth: int) -> Any:
    value: Any = 1
    for _ in range(depth):
        value = {"a": value}
    return value


ODD = (
    None,
    True,
    -1,
    0,
    2.5,
    1e308,
    float("inf"),
    float("nan"),
    Int64((1 << 63) - 1),
    Int64(-(1 << 63)),
    "",
    "$",
    "$a",
)
ODD += ("a.b", b"", [], [[]], [1, {}], {}, {"": 1}, {"$each": 1}, {"$gt": {}}, nested(97), Regex("a"), Code("a"))
ODD += (
    Code("a", {"b": 1}),
    DBRef("c", 1),
    DatetimeMS(1 << 62),
    Decimal128("NaN"),
    Decimal128.from_bid(b"\xff" * 14 + b"A0"),
)
ODD += (MaxKey(), Timestamp(0, 0), Binary(bytes(16), 4))
NAMES = ("", "_id", "_id.a", "a..b", "a.$", "a.00", "a.²", "a." + "9" * 5000, ".".join("a" * 101), "$where", "$ref")
NAMES += ("$in", "$or", "$set", "$not", "$each", "sort", "limit", "skip", "upsert", "multi", "txnNumber", "hint")
OTHERS = (
    {"createIndexes": "c", "indexes": [{"key": {"a.x": 1, "b": -1}, "name": "j", "unique": True}]},
    {"createIndexes": "c", "indexes": [{"key": {"a": 1}, "name": "k"}]},
    {"dropIndexes": "c", "index": "j"},
    {"listIndexes": "c", "cursor": {"batchSize": 1}},
    {"listCollections": 1, "filter": {"name": "c"}},
    {"listDatabases": 1, "nameOnly": True},
    {"create": "d", "writeConcern": {"w": 1}},
    {"drop": "d"},
    {"find": "c", "batchSize": 1, "readConcern": {"level": "linearizable"}, "$readPreference": {"mode": "nearest"}},
    {"insert": "c", "documents": [{"a": 1}], "lsid": {"id": Binary(bytes(16), 4)}, "txnNumber": Int64(1)},
    {"getMore": Int64(1), "collection": "c", "batchSize": 1},
    {"killCursors": "c", "cursors": [Int64(1)]},
    {"hello": 1, "maxAwaitTimeMS": 0, "topologyVersion": {}},
    {"saslStart": 1, "mechanism": "SCRAM-SHA-256", "payload": b"n,,n=a,r=b", "options": {}},
    {"saslContinue": 1, "conversationId": 1, "payload": b""},
)


def mutated(random: Random, value: Any) -> Any:
    """Replace, rename, add or drop one part."""
    if not (isinstance(value, dict | list) and value) or random.random() < 0.1:
        return random.choice(ODD)
    if isinstance(value, list):
        place = random.randrange(len(value))
        return [*value[:place], mutated(random, value[place]), *value[place + 1 :]]
    name, kind = random.choice(list(value)), random.random()
    if kind < 0.8:
        return value | {name: mutated(random, value[name])}
    rest = {key: part for key, part in value.items() if key != name or kind < 0.87}
    return rest | ({random.choice(NAMES): value[name]} if kind < 0.97 else {})


def commands(seed: int, count: int) -> list[dict[str, Any]]:
    """Return a seed's script, and then commands of which most are damaged."""
    maker = Commands(seed)
    random, found = maker.random, [command | {"$db": "test"} for command in maker.script()]
    while len(found) < count:
        command = (random.choice(OTHERS) if random.random() < 0.2 else maker.command()) | {"$db": "test"}
        for _ in range(random.choice((0, 1, 1, 2))):
            command = mutated(random, command)
        found += [command] if isinstance(command, dict) and command else []
    return found
