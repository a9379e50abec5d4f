"""Indexes of a collection. A unique one refuses a second document with the same key; none makes a query faster."""

from dataclasses import dataclass, replace
from itertools import product
from typing import Any

from immutables import Map

from impl.replica_set.documents import queries
from impl.replica_set.documents.queries import Document, Problem, not_offered
from impl.shared.sessions import NONE

PRIMARY = {"v": 2, "key": {"_id": 1}, "name": "_id_"}


@dataclass(frozen=True, slots=True)
class Index:
    """Its fields with their directions. Of a unique one: the keys that are `taken`."""

    name: str
    fields: tuple[tuple[str, int], ...]
    unique: bool
    taken: Map[Any, None] = NONE

    @property
    def described(self) -> Document:
        """As `listIndexes` tells it."""
        return {"v": 2, "key": dict(self.fields), "name": self.name} | ({"unique": True} if self.unique else {})

    def keys(self, document: Document | None) -> set[Any]:
        """An array has a key for each element; an absent field counts as null."""
        if document is None or not self.unique:
            return set()
        ranks = [set(queries.ranks(document, name)) or {(-1, 0)} for name, _ in self.fields]
        if sum([len(some) > 1 for some in ranks]) > 1:
            raise not_offered("a unique index on several arrays")
        return set(product(*ranks))

    def moved(self, old: Document | None, new: Document | None) -> "Index":
        """After a document has come, changed or gone."""
        taken = self.taken
        for key in self.keys(old):
            taken = taken.delete(key)
        for key in self.keys(new):
            if key in taken:
                raise Problem(f"E11000 duplicate key error index: {self.name}", 11000)
            taken = taken.set(key, None)
        return replace(self, taken=taken)

    def filled(self, documents: list[Document]) -> "Index":
        """With the documents that are there."""
        index = self
        for document in documents:
            index = index.moved(None, document)
        return index


def index_of(asked: Document) -> Index:
    """What `createIndexes` asks for."""
    for option in sorted(asked.keys() - {"key", "name", "unique", "background", "v"}):
        raise not_offered(f"an index with {option}")
    if not asked["key"] or not all(direction in (1, -1) for direction in asked["key"].values()):
        raise not_offered("an index that is neither ascending nor descending")
    fields = tuple([(name, int(direction)) for name, direction in asked["key"].items()])
    return Index(str(asked["name"]), fields, bool(asked.get("unique")))
