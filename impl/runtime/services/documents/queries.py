"""MongoDB's filters and updates, as far as they are offered. What is not offered is refused, never ignored."""

import datetime
import operator
from collections.abc import Callable, Iterator
from typing import Any

import bson
from bson import Decimal128, Int64, ObjectId, Regex

Document = dict[str, Any]
ABSENT: Any = object()


class Problem(Exception):
    """A command that fails, with MongoDB's code for it (2 is BadValue)."""

    def __init__(self, text: str, code: int = 2) -> None:
        super().__init__(text)
        self.told: Document = {"code": code, "errmsg": text}


def not_offered(what: object) -> Problem:
    """CommandNotSupported."""
    return Problem(f"{what} is not supported by this server", 115)


KINDS = ((bool, 8), (int, 2), (float, 2), (str, 3), (bytes, 6), (ObjectId, 7), (datetime.datetime, 9))


def rank(value: Any) -> tuple[int, Any]:
    """What a value is compared by: first its type, in BSON's order. All numbers are of one type."""
    if value is None or value is ABSENT:
        return 0, 0
    if isinstance(value, dict):
        return 4, tuple([(name, rank(one)) for name, one in value.items()])
    if isinstance(value, list):
        return 5, tuple(map(rank, value))
    if isinstance(value, Regex | Decimal128):
        raise not_offered(f"comparing with a {type(value).__name__}")
    if value != value:
        return 1, 0
    kind = next((number for cls, number in KINDS if isinstance(value, cls)), None)
    return (10, bson.encode({"": value})) if kind is None else (kind, value)


def found(value: Any, path: list[str]) -> Iterator[Any]:
    """What a dotted path leads to; through an array it leads into each document."""
    if not path:
        yield value
    elif isinstance(value, dict):
        yield from found(value.get(path[0], ABSENT), path[1:])
    elif isinstance(value, list) and path[0].isdecimal():
        yield from found(value[int(path[0])] if int(path[0]) < len(value) else ABSENT, path[1:])
    elif isinstance(value, list):
        yield from (one for item in value if isinstance(item, dict) for one in found(item, path))
    else:
        yield ABSENT


def operators(value: Any) -> bool:
    """Whether a value is a document of operators."""
    return isinstance(value, dict) and any(name.startswith("$") for name in value)


COMPARE = {"$eq": operator.eq, "$lt": operator.lt, "$lte": operator.le, "$gt": operator.gt, "$gte": operator.ge}
NEGATED = {"$ne": "$eq", "$nin": "$in"}
LOGIC: dict[str, Callable[[list[bool]], bool]] = {"$and": all, "$or": any, "$nor": lambda parts: not any(parts)}


def matches(document: Document, query: Document) -> bool:
    """Whether a filter selects a document."""
    results = []
    for name, wanted in query.items():
        if name in LOGIC:
            results.append(LOGIC[name]([matches(document, part) for part in wanted]))
        elif name.startswith("$"):
            raise not_offered(name)
        else:
            values = list(found(document, name.split(".")))
            values += [item for value in values if isinstance(value, list) for item in value]
            results += [_holds(values, *test) for test in (wanted if operators(wanted) else {"$eq": wanted}).items()]
    return all(results)


def _holds(values: list[Any], test: str, operand: Any) -> bool:
    if test in COMPARE:
        wanted = rank(operand)
        return any(one[0] == wanted[0] and COMPARE[test](one, wanted) for one in map(rank, values))
    if test in NEGATED:
        return not _holds(values, NEGATED[test], operand)
    if test == "$in":
        return any(_holds(values, "$eq", one) for one in operand)
    if test == "$exists":
        return any(one is not ABSENT for one in values) == bool(operand)
    raise not_offered(test)


def ordered(documents: list[Document], by: Document) -> list[Document]:
    """Sorted by some fields; an array counts as its least element, or, descending, as its greatest."""
    for name, direction in reversed(by.items()):
        ranks = [_ranks(one, name) for one in documents]
        keys = [(min if direction > 0 else max)(some, default=(-1, 0)) for some in ranks]
        documents = [documents[i] for i in sorted(range(len(keys)), key=keys.__getitem__, reverse=direction < 0)]
    return documents


def _ranks(document: Document, name: str) -> list[tuple[int, Any]]:
    values = found(document, name.split("."))
    return [rank(item) for value in values for item in (value if isinstance(value, list) else [value])]


def projected(document: Document, fields: Document) -> Document:
    """With some fields only, or without some."""
    if any("." in name or not isinstance(shown, int) for name, shown in fields.items()):
        raise not_offered("a projection of more than whole fields")
    others = not any([shown for name, shown in fields.items() if name != "_id"] or fields.values())
    return {name: value for name, value in document.items() if fields.get(name, others or name == "_id")}


def _increased(old: Any, by: Any) -> Any:
    old = 0 if old is ABSENT else old
    if rank(old)[0] != 2 or rank(by)[0] != 2:
        raise Problem("Cannot apply $inc to a value of non-numeric type", 14)
    return Int64(old + by) if Int64 in (type(old), type(by)) and isinstance(old + by, int) else old + by


def _pushed(old: Any, new: Any, once: bool = False) -> list[Any]:
    if old is not ABSENT and not isinstance(old, list):
        raise Problem("The field must be an array")
    if operators(new) and list(new) != ["$each"]:
        raise not_offered(" with ".join(new))
    items = [] if old is ABSENT else list(old)
    for item in new["$each"] if operators(new) else [new]:
        if not once or rank(item) not in map(rank, items):
            items.append(item)
    return items


UPDATES: dict[str, Callable[[Any, Any], Any]] = {
    "$set": lambda old, new: new,
    "$setOnInsert": lambda old, new: new,
    "$unset": lambda old, new: ABSENT,
    "$inc": _increased,
    "$min": lambda old, new: new if old is ABSENT else min(old, new, key=rank),
    "$max": lambda old, new: new if old is ABSENT else max(old, new, key=rank),
    "$push": _pushed,
    "$addToSet": lambda old, new: _pushed(old, new, once=True),
}


def updated(document: Document, update: Any, inserts: bool = False) -> Document:
    """A document after an update, or what replaces it."""
    if not isinstance(update, dict):
        raise not_offered("an update by a pipeline")
    new = document if operators(update) else projected(document, {"_id": 1}) | update
    for name, fields in update.items() if operators(update) else ():
        if name not in UPDATES:
            raise not_offered(name)
        for path, value in fields.items() if inserts or name != "$setOnInsert" else ():
            new = _changed(new, path.split("."), UPDATES[name], value)
    if "_id" in document and rank(new.get("_id", ABSENT)) != rank(document["_id"]):
        raise Problem("Performing an update on the path '_id' would modify the immutable field '_id'", 66)
    return new


def _changed(old: Any, path: list[str], change: Callable[[Any, Any], Any], value: Any) -> Any:
    if not path:
        return change(old, value)
    if old is not ABSENT and not isinstance(old, dict):
        raise not_offered(f"an update of '{path[0]}' within what is no document")
    fields = {} if old is ABSENT else old
    new = _changed(fields.get(path[0], ABSENT), path[1:], change, value)
    if new is ABSENT and old is ABSENT:
        return ABSENT
    return {name: one for name, one in (fields | {path[0]: new}).items() if one is not ABSENT}


def equalities(query: Document) -> Document:
    """The fields that a filter fixes."""
    tests = {name: wanted if operators(wanted) else {"$eq": wanted} for name, wanted in query.items()}
    fixed = {name: test["$eq"] for name, test in tests.items() if "$eq" in test and name not in LOGIC}
    return fixed | {name: value for part in query.get("$and", ()) for name, value in equalities(part).items()}
