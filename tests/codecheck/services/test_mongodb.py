"""What pymongo sees of the simulated replica set and of each fault."""

import time

import pymongo
import pytest
from pymongo.errors import AutoReconnect, DuplicateKeyError, WTimeoutError

from pyspec.services import MongoDB
from tests.codecheck.services.driving import drive, driven, inject, list_faults


def connect(**options):
    return pymongo.MongoClient("service", **options).shop.items


@pytest.mark.parametrize("members", [1, 3])
def test_unique_and_ttl_indexes(members):
    def use(service):
        locks = connect()
        locks.create_index("name", unique=True)
        locks.create_index("taken", expireAfterSeconds=70, sparse=True)
        locks.update_one({"name": "a"}, {"$currentDate": {"taken": True}}, upsert=True)
        time.sleep(69)
        with pytest.raises(DuplicateKeyError):
            locks.insert_one({"name": "a"})
        time.sleep(62)
        assert service.read() == {"shop.items": []}

    drive(MongoDB(members=members), use)


@driven(MongoDB())
async def test_asyncio(service):
    async with pymongo.AsyncMongoClient(service.url) as client:
        await client.shop.items.insert_many([{"n": n} for n in range(5)])
        assert [item["n"] async for item in client.shop.items.find(batch_size=2).sort("_id")] == [0, 1, 2, 3, 4]


@driven(MongoDB())
def test_a_retryable_write_takes_effect_once(service):
    inject(service, "lose_reply", "app", 0)
    connect().update_one({"_id": 1}, {"$inc": {"n": 1}}, upsert=True)
    assert service.effects == {"lost_reply": 1, "retried_write": 1}
    inject(service, "lose_reply", "app", 0)
    with pytest.raises(AutoReconnect):
        connect(retryWrites=False).update_one({"_id": 1}, {"$inc": {"n": 1}})
    assert service.read() == {"shop.items": [{"_id": 1, "n": 2}]}


@driven(MongoDB())
def test_a_driver_waits_for_the_next_primary(service):
    items = connect(w=1)
    items.insert_one({"_id": 1})
    inject(service, "step_down", 3)
    items.insert_one({"_id": 2})
    assert 3 < service.sim.now < 5
    assert items.count_documents({}) == 2


@pytest.mark.parametrize(
    ("options", "kept"),
    [
        ({"w": 1}, False),
        ({}, True),
        ({"w": 2}, True),
        ({"w": 3}, True),
        ({"w": 1, "readConcernLevel": "majority"}, True),
        ({"w": 1, "readConcernLevel": "linearizable"}, True),
    ],
)
def test_only_what_no_majority_has_is_rolled_back(options, kept):
    def use(service):
        items = connect(**options)
        items.insert_one({"_id": 1})
        assert items.find_one()
        inject(service, "roll_back", 8, 1)
        assert bool(items.find_one()) == kept
        assert ("rollback: `insert items [{_id: 1}] w=1` was rolled back" in list_faults(service)) != kept

    drive(MongoDB(), use)


@driven(MongoDB())
def test_a_secondary_is_stale_but_not_within_a_causal_session(service):
    items = connect(readPreference="secondary", readConcernLevel="majority")
    inject(service, "lag", 4)
    with items.database.client.start_session() as session:
        items.insert_one({"_id": 1}, session=session)
        assert items.find_one() is None
        with pytest.raises(WTimeoutError):
            connect(w=3, wTimeoutMS=100).insert_one({})
        assert items.find_one(session=session)
    assert service.effects == {"stale_read": 1}


@driven(MongoDB())
def test_the_ids_of_upserted_documents_grow(service):
    items = connect()
    ids = [items.update_one({"n": n}, {"$set": {"a": 1}}, upsert=True).upserted_id for n in range(8)]
    assert ids == sorted(ids)


@driven(MongoDB())
def test_a_replacement_modifies_unless_it_is_the_stored_document_byte_for_byte(service):
    """The counts are those of MongoDB 8.3.7."""
    items = connect()
    items.insert_one({"_id": 1, "b": 2})
    replacements = [{"b": 2}, {"_id": 1, "b": 2}, {"b": 2, "_id": 1}]
    assert [items.replace_one({"_id": 1}, one).modified_count for one in replacements] == [1, 0, 1]
    assert items.update_one({"_id": 1}, {"$set": {"b": 2}}).modified_count == 0
