"""The positional operator: `$` in the path of an update stands for the first element that the filter matches."""

from typing import Any

from impl.replica_set.documents import queries
from impl.replica_set.documents.queries import Document, not_offered

POSITIVE_TESTS = frozenset({*queries.COMPARE, "$in", "$elemMatch", "$regex"})


def fill_in_positions(update: Any, query: Document, document: Document) -> Any:
    """Return the update of a matching document, with a number for each `$` that the filter determines."""
    if not queries.UNLOGGED.get() or not queries.operators(update):
        return update
    return {
        name: {_fill_in(path, query, document): value for path, value in changes.items()}
        for name, changes in update.items()
    }


def _fill_in(path: str, query: Document, document: Document) -> str:
    parts = path.split(".")
    if "$" not in parts:
        return path
    depth = parts.index("$")
    conditions = [name for name in query if name in queries.LOGIC or _meets_array(document, name)]
    array = queries.read_field(document, parts[:depth])
    if not conditions or not isinstance(array, list):
        return path
    # With several conditions on arrays, MongoDB does not define which one gives the position.
    tested = conditions[0].split(".")
    tests = queries.read_tests(query[conditions[0]])
    is_plain = tested[:depth] == parts[:depth] and not any(map(str.isdecimal, tested))
    if len(conditions) == len(tests) == 1 and tests.keys() <= POSITIVE_TESTS and is_plain:
        for place, item in enumerate(array):
            if queries.matches({"array": [item]}, {".".join(["array", *tested[depth:]]): tests}):
                return ".".join([*parts[:depth], str(place), *parts[depth + 1 :]])
    raise not_offered("the operator $ without exactly one positive condition on an array")


def _meets_array(value: Any, path: str) -> bool:
    for name in path.split("."):
        if isinstance(value, dict):
            value = value.get(name)
    return isinstance(value, list)
