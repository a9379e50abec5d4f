"""MongoDB's commands on the state machine of the replica set."""

import bson
import pytest

from impl.runtime.services.documents import store
from impl.runtime.services.documents.queries import Problem, matches, updated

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
        ({"$or": [{"n": 3}, {"owner.name": {"$in": ["x"]}}]}, {"$nor": [{"n": 2}]}),
    ],
)
def test_filters(selects, misses):
    assert matches(DOCUMENT, selects) and not matches(DOCUMENT, misses)


def test_updates():
    update = {"$inc": {"n": 1, "a.b": 2}, "$addToSet": {"tags": {"$each": ["b", "c"]}}, "$unset": {"x.y": 1}}
    assert updated(DOCUMENT, update) == DOCUMENT | {"n": 3, "a": {"b": 2}, "tags": ["a", "b", "c"]}
    assert updated(DOCUMENT, {"other": 1}) == {"_id": 1, "other": 1}
    for wrong in ({"$set": {"_id": 2}}, {"$inc": {"tags": 1}}, {"$rename": {"n": "m"}}):
        with pytest.raises(Problem):
            updated(DOCUMENT, wrong)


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
