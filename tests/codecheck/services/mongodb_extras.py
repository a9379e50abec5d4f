"""Commands that the service has and the cluster lacks. Run this module to record the replies of a real server."""

import re
import tempfile
from itertools import product
from pathlib import Path

import pymongo

from tests.impl import real_servers
from tests.impl.mongodb.scripts import comparable

RECORDED = Path(__file__).with_suffix(".json.xz")
DOCUMENTS = [
    {"_id": "job1", "a": 1, "b": 2, "s": "Job\nb", "l": [1, 2, 2], "d": [{"k": 1, "n": 1}, {"k": 2, "n": 5}]},
    {"_id": "job2", "a": 2.0, "b": 2, "s": ["x", "job"], "l": [2, 3], "d": [{"k": 2}, {"k": 2}]},
    {"_id": 3, "a": None, "s": 5},
    {"_id": 4, "b": 0, "s": "\u00e9"},
]
PATTERNS = [
    *(
        {"$regex": text, "$options": options}
        for text, options in product(("^job", "^b", "b.b", r"\w"), ("", "i", "ms"))
    ),
    re.compile("^JOB", re.IGNORECASE),
    {"$not": {"$regex": "o"}},
    {"$elemMatch": {"$regex": "^j"}},
    {"$regex": "j", "$ne": "job1"},
]
OPERANDS = ["$b", None, "x", {"$size": {"$ifNull": ["$l", []]}}, {"$not": "$b"}]
OPERANDS += [{name: ["$b", 1]} for name in ("$add", "$subtract", "$multiply")]
FILTERS = [
    *({field: {"$type": name}} for field, name in product("asl", ("string", "number", "array", "null", "bool"))),
    *({field: pattern} for field, pattern in product(("_id", "s"), PATTERNS)),
    *({"$expr": {name: ["$a", b]}} for name, b in product(("$eq", "$ne", "$lt", "$gte", "$and", "$or"), OPERANDS)),
]
UPDATES = [
    *product(({"l": 2}, {"l": {"$gt": 2}}, {"a": 1}, {"l": 9}), ("l.$",)),
    *product(({"d.k": 2, "b": 2}, {"d": {"$elemMatch": {"k": 2, "n": 5}}}), ("d.$.n", "d.0.n", "l.1")),
    ({"s": re.compile("none"), "_id": 9}, "n"),
    ({"$expr": {"$eq": ["$a", 1]}}, "n"),
]
INDEXES = [{"sparse": True}, *({"partialFilterExpression": {"a": test}} for test in (1, {"$gt": 0}, {"$ne": 1}))]


def list_replies(address):
    def run(**command):
        reply = database.command(command, check=False)
        keys = [[error.get("keyPattern"), error.get("keyValue")] for error in reply.get("writeErrors", ())]
        replies.append([repr(command), comparable(command, reply), keys])

    def fill():
        database.c.delete_many({})
        database.c.insert_many(DOCUMENTS)

    replies = []
    with pymongo.MongoClient(address) as client:
        database = client.extras
        fill()
        run(insert="c", documents=[{"_id": 3}])
        for query in FILTERS:
            run(find="c", filter=query, sort={"_id": 1})
        for (query, path), name in product(UPDATES, ("$inc", "$set", "$unset")):
            fill()
            run(findAndModify="c", query=query, update={name: {path: 7}}, new=True, upsert=name == "$set")
            fill()
            run(update="c", updates=[{"q": query, "u": {name: {path: 7}}, "multi": True}])
            run(find="c", sort={"_id": 1})
        for options in INDEXES:
            database.c.drop()
            run(createIndexes="c", indexes=[{"key": {"k": 1}, "name": "k", "unique": True} | options])
            for a, key in product((0, 1, 1, 2), ({}, {"k": None}, {"k": 1})):
                run(insert="c", documents=[{"a": a} | key])
            for old, new in ((0, 1), (1, 0), (0, 1)):
                run(update="c", updates=[{"q": {"a": old, "k": 1}, "u": {"$set": {"a": new}}}])
    return replies


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, real_servers.mongodb(Path(folder)) as server:
        real_servers.record(RECORDED, list_replies(server))
