"""Each row of the table of faults takes effect, and is in the manual."""

import socket
import sqlite3
import threading
import time
from contextlib import closing
from functools import partial

import pymongo
import pytest
import redis
from kazoo.client import KazooClient

from pyspec.codecheck.faults import FAULT_ROWS, NODE_FAULTS
from pyspec.codecheck.searching.search import attempt, prepared, search
from pyspec.services import MongoDB, Redis, ZooKeeper
from tests.codecheck.conftest import plain
from tests.codecheck.planted import EXAMPLE
from tests.codecheck.services.conftest import _keep_no_logs  # noqa: F401 - a fixture

DEPLOYMENTS = (Redis(), Redis(replicas=0), MongoDB(), ZooKeeper())


def start_node(self, me):
    me.on_message = me.on_link = lambda *_: None
    me.socket = socket.socket(type=socket.SOCK_DGRAM)
    me.socket.bind(me.addresses[me.name])
    return me


def use_node(self, me, random):
    def send():
        me.send(me.peers[0], time.time())
        me.socket.sendto(b"hello", me.addresses[me.peers[0]])

    threading.Thread(target=send).start()
    threading.Thread(target=send).start()
    with closing(sqlite3.connect(f"{me.folder}/data")) as database:
        database.execute(f"pragma user_version = {random.getrandbits(20)}")


def start_redis(self, me):
    return partial(redis.Redis().set, "lock", 1, ex=2)


def start_mongodb(self, me):
    items = pymongo.MongoClient(w=1, readPreference="secondary").shop.items
    return lambda: (items.insert_one({}), items.count_documents({}))


def start_zookeeper(self, me):
    tree = KazooClient()
    tree.start()
    return partial(tree.set, "/", b"")


@pytest.mark.parametrize("fault", FAULT_ROWS)
def test_each_fault_takes_effect(fault):
    if fault in NODE_FAULTS:
        faults = [fault, "loss"] if fault == "unreliable_send" else [fault]
        cls = plain({"start": start_node, "client": use_node}, nodes=2, faults=faults, steps=30)
    else:
        deployment = next(deployment for deployment in DEPLOYMENTS if fault in deployment.faults)
        start = {"redis": start_redis, "mongodb": start_mongodb, "zookeeper": start_zookeeper}[deployment.kind]
        members = {"start": start, "client": lambda self, use, random: use()}
        cls = plain(members, services={"service": deployment}, faults=[fault], steps=100)

    def go_on(totals):
        return totals.runs < 60 and not totals.reach.effects[fault]

    totals = search(prepared(cls), lambda plan: partial(attempt, cls, plan), 0, [1], go_on)
    assert totals.reach.effects[fault]


def test_each_fault_of_a_deployment_has_a_row():
    assert {fault for deployment in DEPLOYMENTS for fault in deployment.faults} == FAULT_ROWS.keys() - set(NODE_FAULTS)


def test_each_fault_is_in_the_manual():
    for fault in FAULT_ROWS:
        page = "adapters.md" if fault in NODE_FAULTS else "services.md"
        assert f"`{fault}`" in (EXAMPLE.parents[1] / page).read_text()
