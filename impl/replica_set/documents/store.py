"""The document store, and MongoDB's commands on it.

A command is `(FIND or CHANGE, BSON)`, and its result is BSON. Each session's last write is stored atomically with its
reply, as in config.transactions. If a driver retries the write, at this or any later primary, the statements that wrote
get their first results, and the others run again.

Later versions of a write correct differences from MongoDB (see `queries.VERSION`). `CHANGE_2` is the write that a front
end asks for, in the latest version. The primary logs the lowest version that has the same effect.
"""

import contextlib
import hashlib
import re
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice
from typing import Any

import bson
from bson import CodecOptions, DatetimeConversion, ObjectId
from bson.errors import BSONError

from impl.replica_set.documents import checks, plans, queries
from impl.replica_set.documents.checks import LARGEST as LARGEST
from impl.replica_set.documents.indexes import PRIMARY, Index, describe_duplicate, index_of
from impl.replica_set.documents.pipelines import aggregated
from impl.replica_set.documents.positions import fill_in_positions
from impl.replica_set.documents.queries import Document, Problem, index_key, not_offered, survey, unique_key
from impl.shared.machine import Results, StateMachine
from impl.shared.sessions import NONE
from pyspec.runtime.core.effects import Command, Failure
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import pack, unpack

FIND, CHANGE, CHANGE_2 = b"DOCUMENTS.FIND", b"DOCUMENTS.CHANGE", b"DOCUMENTS.CHANGE2.1"
EARLIER_CHANGE_2 = b"DOCUMENTS.CHANGE2"
VERSIONS = {CHANGE_2: 3, EARLIER_CHANGE_2: 2, CHANGE: 1}
"""The data version of each kind of write, latest first."""
CONCERN, LOCAL, MAJORITY = b"CONCERN", b"local", b"majority"
"""`(CONCERN, LOCAL or MAJORITY, command)` gives the core a command with its read or write concern."""
SESSION_MINUTES = 30
POSITIONAL = re.compile(r"(^|\.)\d+(\.|$)")
"""Matches a path with a part that may be a position in an array."""
MOST_GROWTH = 256 << 20
"""The limit on the size of an update times the number of documents that it matches."""
FRAMES = 6 * queries.DEEPEST_REPLAYED
"""Enough stack frames for any command on any stored document."""
STACK_LOCK = threading.RLock()
"""The recursion limit is shared with the thread that writes snapshots."""
ANY_DATE: CodecOptions[Document] = CodecOptions(datetime_conversion=DatetimeConversion.DATETIME_AUTO)
MALFORMED = (BSONError, TypeError, ValueError, LookupError, AttributeError, OverflowError)
"""The exceptions that a malformed command may raise."""


@contextlib.contextmanager
def deep_stack() -> Iterator[None]:
    """Make room for `FRAMES` more stack frames, so that no outcome depends on the caller or the recursion limit."""
    with STACK_LOCK:
        limit = sys.getrecursionlimit()
        sys.setrecursionlimit(limit + FRAMES)
        try:
            yield
        finally:
            sys.setrecursionlimit(limit)


def decode(data: bytes) -> Document:
    """Decode a BSON document."""
    return bson.decode(data, ANY_DATE)


@dataclass(frozen=True, slots=True)
class Store:
    """All collections, with each document and its insertion number under its `_id`.

    `sessions` has the txnNumber, reply and time of each session's last write. If some of its statements wrote
    nothing, a fourth field has the results of the others, by position. `swept` is when expired sessions were last
    removed. `rare` has the `_id` keys of the documents with a value of a rare type (see `queries.SCALARS`).
    """

    collections: Map[str, Map[Any, tuple[int, bytes]]] = NONE
    sessions: Map[bytes, tuple[Any, ...]] = NONE
    inserted: int = 0
    swept: int = 0
    indexes: Map[str, tuple[Index, ...]] = NONE
    rare: Map[str, Map[Any, None]] = NONE


class Edit:
    """The working state of one command on its collection."""

    def __init__(self, store: Store, command: Document, time: int) -> None:
        self.store, self.command, self.time = store, command, time
        self.name = f"{command['$db']}.{next(iter(command.values()))}"
        # The results of the statements that have written, in this attempt or an earlier one, by position as text.
        self.written: Document = {}
        self.has_written = False

    @property
    def directions(self) -> dict[str, int]:
        """The first field of each index that has all documents, with its direction, oldest first."""
        return {"_id": 1} | dict([index.fields[0] for index in self.indexes if index.covered is None])

    def plan(self, query: Document) -> list[plans.Scan]:
        """Return the index scans that decide the order of a valid filter's documents."""
        return plans.plan(query, self.directions) if queries.VERSION.get() > 2 else []

    @property
    def rows(self) -> Map[Any, tuple[int, bytes]]:
        """The collection."""
        return self.store.collections.get(self.name, NONE)

    @property
    def indexes(self) -> tuple[Index, ...]:
        """The collection's indexes, except the one on `_id`."""
        return self.store.indexes.get(self.name, ())

    def keep(self, rows: Map[Any, tuple[int, bytes]], indexes: tuple[Index, ...]) -> None:
        """Replace the collection's rows and indexes."""
        known = self.store.indexes.set(self.name, indexes)
        known = known if indexes else known.delete(self.name)
        self.store = replace(self.store, collections=self.store.collections.set(self.name, rows), indexes=known)

    def select(self, query: Document, sort: Document | None = None, limit: int | None = None) -> list[Document]:
        """Return the first documents that match a filter, in the order of `sort` or else in which they are found."""
        if not self._cannot_fail(query):
            # A write of version 1 fails if its filter fails on any document, so none may be skipped.
            fixed = queries.equalities(query)
            key_of = unique_key if self.rows else queries.rank  # an empty collection took even an unhashable key
            rows = [self.rows.get(key_of(fixed["_id"]))] if "_id" in fixed else sorted(self.rows.values())
            return queries.ordered(list(_matching(filter(None, rows), query)), sort or {})[:limit]
        rows, scans = sorted(self._candidates(query)), self.plan(query)
        if [(scan.field, scan.direction) for scan in scans] == [("_id", 1)] and len(rows) == len(self.rows):
            rows, scans = [self.rows[key] for key in sorted(self.rows)], []  # so a limit still saves decoding
        found = _matching(rows, queries.prepared(query))
        if scans:
            found = iter(plans.arrange(list(found), scans))
        if sort or type(limit) is not int or not 0 < limit < len(self.rows):
            return queries.ordered(list(found), sort or {})[:limit]
        return list(islice(found, limit))

    def _cannot_fail(self, query: Document) -> bool:
        try:
            checks.check_filter(query)
        except Problem:
            return False
        return queries.VERSION.get() > 1 or not (self.name in self.store.rare or survey(query)[1])

    def _candidates(self, query: Document) -> Iterable[tuple[int, bytes]]:
        """Return the rows that may match a filter: those that its most selective index finds, or else all."""
        rows, choices = self.rows, list[list[Any]]()
        for name, values in queries.alternatives(query):
            if POSITIONAL.search(name) or any(isinstance(value, list) for value in values):
                continue  # indexes have the elements of arrays, not their positions or whole arrays
            keys = set(map(index_key, values))
            if name == "_id":
                choices.append([keys])
            for index in self.indexes:
                if name in dict(index.fields):
                    choices.append([index.holders.get((name, key), NONE) for key in keys])
        if not choices:
            return rows.values()
        best = min(choices, key=lambda sets: sum(map(len, sets)))
        return [rows[key] for key in set().union(*best) if key in rows]

    def put(self, document: Document) -> bool:
        """Store a document. Return whether that changed anything."""
        depth, rare = survey(document)
        if depth > queries.DEEPEST_REPLAYED:
            raise ValueError("the document is too deep")
        key, data = unique_key(document["_id"]), bson.encode(document)
        if len(data) > LARGEST:
            raise Problem(f"Resulting document is larger than {LARGEST}", 17419)
        number, old = self.rows.get(key, (self.store.inserted + 1, b""))
        indexes = tuple([index.moved(decode(old) if old else None, decode(data)) for index in self.indexes])
        self.keep(self.rows.set(key, (number, data)), indexes)
        self.store = replace(self.store, inserted=max(number, self.store.inserted))
        self._mark(key, _is_rare(document, rare))
        self.has_written |= data != old
        return data != old

    def _mark(self, key: Any, rare: bool) -> None:
        """Note whether a document has a value of a rare type."""
        keys = self.store.rare.get(self.name, NONE)
        if rare != (key in keys):
            keys = keys.set(key, None) if rare else keys.delete(key)
            known = self.store.rare.set(self.name, keys) if keys else self.store.rare.delete(self.name)
            self.store = replace(self.store, rare=known)

    def add(self, document: Document) -> Document:
        """Insert a document.

        A missing `_id` is derived from replicated state, so every replica generates the same one.
        """
        made = hashlib.sha256(b"%d %d" % (self.time, self.store.inserted)).digest()[:12]
        if queries.UNLOGGED.get() and "_id" not in document:
            made = ObjectId().binary  # as in MongoDB, these grow with time
        document = {"_id": ObjectId(made)} | document
        if unique_key(document["_id"]) in self.rows:
            raise describe_duplicate(f"collection: {self.name} index: _id_", {"_id": 1}, [document["_id"]])
        self.put(document)
        return document

    def upsert(self, query: Document, update: Document) -> Document:
        """Insert the document that an update makes of the filter's equality fields."""
        fields = dict(queries.implied(query)) if queries.VERSION.get() > 1 else queries.equalities(query)
        return self.add(queries.updated(queries.updated({}, {"$set": fields}), update, True))

    def remove(self, document: Document) -> None:
        """Delete a document."""
        indexes = tuple([index.moved(document, None) for index in self.indexes])
        self.keep(self.rows.delete(index_key(document["_id"])), indexes)
        self._mark(index_key(document["_id"]), False)
        self.has_written = True

    def once(self, index: int, run: Callable[[], Document]) -> Document:
        """Run a statement, unless it has written in an earlier attempt. Return its result."""
        if str(index) in self.written:
            return dict(self.written[str(index)])
        self.has_written = False
        result = run()
        if self.has_written:
            self.written[str(index)] = result
        return result

    def each(self, statements: str, reply: Document, run: Callable[[Edit, int, Document], Document]) -> Document:
        """Run the statements of a write and combine their replies. An ordered write stops at its first error."""
        for index, statement in enumerate(self.command[statements]):
            try:
                result = self.once(index, partial(run, self, index, statement))
            except Problem as problem:
                result = {"writeErrors": [{"index": index, **problem.fields}]}
            reply |= {name: reply[name] + value if name in reply else value for name, value in result.items()}
            if "writeErrors" in result and self.command.get("ordered", True):
                break
        return reply


def _is_rare(document: Document, rare_types: set[type]) -> bool:
    """Whether the versions may treat a document differently. Only earlier releases stored an array as `_id`."""
    return bool(rare_types) or isinstance(document["_id"], list)


def _matching(rows: Iterable[tuple[int, bytes]], query: Document) -> Iterator[Document]:
    return (document for _, data in rows if queries.matches(document := decode(data), query))


def _insert(edit: Edit, index: int, document: Document) -> Document:
    edit.add(document)
    return {"n": 1}


def _update(edit: Edit, index: int, statement: Document) -> Document:
    found = edit.select(_plain(statement)["q"], statement.get("sort"), None if statement.get("multi") else 1)
    if not found and statement.get("upsert"):
        return {"n": 1, "upserted": [{"index": index, "_id": edit.upsert(statement["q"], statement["u"])["_id"]}]}
    changed = (queries.updated(old, fill_in_positions(statement["u"], statement["q"], old)) for old in found)
    modified = sum(map(edit.put, changed))
    if found and _always_modifies(statement["u"]):
        modified, edit.has_written = len(found), True
    return {"n": len(found), "nModified": modified}


def _always_modifies(update: Document) -> bool:
    """MongoDB compares a replacement with the stored bytes before it adds `_id` (ObjectReplaceExecutor)."""
    return queries.VERSION.get() > 2 and not queries.operators(update) and next(iter(update), "") != "_id"


def _delete(edit: Edit, index: int, statement: Document) -> Document:
    found = edit.select(_plain(statement)["q"], None, statement["limit"] or None)
    for document in found:
        edit.remove(document)
    return {"n": len(found)}


def _find_and_modify(edit: Edit) -> Document:
    command, new = edit.command, None
    old = next(iter(edit.select(command.get("query", {}), command.get("sort"), 1)), None)
    if old and command.get("remove"):
        edit.remove(old)
    elif old:
        edit.put(new := queries.updated(old, fill_in_positions(command["update"], command.get("query", {}), old)))
        edit.has_written |= _always_modifies(command["update"])
    elif command.get("upsert"):
        new = edit.upsert(command.get("query", {}), command["update"])
    shown = new if command.get("new") else old
    return {
        "lastErrorObject": {"n": int(bool(old or new)), "updatedExisting": bool(old and new)},
        "value": shown and queries.projected(shown, command.get("fields", {})),
    }


def _drop(edit: Edit, dropped: Callable[[str], bool]) -> Document:
    kept = {name: rows for name, rows in edit.store.collections.items() if not dropped(name)}
    indexes = {name: some for name, some in edit.store.indexes.items() if name in kept}
    rare = {name: keys for name, keys in edit.store.rare.items() if name in kept}
    edit.store = replace(edit.store, collections=Map(kept), indexes=Map(indexes), rare=Map(rare))
    return {}


def _create(edit: Edit) -> Document:
    for option in ("capped", "validator", "viewOn", "timeseries", "clusteredIndex", "expireAfterSeconds"):
        if edit.command.get(option):
            raise not_offered(f"a collection with {option}")
    edit.keep(edit.rows, edit.indexes)
    return {}


def _create_indexes(edit: Edit) -> Document:
    """Create indexes. An existing one with the same name and options is left as it is."""
    for new in map(index_of, edit.command["indexes"]):
        same = [index.described for index in edit.indexes if new.name == index.name or new.fields == index.fields]
        if any(index.fields == new.fields and index.covered != new.covered for index in edit.indexes):
            raise not_offered("a second index on the same fields with another filter")
        if same not in ([], [new.described]):
            raise Problem(f"an index with this name or key exists, and is another one: {same[0]}", 86)
        fresh = () if same or new.fields == (("_id", 1),) else (new.filled(edit.select({})),)
        edit.keep(edit.rows, (*edit.indexes, *fresh))
    return {}


def _drop_indexes(edit: Edit) -> Document:
    name = edit.command["index"]
    if name != "*" and name not in [index.name for index in edit.indexes]:
        raise Problem(f"index not found with name [{name}]", 27)
    if edit.indexes:
        edit.keep(edit.rows, tuple([index for index in edit.indexes if name not in ("*", index.name)]))
    return {}


def _indexes(edit: Edit) -> Document:
    if edit.name not in edit.store.collections:
        raise Problem(f"ns does not exist: {edit.name}", 26)
    return {"found": [PRIMARY, *(index.described for index in edit.indexes)]}


def _page(edit: Edit, query: Document) -> list[Document]:
    """Return the documents that a read selects with its `sort`, `skip` and `limit`."""
    skip, limit = int(edit.command.get("skip", 0)), abs(int(edit.command.get("limit", 0)))
    return edit.select(query, edit.command.get("sort"), skip + limit if limit else None)[skip:]


def _find(edit: Edit) -> Document:
    fields = edit.command.get("projection", {})
    return {"found": [queries.projected(one, fields) for one in _page(edit, edit.command.get("filter", {}))]}


def _count(edit: Edit) -> Document:
    if not any(edit.command.get(option) for option in ("query", "skip", "limit")):
        return {"n": len(edit.rows)}
    return {"n": len(_page(edit, edit.command.get("query", {})))}


def _aggregate(edit: Edit) -> Document:
    stages = edit.command["pipeline"]
    if stages and "$match" in stages[0]:
        return {"found": aggregated(edit.select(stages[0]["$match"]), stages[1:])}
    return {"found": aggregated(edit.select({}), stages)}


def _distinct(edit: Edit) -> Document:
    key, query = edit.command["key"], edit.command.get("query", {})
    documents = edit.select(query)
    found = [queries.items(one, key) for one in documents]
    values = queries.distinct([item for items in found for item in items if item is not queries.ABSENT])
    if key in edit.directions and plans.is_covered(query, key) and not (query and _has_arrays(edit, key)):
        # MongoDB then reads only the keys of the index: null for a missing field, and undefined for an empty array.
        values += [None] * (([queries.ABSENT] in found and None not in values) + ([] in found))
    return {"values": values}


def _has_arrays(edit: Edit, key: str) -> bool:
    return any(isinstance(value, list) for one in edit.select({}) for value in queries.found(one, key.split(".")))


def _collections(edit: Edit) -> Document:
    names = [name.split(".", 1) for name in sorted(edit.store.collections)]
    found = [{"name": name, "type": "collection"} for db, name in names if db == edit.command["$db"]]
    return {"found": aggregated(found, [{"$match": edit.command.get("filter", {})}])}


def _databases(edit: Edit) -> Document:
    found = [{"name": db} for db in sorted({name.partition(".")[0] for name in edit.store.collections})]
    return {"databases": aggregated(found, [{"$match": edit.command.get("filter", {})}])}


def _plain(command: Document) -> Document:
    """Refuse the options that would change what a command means."""
    for option in ("collation", "arrayFilters", "tailable", "min", "max", "let", "autocommit"):
        if option in command:
            raise not_offered("a transaction" if option == "autocommit" else option)
    return command


READS: dict[str, Callable[[Edit], Document]] = {
    "find": _find,
    "aggregate": _aggregate,
    "distinct": _distinct,
    "count": _count,
    "listCollections": _collections,
    "listDatabases": _databases,
    "listIndexes": _indexes,
}
WRITES: dict[str, Callable[[Edit], Document]] = {
    "insert": lambda edit: edit.each("documents", {"n": 0}, _insert),
    "update": lambda edit: edit.each("updates", {"n": 0, "nModified": 0}, _update),
    "delete": lambda edit: edit.each("deletes", {"n": 0}, _delete),
    "findAndModify": lambda edit: edit.once(0, partial(_find_and_modify, edit)),
    "create": _create,
    "createIndexes": _create_indexes,
    "dropIndexes": _drop_indexes,
    "drop": lambda edit: _drop(edit, lambda name: name == edit.name),
    "dropDatabase": lambda edit: _drop(edit, lambda name: name.startswith(edit.command["$db"] + ".")),
}
COMMANDS = READS | WRITES


def run(store: Store, command: Document, time: int) -> tuple[Store, bytes]:
    """Run one command. A statement of a retryable write takes effect at most once."""
    number = _plain(command).get("txnNumber")
    session = b"" if number is None else bson.encode(command["lsid"])
    last, answer, _, *partly = store.sessions.get(session, (-1, b"", 0))
    is_exact = queries.VERSION.get() > 2
    if number == last and not (partly and is_exact):
        return store, answer
    if number is not None and number < last:
        raise Problem(f"txnNumber {number} is less than the last one of its session, {last}", 225)
    edit = Edit(store, command, time)
    edit.written = decode(partly[0]) if number == last else {}
    try:
        answer = bson.encode(COMMANDS[next(iter(command))](edit) | {"ok": 1.0})
    except Problem as problem:
        if not (is_exact and isinstance(number, int)):
            raise
        edit.store, answer = store, bson.encode({"ok": 0.0, **problem.fields})  # its number counts all the same
    if number is None:
        return edit.store, answer
    if not isinstance(number, int):
        raise Problem("txnNumber must be a long", 14)
    remembered: tuple[Any, ...] = (int(number), answer, time)
    if is_exact and len(edit.written) < len(_list_statements(command)):
        remembered += (bson.encode(edit.written),)
    return replace(edit.store, sessions=store.sessions.set(session, remembered)), answer


def _list_statements(command: Document) -> list[Document]:
    if "findAndModify" in command:
        alone = {"q": command.get("query", {})} | ({"u": command["update"]} if "update" in command else {})
        return [alone | {name: command[name] for name in ("sort", "upsert") if name in command}]
    return list(command.get("documents") or command.get("updates") or command.get("deletes") or ())


def _run_encoded(store: Store, kind: bytes, data: bytes, time: int) -> tuple[Store, bytes]:
    with deep_stack():
        command = decode(data)
        checks.check_depth(command, checks.DEEPEST_COMMAND)
        with queries.version(VERSIONS.get(kind, 2) if next(iter(command), "") in WRITES else 3):
            return run(store, command, time)


def for_oplog(store: Store, command: Command) -> Command | Failure:
    """Return the command for the primary to log, or its refusal. These decisions need the store.

    A write gets the lowest version that has the same effect, so that older members can execute it.
    """
    if command[0] not in VERSIONS:
        return command
    with deep_stack():
        edit = Edit(store, decode(command[1]), 0)
        if _grows_too_much(edit):
            return Failure(f"TOOLARGE the update may add more than {MOST_GROWTH} bytes; update fewer documents at once")
        if command[0] == CHANGE or (command[0] == CHANGE_2 and _needs_version_3(edit, command)):
            return command
        return EARLIER_CHANGE_2 if _needs_version_2(edit) else CHANGE, command[1]


def _needs_version_3(edit: Edit, command: Command) -> bool:
    """Whether versions 2 and 3 may give a checked write different effects."""
    statements = [] if "documents" in edit.command else _list_statements(edit.command)
    if any(edit.plan(one["q"]) or ("u" in one and _always_modifies(one["u"])) for one in statements):
        return True
    if "txnNumber" not in edit.command:
        return False
    # Earlier versions remember a write as a whole, which is right only if all its statements wrote.
    session, (after, _) = bson.encode(edit.command["lsid"]), execute(edit.store, (command,), 0, None)
    return any(len(store.sessions.get(session, ())) > 3 for store in (edit.store, after))


def _needs_version_2(edit: Edit) -> bool:
    """Whether the versions may give a checked write different effects."""
    command = edit.command
    if "documents" in command:
        keyed = any(index.unique for index in edit.indexes)
        return bool(survey([one if keyed else one.get("_id") for one in command["documents"]])[1])
    statements = _list_statements(command)
    return edit.name in edit.store.rare or bool(survey(statements)[1]) or any(map(_is_corrected, statements))


def _is_corrected(statement: Document) -> bool:
    query = statement["q"]
    return (
        any("." in path for path in statement.get("sort", ()))
        or _has_position([query, statement.get("u", {}).get("$pull")])
        or (bool(statement.get("upsert")) and list(dict(queries.implied(query))) != list(queries.equalities(query)))
    )


def _has_position(value: Any) -> bool:
    if isinstance(value, dict):
        return any(POSITIONAL.search(name) or _has_position(part) for name, part in value.items())
    return isinstance(value, list) and any(map(_has_position, value))


def _grows_too_much(edit: Edit) -> bool:
    many = [(one["q"], len(bson.encode(one["u"]))) for one in edit.command.get("updates", ()) if one.get("multi")]
    if sum([size for _, size in many]) * len(edit.rows) <= MOST_GROWTH:
        return False
    return sum([size * len(edit.select(query)) for query, size in many]) > MOST_GROWTH


def execute(store: Store, commands: tuple[Command, ...], time: int, clock: int | None) -> tuple[Store, Results]:
    """Run commands. One that fails as a whole changes nothing."""
    if store.sessions and time >= store.swept + 60_000:
        young = {key: last for key, last in store.sessions.items() if last[2] > time - SESSION_MINUTES * 60_000}
        store = replace(store, sessions=Map(young), swept=time)
    results = []
    for kind, data in commands:
        try:
            store, answer = _run_encoded(store, kind, data, time)
        except Problem as problem:
            answer = bson.encode({"ok": 0.0, **problem.fields})
        except MALFORMED as problem:
            answer = bson.encode({"ok": 0.0, **Problem(f"malformed command ({type(problem).__name__})", 9).fields})
        results.append(answer)
    return store, tuple(results)


def dump(store: Store, same: bool) -> Iterator[bytes]:
    """A store as bytes."""
    collections = [(name, sorted(store.collections[name].values())) for name in sorted(store.collections)]
    indexes = [
        (name, [(one.name, one.fields, one.unique) for one in store.indexes[name]]) for name in sorted(store.indexes)
    ]
    data = pack((collections, sorted(store.sessions.items()), store.inserted, store.swept, *indexes))
    for start in range(0, len(data), 1 << 20):
        yield data[start : start + (1 << 20)]


def load(data: bytes) -> Store:
    """The store that `dump` described."""
    collections, sessions, inserted, swept, *indexed = unpack(data)
    found: dict[str, Map[Any, tuple[int, bytes]]] = {}
    rare: dict[str, Map[Any, None]] = {}
    indexes = {}
    with deep_stack():
        for name, rows in collections:
            keyed, rare_keys = {}, []
            for row in rows:
                document = decode(row[1])
                keyed[key := index_key(document["_id"])] = row
                rare_keys += [key] if _is_rare(document, survey(document)[1]) else []
            found[name] = Map(keyed)
            if rare_keys:
                rare[name] = Map(dict.fromkeys(rare_keys))
        for name, some in indexed:
            documents = [decode(data) for _, data in found[name].values()]
            indexes[name] = tuple([Index(*one).filled(documents) for one in some])
    return Store(Map(found), Map(sessions), inserted, swept, Map(indexes), Map(rare))


def _loads_in_version_1(store: Store) -> bool:
    """Whether version 1 can keep all `_id` values and unique keys in its indexes."""
    try:
        for name, keys in store.rare.items():
            for key in keys:
                with deep_stack(), queries.version(1):
                    document = decode(store.collections[name][key][1])
                    unique_key(document["_id"])
                    for index in store.indexes.get(name, ()):
                        index.keys(document)
    except Problem, TypeError:
        return False
    return True


def _find_version(store: Store) -> int:
    if any(len(last) > 3 for last in store.sessions.values()):
        return 3
    return 1 if _loads_in_version_1(store) else 2


def valid(command: Any) -> bool:
    """Whether untrusted data is a command of the store."""
    pair = type(command) is tuple and len(command) == 2
    return pair and command[0] in (FIND, *VERSIONS) and type(command[1]) is bytes


DOCUMENTS = StateMachine(
    empty=Store(),
    execute=execute,
    valid=valid,
    dump=dump,
    load=load,
    reads=frozenset(),
    writes=frozenset(),
    local=frozenset({FIND}),
    version=3,
    command_version=lambda command: VERSIONS.get(command[0], 1),
    value_version=_find_version,
    example=lambda text: (CHANGE, bson.encode({"insert": "example", "documents": [{"_id": text}], "$db": "test"})),
)
