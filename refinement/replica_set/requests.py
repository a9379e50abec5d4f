"""Random MongoDB commands on documents with the numbers `_id`, `n` and `a.m`, and the array of numbers `tags`."""

from random import Random
from typing import Any

Document = dict[str, Any]
IDS = 4
MALFORMED = {"q": {}, "u": {"$inc": {"n": "text"}}}
"""A statement that the front end refuses, in the middle of a batch."""


def random_fields(random: Random) -> Document:
    """Some of the fields other than `_id`."""
    tags = random.choices(range(4), k=random.randrange(4))
    fields = {"n": random.randrange(5), "a": {"m": random.randrange(4)}, "tags": tags}
    return {name: value for name, value in fields.items() if random.random() < 0.75}


def random_test(random: Random) -> Document:
    """A filter on one field."""
    field, number = random.choice(("_id", "n", "n", "a.m", "tags", "tags")), random.randrange(4)
    comparison = {random.choice(("$lt", "$lte", "$gt", "$gte", "$ne", "$eq")): number}
    tests: list[Any] = [number, number, None, comparison, comparison, comparison, {"$not": comparison}]
    tests += [{name: random.sample(range(4), 2)} for name in ("$in", "$nin")]
    tests += [{"$exists": number > 1}, {"$gt": number - 2, "$lt": number}]
    if field == "tags":
        tests += [{"$size": number}, {"$all": [number, 1]}, {"$elemMatch": {"$gt": number - 2, "$lt": number}}]
    return {field: random.choice(tests)}


def random_filter(random: Random) -> Document:
    """A filter of up to two tests."""
    pair = [{"n": random.randrange(4)}, {random.choice(("_id", "tags")): random.randrange(4)}]
    test = random_test(random)
    joined = {random.choice(("$and", "$or", "$nor")): pair}
    return random.choice(({}, {}, {"_id": random.randrange(IDS)}, test, test, test, test | pair[1], joined))


def random_update(random: Random) -> Document:
    """Operators on one or two fields."""
    update: Document = {}
    for field in random.sample(("n", "a.m", "tags"), random.randint(1, 2)):
        number = random.randrange(4)
        choices: list[tuple[str, Any]] = [("$unset", 1)]
        if field == "tags":
            choices += [("$pull", number), ("$pop", random.choice((-1, 1))), ("$set", [number, 1, number])]
            choices += [(name, one) for name in ("$push", "$addToSet") for one in (number, {"$each": [number, 1]})]
        else:
            choices += [(name, number) for name in ("$set", "$setOnInsert", "$min", "$max")]
            choices += [("$inc", 1), ("$inc", number - 2), ("$mul", number - 1)]
        operator, operand = random.choice(choices)
        update.setdefault(operator, {})[field] = operand
    return update


def random_statement(random: Random, many: bool) -> Document:
    """An update, a replacement or an upsert."""
    kind, key = random.random(), {"_id": random.randrange(IDS)}
    if kind < 0.3:
        # The new document gets the fields that the filter fixes, and no others.
        test = random.choice((1, 1, {"$eq": 2}, {"$ne": 1}, {"$gt": 1}, {"$nin": [0, 1]}, {"$exists": True}))
        query = key | random.choice(({}, {"n": test}, {"a.m": test}))
        return {"q": query, "u": random_update(random), "upsert": True}
    if kind < 0.4:
        return {"q": key, "u": random_fields(random) or {"n": 0}, "upsert": kind < 0.35}
    if kind < 0.43:
        return {"q": {}, "u": {"$set": key}}
    return {"q": random_filter(random), "u": random_update(random)} | ({"multi": True} if many else {})


def random_sort(random: Random) -> Document:
    """No `sort`, or one without ties."""
    return random.choice(({}, {"sort": {"n": 1, "_id": 1}}, {"sort": {"n": -1, "_id": 1}}))


def random_write(random: Random, many: bool) -> Document:
    """A write. With `many`, a statement may change several documents, and so cannot be retried."""
    kind, count = random.random(), range(random.choice((1, 1, 1, 2, 3)))
    ordered = {"ordered": False} if len(count) > 1 and random.random() < 0.5 else {}
    if kind < 0.2:
        documents = [{"_id": random.randrange(IDS), **random_fields(random)} for _ in count]
        return {"insert": "c", "documents": documents, **ordered}
    if kind < 0.3:
        return {"delete": "c", "deletes": [{"q": random_filter(random), "limit": 0 if many else 1}]}
    if kind < 0.35:
        return {"findAndModify": "c", "query": random_filter(random), "remove": True, **random_sort(random)}
    if kind < 0.55:
        one = random_statement(random, many=False)
        options = {"upsert": one.get("upsert", False), "new": kind < 0.45, **random_sort(random)}
        return {"findAndModify": "c", "query": one["q"], "update": one["u"], **options}
    updates = [random_statement(random, many) for _ in count]
    if len(updates) > 1 and random.random() < 0.3:
        updates.insert(1, MALFORMED)
    return {"update": "c", "updates": updates, **ordered}


def random_definition(random: Random) -> Document:
    """A command that creates an index, or drops the indexes or the collection."""
    field = random.choice(("n", "n", "a.m", "tags"))
    create = {"createIndexes": "c", "indexes": [{"key": {field: 1}, "name": field, "unique": field == "n"}]}
    commands: list[Document] = [create, {"dropIndexes": "c", "index": "*"}, {"drop": "c"}]
    return random.choices(commands, (8, 1, 1))[0]


def random_read(random: Random) -> Document:
    """A `find`, `count`, `distinct` or `aggregate`."""
    kind, query = random.random(), random_filter(random)
    page = {name: random.randint(1, 2) for name in ("skip", "limit") if random.random() < 0.2}
    if kind < 0.1:
        return {"count": "c", "query": query, **page}
    if kind < 0.2:
        return {"distinct": "c", "key": random.choice(("n", "tags")), "query": query}
    if kind < 0.3:
        stages = {"match": query, **random_sort(random), **page}
        return {"aggregate": "c", "pipeline": [{f"${name}": stage} for name, stage in stages.items()], "cursor": {}}
    options: tuple[Document, ...] = ({}, {}, {"batchSize": 1}, {"projection": {"n": random.randrange(2)}})
    return {"find": "c", "filter": query, **random_sort(random), **page, **random.choice(options)}
