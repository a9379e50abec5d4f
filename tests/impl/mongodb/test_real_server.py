"""The replica set against MongoDB: the same random commands, and the same clients."""

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pymongo
import pytest
from pymongo.errors import OperationFailure

from tests import sweeps
from tests.impl import real_servers
from tests.impl.live import Live, running
from tests.impl.mongodb import scripts

pytestmark = pytest.mark.processes

PASSWORD = "sésame,\u00a0ouvre=toi"
"""SASLprep changes its space."""


@pytest.fixture(scope="module")
def live(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Live]:
    with running(tmp_path_factory.mktemp("replica_set"), "replica_set", 1, password=PASSWORD) as found:
        yield found


def driver(live: Live, password: str | None = PASSWORD, **options: str) -> pymongo.MongoClient:
    login = {"username": "me,=", "password": password} if password else {}
    return pymongo.MongoClient(list(live.plan.clients.values()), replicaSet="rs0", **login, **options)


def test_the_replies_are_those_recorded_from_mongodb(live: Live) -> None:
    with driver(live) as client:
        pairs = zip(scripts.SEEDS, real_servers.recorded(scripts.RECORDED), strict=True)
        equal = sum(scripts.compared(seed, scripts.replies(client, seed), real) for seed, real in pairs)
    assert equal > 9 * len(scripts.SEEDS), "few commands are refused"


@pytest.mark.parametrize(
    ("password", "options", "code"),
    [(None, {}, 13), ("wrong", {}, 18), (PASSWORD, {"authMechanism": "SCRAM-SHA-1"}, 334)],
)
def test_pymongo_needs_the_password(live: Live, password: str | None, options: dict[str, str], code: int) -> None:
    with driver(live, password, **options) as client, pytest.raises(OperationFailure) as failure:
        client.shop.items.find_one()
    assert failure.value.code == code


@pytest.fixture(scope="module")
def real(tmp_path_factory: pytest.TempPathFactory) -> Iterator[pymongo.MongoClient]:
    with real_servers.mongodb(tmp_path_factory.mktemp("mongodb")) as address, pymongo.MongoClient(address) as client:
        yield client


@pytest.mark.slow
def test_the_replies_are_those_of_mongodb(live: Live, real: pymongo.MongoClient) -> None:
    seeds = sweeps.choose_seeds("real_mongodb")
    with driver(live) as client:
        equal = sum(
            scripts.compared(seed, scripts.replies(client, seed), scripts.replies(real, seed), is_cluster=True)
            for seed in seeds
        )
    print(equal, "equal replies")
    assert equal > 9 * len(seeds), "few commands are refused"


def work_through_a_queue(client: pymongo.MongoClient) -> list[object]:
    """For two minutes, add and take jobs in one session, and read on in one cursor. Return all results."""
    jobs, results = client.queue.jobs, []
    jobs.create_index("number", unique=True)
    client.queue.pages.insert_many([{"_id": number} for number in range(400)])
    with client.start_session() as session, client.queue.pages.find(batch_size=20, session=session) as pages:
        for page in pages:
            number = page["_id"]
            jobs.update_one({"number": number * 7 % 100}, {"$inc": {"asked": 1}}, upsert=True, session=session)
            taken = jobs.find_one_and_update(
                {"asked": {"$gt": 1}}, {"$inc": {"asked": -2}}, {"_id": 0}, [("number", -1)], session=session
            )
            results.append([number, taken, jobs.count_documents({"asked": 0}, session=session)])
            time.sleep(0.3)
    return results


@pytest.mark.slow
def test_a_client_that_works_for_minutes_gets_the_same_results(real: pymongo.MongoClient, tmp_path: Path) -> None:
    with running(tmp_path, "replica_set", password=PASSWORD) as live, driver(live) as client:
        with ThreadPoolExecutor(2) as pool:
            ours, theirs = pool.map(work_through_a_queue, (client, real))
        assert ours == theirs and len(ours) == 400
