"""The supported stages of MongoDB's `aggregate`. Their expressions are limited to constants and fields."""

from collections.abc import Callable, Iterator
from typing import Any

import bson
from bson import Int64

from impl.replica_set.documents import queries
from impl.replica_set.documents.queries import ABSENT, NUMBER, Document, Problem, not_offered, rank

MOST_BYTES = 100 << 20
"""The size of all values that the `$group` and `$unwind` stages of one pipeline may produce."""
DEEPEST = 200


class Budget:
    """Bounds what a pipeline produces. Values are shared, so a few stages could describe more than memory holds."""

    def __init__(self) -> None:
        self._left = MOST_BYTES

    def spend(self, value: Any) -> Any:
        """Count a value's approximate size, and return the value. Raises Problem beyond the limits."""
        stack = [(value, 0)]
        while stack:
            part, depth = stack.pop()
            if isinstance(part, dict):
                self._left -= sum(map(len, part))
                part = list(part.values())
            if isinstance(part, list):
                stack += [(inner, depth + 1) for inner in part]
            elif isinstance(part, str | bytes):
                self._left -= len(part)
            elif type(part) not in queries.SCALARS:
                self._left -= len(bson.encode({"": part}))
            self._left -= 16
            if self._left < 0:
                raise Problem(f"the pipeline produces more than {MOST_BYTES} bytes", 292)
            if depth > DEEPEST:
                raise Problem(f"the pipeline produces a value that is nested deeper than {DEEPEST} levels", 15)
        return value


def evaluated(expression: Any, document: Document) -> Any:
    """Evaluate an expression: a field path such as `"$a.b"`, a document of expressions, or a constant."""
    if queries.operators(expression) or isinstance(expression, list):
        raise not_offered(f"the expression {expression}")
    if isinstance(expression, dict):
        values = {name: evaluated(one, document) for name, one in expression.items()}
        return {name: value for name, value in values.items() if value is not ABSENT}
    if not (isinstance(expression, str) and expression.startswith("$")):
        return expression
    value: Any = document
    for name in expression[1:].split("."):
        if isinstance(value, list) or name.startswith("$"):
            raise not_offered(f"the path {expression} with a variable, or through an array,")
        value = value.get(name, ABSENT) if isinstance(value, dict) else ABSENT
    return value


def _numbers(values: list[Any]) -> list[Any]:
    return [one for one in values if queries.is_number(one)]


def _sum(values: list[Any]) -> Any:
    """Add the numbers. The sum has the widest of their types, or is a double if it overflows a long."""
    numbers = _numbers(values)
    total = sum(numbers)
    if isinstance(total, float) or not -(1 << 63) <= total < 1 << 63:
        return float(total)
    return Int64(total) if Int64 in map(type, numbers) else total


def _present(values: list[Any]) -> list[Any]:
    return [one for one in values if one is not ABSENT]


def _or_null(value: Any) -> Any:
    return None if value is ABSENT else value


def _extreme(choose: Callable[..., Any]) -> Callable[[list[Any]], Any]:
    return lambda values: choose([one for one in _present(values) if one is not None], key=rank, default=None)


ACCUMULATORS: dict[str, Callable[[list[Any]], Any]] = {
    "$sum": _sum,
    "$avg": lambda values: sum(numbers) / len(numbers) if (numbers := _numbers(values)) else None,
    "$min": _extreme(min),
    "$max": _extreme(max),
    "$first": lambda values: _or_null(values[0]),
    "$last": lambda values: _or_null(values[-1]),
    "$push": _present,
    "$addToSet": lambda values: queries.distinct(_present(values)),
}


def _grouped(found: list[Document], group: Document, budget: Budget) -> Iterator[Document]:
    fields = [(name, *only) for name, how in group.items() if name != "_id" for (only,) in [how.items()]]
    for _, accumulator, _ in fields:
        if accumulator not in ACCUMULATORS:
            raise not_offered(accumulator)
    groups: dict[Any, tuple[Any, list[Document]]] = {}
    for one in found:
        key = _or_null(budget.spend(evaluated(group["_id"], one)))
        if key == {} and isinstance(group["_id"], dict) and len(group["_id"]) == 1:
            key = dict.fromkeys(group["_id"])  # as in MongoDB, a key's only field is null if it is missing
        groups.setdefault(rank(key), (key, []))[1].append(one)
    for key, members in groups.values():
        yield {"_id": key} | {
            name: ACCUMULATORS[accumulator]([budget.spend(evaluated(expression, one)) for one in members])
            for name, accumulator, expression in fields
        }


def _unwound(found: list[Document], path: Any, budget: Budget) -> Iterator[Document]:
    if not isinstance(path, str) or not path.startswith("$"):
        raise not_offered("$unwind of anything but a field")
    for one in found:
        value = _or_null(evaluated(path, one))
        if value is None:
            continue
        items = value if isinstance(value, list) else [value]
        for item in items:
            yield budget.spend(queries.updated({"": one}, {"$set": {"." + path[1:]: item}})[""])  # `_id` may change too


def _at_least(least: int, count: Any) -> int:
    if rank(count)[0] != NUMBER or count < least:
        raise Problem(f"{count!r} is not a number of {least} or more")
    return int(count)


STAGES: dict[str, Callable[..., Any]] = {
    "$match": lambda found, query: [one for one in found if queries.matches(one, query)],
    "$sort": queries.ordered,
    "$skip": lambda found, count: found[_at_least(0, count) :],
    "$limit": lambda found, count: found[: _at_least(1, count)],
    "$project": lambda found, fields: [queries.projected(one, fields) for one in found],
    "$count": lambda found, name: [{name: len(found)}] if found else [],
    "$unwind": _unwound,
    "$group": _grouped,
}


def aggregated(found: list[Document], pipeline: list[Document]) -> list[Document]:
    """The documents after all stages."""
    budget = Budget()
    for ((name, argument),) in map(dict.items, pipeline):
        if name not in STAGES:
            raise not_offered(name)
        stage = STAGES[name]
        found = list(stage(found, argument, budget) if name in ("$group", "$unwind") else stage(found, argument))
    return found
