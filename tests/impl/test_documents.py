"""MongoDB's commands on the state machine of the replica set."""

import bson
import pytest

from impl.replica_set.documents import store
from impl.replica_set.documents.queries import Problem, matches, updated

DOCUMENT = {"_id": 1, "n": 2, "tags": ["a", "b"], "parts": [{"size": 1}, {"size": 5}], "owner": {"name": "x"}}


def run(held, time=0, **command):
    held, (answer,) = store.execute(held, ((store.CHANGE, bson.encode(command | {"$db": "test"})),), time, None)
    return held, bson.decode(answer)


@pytest.mark.parametrize(
    ("selects", "misses"),
    [
        ({"_id": 1.0}, {"_id": True}),
        ({"n": {"$gt": 1, "$lte": 2}}, {"n": {"$lt": "a"}}),
        ({"tags": "a"}, {"tags": {"$ne": "a"}}),
        ({"tags": ["a", "b"]}, {"tags": ["b", "a"]}),
        ({"parts.size": 5}, {"parts.0.size": 5}),
        ({"absent": None}, {"absent": {"$exists": True}}),
        ({"tags": {"$all": ["b", "a"], "$size": 2}}, {"tags": {"$not": {"$size": 2}}}),
        ({"parts": {"$elemMatch": {"size": {"$gt": 1}}}}, {"parts": {"$elemMatch": {"size": {"$gt": 1, "$lt": 5}}}}),
        ({"owner": {"$gt": {"z": 1}}}, {"owner": {"$gt": {"a": True}}}),
        ({"$or": [{"n": 3}, {"owner.name": {"$in": ["x"]}}]}, {"$nor": [{"n": 2}]}),
    ],
)
def test_filters(selects, misses):
    assert matches(DOCUMENT, selects) and not matches(DOCUMENT, misses)


def test_updates():
    update = {"$inc": {"n": 1, "a.b": 2}, "$addToSet": {"tags": {"$each": ["b", "c"]}}, "$unset": {"x.y": 1}}
    assert updated(DOCUMENT, update) == DOCUMENT | {"n": 3, "a": {"b": 2}, "tags": ["a", "b", "c"]}
    assert updated(DOCUMENT, {"other": 1}) == {"_id": 1, "other": 1}
    update = {"$mul": {"n": 3}, "$pop": {"tags": -1}, "$pull": {"parts": {"size": {"$gt": 2}}, "absent": 1}}
    assert updated(DOCUMENT, update) == DOCUMENT | {"n": 6, "tags": ["b"], "parts": [{"size": 1}]}
    for wrong in ({"$set": {"_id": 2}}, {"$inc": {"tags": 1}}, {"$rename": {"n": "m"}}):
        with pytest.raises(Problem):
            updated(DOCUMENT, wrong)


def test_sums_and_distinct_values():
    held, _ = run(store.Store(), insert="c", documents=[DOCUMENT, {"_id": 2, "n": 5, "tags": "a"}, {"_id": 3}])
    group = {"_id": "$tags", "sum": {"$sum": "$n"}, "ids": {"$push": "$_id"}}
    assert run(held, aggregate="c", pipeline=[{"$unwind": "$tags"}, {"$group": group}])[1]["found"] == [
        {"_id": "a", "sum": 7, "ids": [1, 2]},
        {"_id": "b", "sum": 2, "ids": [1]},
    ]
    assert run(held, distinct="c", key="tags")[1]["values"] == ["a", "b"]
    assert run(held, aggregate="c", pipeline=[{"$group": {"_id": {"$add": [1]}}}])[1]["code"] == 115


def test_a_unique_index_refuses_a_second_key_also_after_a_snapshot():
    held, _ = run(store.Store(), insert="c", documents=[DOCUMENT, {"_id": 2, "n": 2}])
    on_n, on_tags = ({"key": {name: 1}, "name": name, "unique": True} for name in ("n", "tags"))
    assert run(held, createIndexes="c", indexes=[on_tags, on_n])[0] == held
    held, _ = run(held, createIndexes="c", indexes=[on_tags])
    assert store.load(b"".join(store.dump(held, True))) == held
    for taken in ({"tags": "b"}, {}):
        assert run(held, insert="c", documents=[taken])[1]["writeErrors"][0]["code"] == 11000
    held, _ = run(held, update="c", updates=[{"q": {"_id": 1}, "u": {"$pop": {"tags": 1}}}])
    assert run(held, insert="c", documents=[{"tags": "b"}])[1]["n"] == 1
    assert not run(held, drop="c")[0].indexes


def test_a_write_that_is_sent_again_gets_its_first_answer_also_after_a_snapshot():
    write = {"insert": "c", "documents": [{"_id": 1}, {"_id": 1}, {"_id": 2}], "lsid": {"id": 7}}
    held, answer = run(store.Store(), **write, txnNumber=2)
    assert answer["n"] == 1 and [error["code"] for error in answer["writeErrors"]] == [11000]
    assert run(store.load(b"".join(store.dump(held, True))), **write, txnNumber=2) == (held, answer)
    assert run(held, **write, txnNumber=1)[1]["code"] == 225
    assert not run(held, 31 * 60_000, count="c")[0].sessions


@pytest.mark.parametrize("wrong", [{"documents": [{"_id": 1}, 5]}, {}, {"documents": [{}], "autocommit": False}])
def test_a_command_that_is_refused_changes_nothing(wrong):
    held, answer = run(store.Store(), insert="c", **wrong)
    assert held == store.Store() and not answer["ok"]
