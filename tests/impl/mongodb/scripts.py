"""Random commands, and a server's replies to them in a form that can be compared.

`python -m tests.impl.mongodb.scripts` records the replies of the real server.
"""

import datetime
import json
import tempfile
from pathlib import Path
from random import Random
from typing import Any

import pymongo
from bson import Binary, Decimal128, Int64, MaxKey, MinKey, ObjectId, Timestamp, json_util

from tests.impl import real_servers

RECORDED = Path(__file__).with_name("mongodb-8.3.7.json.xz")
SEEDS = range(50)
UNSUPPORTED = 115
PLAIN = (0, 1, 1, 2, 2, 3, -1, 1.0, 2.5, Int64(2), (1 << 31) - 1, "a", "b", "", "é", None, True, False)
PLAIN += (datetime.datetime(2020, 1, 1), datetime.datetime(1960, 1, 1), ObjectId(bytes(12)))
RARE = (Decimal128("2.5"), Decimal128("1.00"), b"b", b"aa", Binary(b"a", 128), Timestamp(1, 256), Timestamp(2, 1))
RARE += (MinKey(), MaxKey(), float("nan"))
PATHS = ("a", "a", "a", "b", "b", "c", "a.x", "b.y", "a.x.y", "a.0", "b.1.x")


class Commands:
    """Generates the commands of one seed. Their results do not depend on how a server finds its documents."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.scalars = PLAIN + RARE * (seed % 3 == 0)
        self.indexed = seed % 5 == 0
        self.last_id = 0

    def one_of(self, *makers: Any) -> Any:
        return self.random.choice(makers)()

    def some(self, make: Any, least: int = 0, most: int = 3) -> list[Any]:
        return [make() for _ in range(self.random.randint(least, most))]

    def path(self) -> str:
        return self.random.choice(PATHS)

    def value(self, depth: int = 2) -> Any:
        kind = self.random.random() if depth else 1
        if kind < 0.25:
            return self.some(lambda: self.value(depth - 1))
        if kind < 0.45:
            return {name: self.value(depth - 1) for name in "xy" if self.random.random() < 0.7}
        return self.random.choice(self.scalars)

    def new_id(self) -> int:
        self.last_id += 1
        return self.last_id

    def document(self) -> dict[str, Any]:
        return {name: self.value() for name in "abc" if self.random.random() < 0.8}

    def test(self, depth: int = 2) -> dict[str, Any]:
        choice = self.random.choice
        simple = (
            lambda: {choice(("$eq", "$ne", "$lt", "$lte", "$gt", "$gte")): self.value(1)},
            lambda: {"$gte": self.value(0), "$lt": self.value(0)},
            lambda: {choice(("$in", "$nin", "$all")): self.some(lambda: self.value(1))},
            lambda: {"$exists": choice((True, False))},
            lambda: {"$size": choice((0, 1, 2))},
        )
        nested = (
            lambda: {"$not": self.test(depth - 1)},
            lambda: {"$elemMatch": choice((self.test(depth - 1), {choice("xy"): self.test(depth - 1)}))},
        )
        return self.one_of(*simple, *(nested if depth else ()))

    def query(self, depth: int = 1) -> dict[str, Any]:
        def logic() -> dict[str, Any]:
            return {self.random.choice(("$and", "$or", "$nor")): self.some(lambda: self.query(depth - 1), 1, 2)}

        simple = (dict, lambda: {self.path(): self.value(1)}, *[lambda: {self.path(): self.test()}] * 3)
        return self.one_of(*simple, *([logic] if depth else []))

    def satisfiable(self) -> dict[str, Any]:
        """A filter for an upsert. MongoDB 8 takes no field at all, not even `_id`, from one that is always false."""
        value, values = self.value(1), self.some(lambda: self.value(0), 1, 2)
        query = {self.path(): self.random.choice((value, {"$ne": value}, {"$in": values}, {"$all": values}))}
        return self.random.choice((query, query, {"$and": [query]}, {"$or": [query]}))

    def sort(self) -> dict[str, int]:
        return {self.path(): self.random.choice((1, -1)), "_id": 1}

    def change(self, field: str) -> tuple[str, dict[str, Any]]:
        choice = self.random.choice
        name, operand = self.one_of(
            lambda: (choice(("$set", "$set", "$setOnInsert", "$min", "$max", "$unset")), self.value()),
            # Adding to NaN changes no byte, and MongoDB counts it as a modification.
            lambda: (choice(("$inc", "$mul")), choice((1, -2, 0.5, Int64(3), "a")) if self.scalars == PLAIN else "a"),
            lambda: (choice(("$push", "$addToSet")), choice((self.value(1), {"$each": self.some(self.value)}))),
            lambda: ("$pull", choice((self.value(1), self.test(1)))),
            lambda: ("$pop", choice((1, -1))),
        )
        return name, {field + choice(("", "", "", "", "", ".y")): operand}

    def update(self) -> dict[str, Any]:
        return dict(self.change(field) for field in self.random.sample("abc", self.random.randint(1, 2)))

    def statement(self) -> dict[str, Any]:
        by_id = {"_id": self.random.randint(1, self.last_id)}
        makers = (
            lambda: {"q": by_id, "u": self.update()},
            lambda: {"q": by_id, "u": self.document()},
            lambda: {"q": {"_id": self.new_id()} | self.satisfiable(), "u": self.update(), "upsert": True},
            lambda: {"q": self.query(), "u": self.update(), "multi": self.random.random() < 0.5},
        )
        return self.one_of(*makers[: 3 if self.indexed else 4])

    def stages(self) -> list[dict[str, Any]]:
        choice = self.random.choice
        field = choice(("$a", "$b", "$c"))
        total = {choice(("$sum", "$avg", "$first", "$last", "$push")): choice((field, 1))}
        # MongoDB 8.3 wraps a group's key in a document if it is MinKey or MaxKey.
        key = choice(({"k": "$b"}, {"k": "$a", "l": "$b"}, "$a")) if self.scalars == PLAIN else "$_id"
        last = self.one_of(
            lambda: [{"$sort": self.sort()}, {"$skip": choice((0, 1))}, {"$limit": choice((1, 3))}],
            lambda: [{"$unwind": field}, {"$project": self.projection() or {"_id": 0}}],
            lambda: [{"$group": {"_id": None, "n": total}}],
            lambda: [{"$group": {"_id": key, "ids": {"$push": "$_id"}}}, {"$sort": {"ids": 1}}],
            lambda: [{"$count": "n"}],
        )
        return [{"$match": self.query()}, {"$sort": {"_id": 1}}, *last]

    def projection(self) -> dict[str, int]:
        return {
            name: self.random.randrange(2) for name in self.random.sample(("_id", *"abc"), self.random.randrange(3))
        }

    def command(self) -> dict[str, Any]:
        choice = self.random.choice
        page = {name: choice((0, 1, 2)) for name in ("skip", "limit") if self.random.random() < 0.3}
        ordered = {"ordered": choice((True, False))}
        modify = choice(({"remove": True}, {"update": self.update(), "new": choice((True, False))}))
        return self.one_of(
            lambda: {"insert": "c", "documents": self.some(self.inserted, 1)} | ordered,
            lambda: {"update": "c", "updates": self.some(self.statement, 1)} | ordered,
            lambda: {"update": "c", "updates": [self.statement()]},
            lambda: {"delete": "c", "deletes": [{"q": self.query(), "limit": 0 if self.indexed else 1}]},
            lambda: {"findAndModify": "c", "query": self.query(), "sort": self.sort()} | modify,
            lambda: {"find": "c", "filter": self.query(), "sort": self.sort(), "projection": self.projection()} | page,
            lambda: {"find": "c", "filter": self.query(), "sort": {"_id": 1}},
            lambda: {"count": "c", "query": self.query()} | page,
            # With an index, MongoDB reports a missing field as null.
            lambda: {"distinct": "c", "key": "_id" if self.indexed else self.path(), "query": self.query()},
            lambda: {"aggregate": "c", "pipeline": self.stages(), "cursor": {}},
        )

    def inserted(self) -> dict[str, Any]:
        return {"_id": self.random.choice((1, [1])) if self.random.random() < 0.2 else self.new_id()} | self.document()

    def script(self) -> list[dict[str, Any]]:
        index = {"key": {self.random.choice("abc"): 1}, "name": "i", "unique": self.random.random() < 0.5}
        first = [{"createIndexes": "c", "indexes": [index]}] if self.indexed else []
        documents = [{"_id": self.new_id()} | self.document() for _ in range(8)]
        first.append({"insert": "c", "documents": documents, "ordered": False})
        return first + [self.command() for _ in range(10)]


def _plain(value: Any) -> Any:
    """Return a value as JSON with its exact types. Documents then compare equal in any order of their fields."""
    return json.loads(json_util.dumps(value, json_options=json_util.CANONICAL_JSON_OPTIONS))


def _code(error: dict[str, Any]) -> Any:
    """Return the error codes that clients act on. Others vary between MongoDB's versions."""
    return error["code"] if error["code"] in (11000, UNSUPPORTED) else "error"


def _without_number_types(value: Any) -> Any:
    """Of equal numbers, `distinct` and `$group` may keep any."""
    if isinstance(value, dict | list):
        parts = value.items() if isinstance(value, dict) else enumerate(value)
        return [type(value).__name__, *sorted([key, _without_number_types(part)] for key, part in parts)]
    number = isinstance(value, int | float | Decimal128) and not isinstance(value, bool)
    return repr(float(str(value)) + 0 if number else value)


def comparable(command: dict[str, Any], reply: dict[str, Any]) -> dict[str, Any]:
    """Return the parts of a reply that both servers must agree on."""
    if not reply["ok"]:
        return {"code": _code(reply)}
    kept = {name: reply[name] for name in ("n", "nModified", "upserted", "value") if name in reply}
    if "values" in reply:
        kept["values"] = sorted(json.dumps(_without_number_types(value)) for value in reply["values"])
    if "cursor" in reply:
        kept["found"] = reply["cursor"]["firstBatch"]
        if any("$group" in stage for stage in command.get("pipeline", ())):
            kept["found"] = [one | {"_id": _without_number_types(one["_id"])} for one in kept["found"]]
    errors = [[error["index"], _code(error)] for error in reply.get("writeErrors", ())]
    return _plain(kept) | ({"errors": errors} if errors else {})


def is_refusal(reply: dict[str, Any]) -> bool:
    """Whether a comparable reply says that a feature is not implemented."""
    return UNSUPPORTED in (reply.get("code"), *[code for _, code in reply.get("errors", ())])


def replies(client: pymongo.MongoClient, seed: int) -> list[list[Any]]:
    """Run a seed's commands. Return each reply, and the whole collection after each write."""
    database, found = client.scripts, []
    database.c.delete_many({})
    for command in (commands := Commands(seed)).script():
        reply = comparable(command, database.command(command, check=False))
        writes = not command.keys() & {"find", "count", "distinct", "aggregate"}
        found.append([reply, _plain(list(database.c.find(sort=[("_id", 1)]))) if writes else None])
    if commands.indexed:
        database.c.drop_indexes()
    return found


def _allow_idle_replacements(command: dict[str, Any], ours: dict[str, Any], real: dict[str, Any]) -> dict[str, Any]:
    """Return our reply with MongoDB's `nModified`, if the difference is the documented one of clusters."""
    if "nModified" not in ours.keys() & real.keys():
        return ours
    replacements = sum(not any(name.startswith("$") for name in one["u"]) for one in command["updates"])
    missing = int(real["nModified"]["$numberInt"]) - int(ours["nModified"]["$numberInt"])
    return ours | {"nModified": real["nModified"]} if 0 < missing <= replacements else ours


def compared(seed: int, ours: list[list[Any]], real: list[list[Any]], *, is_cluster: bool = False) -> int:
    """Check that a seed's replies agree, until a refused write makes the data differ. Return how many were equal."""
    equal, documents = 0, None
    for command, mine, theirs in zip(Commands(seed).script(), ours, real, strict=True):
        if not is_refusal(mine[0]):
            reply = _allow_idle_replacements(command, mine[0], theirs[0]) if is_cluster else mine[0]
            assert [reply, mine[1]] == theirs, f"seed {seed}: {command} on {documents}"
            equal += 1
        elif mine[1] != theirs[1]:
            break
        documents = mine[1] or documents
    return equal


if __name__ == "__main__":
    with (
        tempfile.TemporaryDirectory() as folder,
        real_servers.mongodb(Path(folder)) as address,
        pymongo.MongoClient(address) as server,
    ):
        real_servers.record(RECORDED, [replies(server, seed) for seed in SEEDS])
