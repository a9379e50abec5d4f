"""Check a command before it is replicated: its options, names, filters, updates, pipelines and limits.

These checks do not depend on stored data. What is not listed here is refused.
"""

import re
from collections.abc import Callable
from itertools import pairwise
from typing import Any

import bson
from bson import Binary, MaxKey, MinKey, Regex, Timestamp

from impl.replica_set.documents import pipelines, queries
from impl.replica_set.documents.queries import Document, Problem, not_offered, operators, survey

LARGEST = 16 << 20
"""The maximum size of a document in bytes."""

DEEPEST, DEEPEST_COMMAND = 100, 110
"""The maximum levels of documents and arrays in a stored document, and in a command."""

MOST_DIGITS = 100
"""The maximum length of a part of a path that consists of digits. Python's own limit is a setting."""

MOST_STATEMENTS, MOST_STAGES, MOST_INDEXES, MOST_KEY_FIELDS, LONGEST_NAMESPACE = 1000, 1000, 64, 32, 255

Check = Callable[[Any], object]
"""Raises Problem for an invalid value."""


def require(condition: object, text: str, code: int = 2) -> None:
    """Raise Problem unless the condition holds."""
    if not condition:
        raise Problem(text, code)


def check_depth(value: Any, most: int) -> None:
    """Refuse a value that is nested too deeply."""
    text = f"too deeply nested: a document may have {DEEPEST} levels, and a command {DEEPEST_COMMAND}"
    require(survey(value)[0] <= most, text, 15)


# ---------------------------------------------------------------------------------------------- simple values


def anything(value: Any) -> None:
    """Accept any value."""


def of_type(kind: type, name: str) -> Check:
    """Return a check that a value has a type."""
    return lambda value: require(isinstance(value, kind), f"expected {name}, found {type(value).__name__}", 14)


document, array, string = of_type(dict, "a document"), of_type(list, "an array"), of_type(str, "a string")
boolean, binary = of_type(bool, "a boolean"), of_type(bytes, "binary data")


def whole(least: int = 0, most: int = (1 << 63) - 1) -> Check:
    """Return a check that a value is a whole number in a range. It may be stored as a double."""

    def check(value: Any) -> None:
        require(isinstance(value, int | float) and not isinstance(value, bool), "expected a number", 14)
        require(least <= value <= most and value == int(value), f"expected a whole number from {least} to {most}")

    return check


milliseconds = whole(0, (1 << 31) - 1)


def flag(value: Any) -> None:
    """Accept a boolean or a number."""
    require(isinstance(value, int | float), f"expected a boolean, found {type(value).__name__}", 14)


def only(*allowed: Any) -> Check:
    """Return a check for an option of which only some values are implemented."""

    def check(value: Any) -> None:
        if value not in allowed:
            raise not_offered(f"a value other than {' or '.join(map(repr, allowed))}")

    return check


def each(check: Check, least: int = 0, most: int = LARGEST) -> Check:
    """Return a check of an array's length and elements."""

    def check_all(values: Any) -> None:
        array(values)
        require(least <= len(values) <= most, f"expected from {least} to {most} elements", 16)
        for value in values:
            check(value)

    return check_all


def fields(known: dict[str, Check], *required: str) -> Check:
    """Return a check of a document of options."""

    def check(value: Any) -> None:
        document(value)
        for name in required:
            require(name in value, f"the field '{name}' is required", 40414)
        for name, option in value.items():
            if name not in known:
                raise not_offered("a transaction" if name in TRANSACTION else f"the option '{name[:100]}'")
            try:
                known[name](option)
            except Problem as problem:
                raise Problem(f"{name}: {problem}", problem.fields["code"]) from None

    return check


TRANSACTION = ("autocommit", "startTransaction")

# ---------------------------------------------------------------------------------------------- filters


def check_path(path: Any, *, allows_position: bool = False) -> list[str]:
    """Return the parts of a dotted path."""
    string(path)
    parts: list[str] = path.split(".", DEEPEST)
    require(len(parts) <= DEEPEST, f"a path may have {DEEPEST} parts", 15)
    for part in parts:
        require(part and "\0" not in part, "a path must not have an empty part or a null byte", 56)
        require(len(part) <= MOST_DIGITS or not part.isdecimal(), f"a number in a path may have {MOST_DIGITS} digits")
        if part.startswith("$") and not (allows_position and part == "$"):
            raise not_offered(f"'{part[:100]}' in a path")
    return parts


def check_filter(query: Any) -> None:
    """Check a filter."""
    document(query)
    for name, wanted in query.items():
        if name in queries.LOGIC:
            require(isinstance(wanted, list) and wanted, f"{name} needs an array that is not empty")
            for part in wanted:
                check_filter(part)
        elif queries.is_expression(name):
            queries.compile_expression(wanted)
        elif name.startswith("$"):
            raise not_offered(name[:100])
        else:
            check_path(name)
            _tests(queries.read_tests(wanted))


def _tests(tests: Document) -> None:
    for name, operand in tests.items():
        if name in ("$regex", "$options") and "$regex" in tests and queries.UNLOGGED.get():
            queries.compile_regex(tests)
            continue
        if name == "$type" and isinstance(operand, str) and operand in queries.TYPES and queries.UNLOGGED.get():
            continue
        if name not in TESTS:
            raise not_offered(name[:100])
        TESTS[name](operand)


def _operand(value: Any) -> None:
    if isinstance(value, Regex):
        raise not_offered("a regular expression")


def _bound(value: Any) -> None:
    _operand(value)
    if isinstance(value, MinKey | MaxKey):
        raise not_offered("a range up to MinKey or MaxKey")


def _choice(value: Any) -> None:
    _operand(value)
    if operators(value):
        raise not_offered("an operator inside $in, $nin or $all")


def _negated(tests: Any) -> None:
    _operand(tests)
    require(operators(tests), "$not needs a document of operators")
    _tests(tests)


def _element(wanted: Any) -> None:
    if operators(wanted) and not wanted.keys() & queries.LOGIC.keys():
        _tests(wanted)
    else:
        check_filter(wanted)


TESTS: dict[str, Check] = {
    **dict.fromkeys(("$eq", "$ne"), _operand),
    **dict.fromkeys(("$lt", "$lte", "$gt", "$gte"), _bound),
    **dict.fromkeys(("$in", "$nin", "$all"), each(_choice)),
    "$not": _negated,
    "$size": whole(0, (1 << 31) - 1),
    "$elemMatch": _element,
    "$exists": flag,
}


def _sort(by: Any) -> None:
    document(by)
    require(len(by) <= MOST_KEY_FIELDS, f"a sort or an index may have {MOST_KEY_FIELDS} fields", 13103)
    for path, direction in by.items():
        check_path(path)
        if isinstance(direction, bool) or direction not in (1, -1):
            raise not_offered("an order other than 1 or -1")


def _projection(shown: Any) -> None:
    document(shown)
    for name, value in shown.items():
        if len(check_path(name)) > 1 or not isinstance(value, int):
            raise not_offered("a projection of more than whole fields")
    kinds = {bool(value) for name, value in shown.items() if name != "_id"}
    require(len(kinds) < 2, "a projection cannot both include and exclude fields", 31254)


# ---------------------------------------------------------------------------------------------- writes


def _identifier(value: Any) -> None:
    require(not isinstance(value, list | Regex), "_id cannot be an array or a regular expression", 53)
    require(not operators(value), "_id cannot have a field that starts with $", 52)


def _stored(new: Any) -> None:
    document(new)
    check_depth(new, DEEPEST)
    _identifier(new.get("_id"))
    require(len(bson.encode(new)) <= LARGEST, f"a document may have {LARGEST} bytes", 10334)


def _number(value: Any) -> None:
    require(queries.is_number(value), "$inc and $mul need a number", 14)


def _added(value: Any) -> None:
    if operators(value):
        fields({"$each": array})(value)


def _removed(which: Any) -> None:
    (_element if isinstance(which, dict) else _operand)(which)
    require(not (isinstance(which, dict) and "$not" in which), "unknown top level operator: $not")


OPERANDS: dict[str, Check] = {
    **dict.fromkeys(("$set", "$setOnInsert", "$unset", "$min", "$max"), anything),
    **dict.fromkeys(("$inc", "$mul"), _number),
    **dict.fromkeys(("$push", "$addToSet"), _added),
    "$pull": _removed,
    "$pop": lambda end: require(not isinstance(end, bool) and end in (1, -1), "$pop expects 1 or -1", 9),
}


def _disjoint(paths: list[list[str]], text: str, code: int) -> None:
    """Refuse paths of which one is a prefix of another."""
    for path, following in pairwise(sorted(paths)):
        require(following[: len(path)] != path, f"{text} at '{'.'.join(path)[:100]}'", code)


def _update(update: Any) -> None:
    if isinstance(update, list):
        raise not_offered("an update by a pipeline")
    if not operators(update):
        _stored(update)
        return
    paths = []
    for name, changes in update.items():
        if name not in OPERANDS:
            raise not_offered(name[:100])
        document(changes)
        for path, value in changes.items():
            paths.append(check_path(path, allows_position=queries.UNLOGGED.get()))
            OPERANDS[name](value)
            if name in ("$push", "$addToSet"):
                value = value["$each"] if operators(value) else [value]
            if name not in ("$unset", "$pull", "$pop"):
                _assigned(paths[-1], value)
    _disjoint(paths, "the update has a conflict", 40)


def _assigned(path: list[str], value: Any) -> None:
    """Check a value that a write puts at a path. This bounds the depth of the result, whatever the document was."""
    check_depth(value, DEEPEST - len(path))
    if path == ["_id"]:
        _identifier(value)


def _upserted(query: Document) -> None:
    """Check the fields that an upsert takes from its filter."""
    implied = [(name.split("."), value) for name, value in queries.implied(query)]
    _disjoint([path for path, _ in implied], "the filter of an upsert has more than one value", 54)
    for path, value in implied:
        _assigned(path, value)


def _update_statement(statement: Document) -> None:
    check_filter(statement["q"])
    _update(statement["u"])
    if statement.get("multi"):
        require(operators(statement["u"]) and "sort" not in statement, "multi needs update operators, and no sort", 9)
    if statement.get("upsert"):
        _upserted(statement["q"])


STATEMENTS: dict[str, tuple[str, Check]] = {
    "insert": ("documents", _stored),
    "update": ("updates", _update_statement),
    "delete": ("deletes", lambda statement: check_filter(statement["q"])),
}
"""The commands that take a batch: the field with the statements, and the check of one."""


def sift(command: Document) -> tuple[list[int], list[Document]]:
    """Check the statements of a batch. Return the positions of those to run, and write errors for the invalid ones."""
    name, check = STATEMENTS[next(iter(command))]
    valid, errors = [], []
    for index, statement in enumerate(command[name]):
        try:
            check(statement)
            valid.append(index)
        except Problem as problem:
            errors.append({"index": index, **problem.fields})
            if command.get("ordered", True):
                break
    return valid, errors


def _find_and_modify(command: Document) -> None:
    removes = bool(command.get("remove"))
    require(removes != ("update" in command), "either an update or remove=true must be given", 9)
    require(not (removes and (command.get("new") or command.get("upsert"))), "remove excludes new and upsert", 9)
    if command.get("upsert"):
        _upserted(command.get("query", {}))


# ---------------------------------------------------------------------------------------------- pipelines


def _field_name(name: Any) -> None:
    require(len(check_path(name)) == 1, "expected a field name without a dot")


def _expression(value: Any) -> None:
    if operators(value) or isinstance(value, list):
        raise not_offered("an expression other than a field, a constant or a document of these")
    if isinstance(value, dict):
        for name, part in value.items():
            _field_name(name)
            _expression(part)
    elif isinstance(value, str) and value.startswith("$"):
        check_path(value[1:])


def _group(group: Any) -> None:
    require(isinstance(group, dict) and "_id" in group, "$group needs a document with an _id", 15955)
    _expression(group["_id"])
    for name in [name for name in group if name != "_id"]:
        _field_name(name)
        fields(dict.fromkeys(pipelines.ACCUMULATORS, _expression))(group[name])
        require(len(group[name]) == 1, "a field of $group needs one accumulator", 40238)


def _unwind(path: Any) -> None:
    if not (isinstance(path, str) and path.startswith("$")):
        raise not_offered("anything but a field")
    check_path(path[1:])


STAGES: dict[str, Check] = {
    "$match": check_filter,
    "$sort": _sort,
    "$skip": whole(),
    "$limit": whole(1),
    "$project": _projection,
    "$count": _field_name,
    "$unwind": _unwind,
    "$group": _group,
}


def _stage(stage: Any) -> None:
    fields(STAGES)(stage)
    require(len(stage) == 1, "a stage has exactly one field", 40323)
    require(stage.get("$sort") != {} and stage.get("$project") != {}, "$sort and $project need a field", 15976)


# ---------------------------------------------------------------------------------------------- commands


def _database(name: Any) -> None:
    valid = isinstance(name, str) and re.fullmatch(r'[^/\\. "$\0]{1,63}|\$external', name)
    require(valid, "invalid database name", 73)


def _collection(name: Any) -> None:
    require(isinstance(name, str) and re.fullmatch(r"[^.$\0][^$\0]*", name), "invalid collection name", 73)
    if name.startswith("system."):
        raise not_offered("a system collection")


def _partial_filter(query: Any) -> None:
    check_filter(query)
    for name, wanted in query.items():
        if name in ("$and", "$or"):
            each(_partial_filter)(wanted)
            continue
        tests = queries.read_tests(wanted)
        is_positive = tests.keys() <= {*queries.COMPARE, "$in", "$exists", "$type"} and tests.get("$exists", True)
        require(is_positive and not name.startswith("$"), "Expression not supported in partial index", 67)


def _index(index: Any) -> None:
    known = {"key": _sort, "name": string, "unique": flag, "background": flag, "v": only(2)}
    if queries.UNLOGGED.get():
        known |= {"sparse": flag, "partialFilterExpression": _partial_filter}
    fields(known, "key", "name")(index)
    require(index["key"] and index["name"] not in ("", "*"), "an index needs a key and a name", 67)


def _members(w: Any) -> None:
    (string if isinstance(w, str) else whole(0, 50))(w)


def _read_concern(*levels: str) -> Check:
    return fields({"level": only(*levels), "afterClusterTime": of_type(Timestamp, "a timestamp")})


MODES = ("primary", "primaryPreferred", "secondary", "secondaryPreferred", "nearest")
COMMON: dict[str, Check] = {
    "$db": _database,
    "lsid": fields({"id": of_type(Binary, "a UUID")}, "id"),
    "$clusterTime": document,
    # Tags and staleness tell the driver which member to choose.
    "$readPreference": fields({"mode": only(*MODES), "tags": array, "maxStalenessSeconds": whole(-1)}, "mode"),
    "comment": anything,
    "maxTimeMS": milliseconds,
    "apiVersion": only("1"),
    "apiStrict": boolean,
    "apiDeprecationErrors": boolean,
}
READ = COMMON | {"readConcern": _read_concern("local", "available", "majority", "linearizable")}
# Every write is durable before it is acknowledged, which satisfies `j` and `fsync`.
WRITE = COMMON | {
    "writeConcern": fields({"w": _members, "wtimeout": whole(), "j": flag, "fsync": flag}),
    "readConcern": _read_concern("local"),
}
RETRYABLE = WRITE | {"txnNumber": of_type(int, "a long"), "bypassDocumentValidation": flag}
BATCH = RETRYABLE | {"ordered": boolean}
CURSOR = fields({"batchSize": whole()})
UPDATE = fields({"q": document, "u": anything, "multi": boolean, "upsert": boolean, "sort": _sort}, "q", "u")
DELETE = fields({"q": document, "limit": only(0, 1)}, "q", "limit")
FIND = {
    "filter": check_filter,
    "sort": _sort,
    "projection": _projection,
    "skip": whole(),
    "limit": whole(),
    "batchSize": whole(),
    **dict.fromkeys(("singleBatch", "allowDiskUse", "allowPartialResults", "noCursorTimeout"), boolean),
    **dict.fromkeys(("returnKey", "showRecordId"), only(False)),
}
FIND_AND_MODIFY = {"query": check_filter, "sort": _sort, "fields": _projection, "update": _update}
AGGREGATE = {"pipeline": each(_stage, 0, MOST_STAGES), "cursor": CURSOR, "allowDiskUse": boolean}
LISTING = READ | {"filter": check_filter, "nameOnly": flag}
OPTIONS: dict[str, tuple[dict[str, Check], tuple[str, ...]]] = {
    "find": (READ | FIND, ()),
    "aggregate": (READ | AGGREGATE, ("pipeline", "cursor")),
    "distinct": (READ | {"key": check_path, "query": check_filter}, ("key",)),
    "count": (READ | {"query": check_filter, "skip": whole(), "limit": whole(1 - (1 << 63))}, ()),
    "listCollections": (LISTING | {"cursor": CURSOR, "authorizedCollections": flag}, ()),
    "listDatabases": (LISTING | {"authorizedDatabases": flag}, ()),
    "listIndexes": (READ | {"cursor": CURSOR}, ()),
    "insert": (BATCH | {"documents": each(document, 1, MOST_STATEMENTS)}, ("documents",)),
    "update": (BATCH | {"updates": each(UPDATE, 1, MOST_STATEMENTS)}, ("updates",)),
    "delete": (BATCH | {"deletes": each(DELETE, 1, MOST_STATEMENTS)}, ("deletes",)),
    "findAndModify": (RETRYABLE | FIND_AND_MODIFY | dict.fromkeys(("remove", "new", "upsert"), flag), ()),
    "create": (WRITE | {"capped": only(False)}, ()),
    "createIndexes": (WRITE | {"indexes": each(_index, 1, MOST_INDEXES)}, ("indexes",)),
    "dropIndexes": (WRITE | {"index": string}, ("index",)),
    "drop": (WRITE, ()),
    "dropDatabase": (WRITE, ()),
    "getMore": (COMMON | {"collection": string, "batchSize": whole()}, ("collection",)),
    "killCursors": (COMMON | {"cursors": each(whole())}, ("cursors",)),
    "replSetStepDown": (COMMON | {"force": only(True)}, ()),
    "saslStart": (COMMON | {"mechanism": string, "payload": binary, "options": document, "autoAuthorize": flag}, ()),
    "saslContinue": (COMMON | {"conversationId": whole(), "payload": binary}, ()),
}
"""For each command that has options: their checks, and the required ones."""

SUBJECTS: dict[str, Check] = {
    **dict.fromkeys(("listCollections", "listDatabases", "dropDatabase", "saslStart", "saslContinue"), anything),
    "replSetStepDown": anything,
    "getMore": whole(),
    "killCursors": string,
}
"""The checks of a command's first field, where that is not a collection."""


def check_command(command: Document) -> None:
    """Check a command, except the statements of a batch, which `sift` checks one by one."""
    name = next(iter(command))
    known, required = OPTIONS.get(name, (COMMON, ()))
    subject = SUBJECTS.get(name, _collection) if name in OPTIONS else anything
    fields(known | {name: subject}, "$db", *required)(command)
    unstable = name.startswith("replSet") or name.lower() in ("distinct", "buildinfo")
    require(not (unstable and command.get("apiStrict")), f"{name} is not in API version 1", 323)
    if subject is _collection:
        size = len(f"{command['$db']}.{command[name]}".encode())
        require(size <= LONGEST_NAMESPACE, f"a namespace may have {LONGEST_NAMESPACE} bytes", 73)
    require("txnNumber" not in command or ("lsid" in command and command["txnNumber"] >= 0), "invalid txnNumber", 72)
    if "txnNumber" in command:
        require(not any(one.get("multi") for one in command.get("updates", ())), "multi=true cannot be retried", 72)
    if name == "findAndModify":
        _find_and_modify(command)
