"""Indexes of a collection. They enforce uniqueness, and find the documents in which a field equals a value."""

from dataclasses import dataclass, replace
from itertools import product
from typing import Any

from impl.replica_set.documents import queries
from impl.replica_set.documents.queries import Document, Problem, index_key, not_offered
from impl.shared.sessions import NONE
from pyspec.runtime.core.maps import Map

PRIMARY = {"v": 2, "key": {"_id": 1}, "name": "_id_"}


@dataclass(frozen=True, slots=True)
class Index:
    """An index: its fields with their directions and, if it is unique, the keys that are `taken`.

    `holders` has, for each of the fields and each of its values, the `_id` keys of the documents with that value.
    """

    name: str
    fields: tuple[tuple[str, int], ...]
    unique: bool
    taken: Map[Any, None] = NONE
    holders: Map[tuple[str, Any], Map[Any, None]] = NONE
    covered: Document | None = None  #: a filter, if only some documents must be unique; never stored

    @property
    def described(self) -> Document:
        """The index as `listIndexes` reports it."""
        return {"v": 2, "key": dict(self.fields), "name": self.name} | ({"unique": True} if self.unique else {})

    def keys(self, document: Document | None) -> set[Any]:
        """Return a document's unique keys. An array has one for each element, and an absent field counts as null."""
        if document is None or not self.unique:
            return set()
        if self.covered is not None and not queries.matches(document, self.covered):
            return set()
        ranks = [set(map(queries.unique_key, _indexed(document, name))) or {(-1, 0)} for name, _ in self.fields]
        if sum([len(some) > 1 for some in ranks]) > 1:
            raise not_offered("a unique index on several arrays")
        return set(product(*ranks))

    def moved(self, old: Document | None, new: Document | None) -> Index:
        """Return the index after a document is inserted, updated or deleted. Raises Problem on a duplicate key."""
        taken = self.taken
        for key in self.keys(old):
            taken = taken.delete(key)
        for key in self.keys(new):
            if key in taken:
                values = [
                    next((item for item in _indexed(new or {}, name) if index_key(item) == part), None)
                    for (name, _), part in zip(self.fields, key)
                ]
                raise describe_duplicate(f"index: {self.name}", dict(self.fields), values)
            taken = taken.set(key, None)
        holders, before, after = self.holders, self._entries(old), self._entries(new)
        for value, owner in before - after:
            rest = holders[value].delete(owner)
            holders = holders.set(value, rest) if rest else holders.delete(value)
        for value, owner in after - before:
            holders = holders.set(value, holders.get(value, NONE).set(owner, None))
        return replace(self, taken=taken, holders=holders)

    def _entries(self, document: Document | None) -> set[tuple[tuple[str, Any], Any]]:
        if document is None:
            return set()
        owner = index_key(document["_id"])
        return {((name, index_key(item)), owner) for name, _ in self.fields for item in _indexed(document, name)}

    def filled(self, documents: list[Document]) -> Index:
        """Return the index with these documents added."""
        index = self
        for document in documents:
            index = index.moved(None, document)
        return index


def describe_duplicate(place: str, pattern: Document, values: list[Any]) -> Problem:
    """Return a DuplicateKey error. The reply to a logged write is stored, so it gains no fields."""
    problem = Problem(f"E11000 duplicate key error {place}", 11000)
    if queries.UNLOGGED.get():
        key = {name: None if value is queries.ABSENT else value for name, value in zip(pattern, values)}
        problem.fields |= {"keyPattern": pattern, "keyValue": key}
    return problem


def _indexed(document: Document, name: str) -> list[Any]:
    """Return a field's values as version 1 finds them, because commands of both versions share an index."""
    with queries.version(1):
        return queries.items(document, name)


def index_of(asked: Document) -> Index:
    """Build an index from its description in `createIndexes`."""
    covered = None
    if queries.UNLOGGED.get():
        asked = dict(asked)
        covered = asked.pop("partialFilterExpression", None)
        if asked.pop("sparse", False):
            covered = {"$or": [{name: {"$exists": True}} for name in asked["key"]]}
    for option in sorted(asked.keys() - {"key", "name", "unique", "background", "v"}):
        raise not_offered(f"an index with {option}")
    if not asked["key"] or not all(direction in (1, -1) for direction in asked["key"].values()):
        raise not_offered("an index that is neither ascending nor descending")
    fields = tuple([(name, int(direction)) for name, direction in asked["key"].items()])
    return Index(str(asked["name"]), fields, bool(asked.get("unique")), covered=covered)
