"""What kazoo sees of the simulated ZooKeeper and of each fault."""

import time

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss

from pyspec.services import ZooKeeper
from tests.codecheck.services.driving import drive, driven, inject


def connect():
    client = KazooClient("service", timeout=6)
    client.start()
    return client


@driven(ZooKeeper())
def test_recipes(service):
    first = connect()
    second = connect()
    members = []
    first.ensure_path("/party")
    first.ChildrenWatch("/party", members.append)
    second.Party("/party", "second").join()
    with first.Lock("/lock"), first.Semaphore("/semaphore"):
        assert not second.Lock("/lock").acquire(blocking=False)
    first.LockingQueue("/queue").put(b"job")
    queue = second.LockingQueue("/queue")
    assert (queue.get(), queue.consume(), len(queue)) == (b"job", True, 0)
    assert (first.Counter("/n") + 2).value == 2
    assert all(result.get() for result in [first.exists_async("/n") for _ in range(300)])
    second.stop()
    time.sleep(1)
    assert list(map(len, members)) == [0, 1, 0]
    assert first.server_version() >= (3, 9)


@pytest.mark.parametrize("fault", [("disconnect", "app"), ("shut_down", 7)])
def test_a_session_outlives_its_connection_and_an_outage(fault):
    def use(service):
        client = connect()
        states = []
        client.add_listener(states.append)
        client.create("/mine", b"x", ephemeral=True)
        inject(service, *fault, wait=30)
        return states, service.read()

    assert drive(ZooKeeper(), use) == (["SUSPENDED", "CONNECTED"], {"/mine": b"x"})


@driven(ZooKeeper())
def test_a_session_expires_after_its_timeout_and_no_sooner(service):
    client = connect()
    states = []
    client.add_listener(states.append)
    client.create("/mine", ephemeral=True)
    service.sim.hold("app", "service")
    time.sleep(5.9)
    assert "/mine" in service.read()
    time.sleep(0.2)
    assert (service.read(), states) == ({}, ["SUSPENDED"])
    service.sim.release("app", "service")
    time.sleep(10)
    assert states == ["SUSPENDED", "LOST", "CONNECTED"]
    assert service.effects == {"session_expiry": 1}


@driven(ZooKeeper())
def test_a_lost_reply_leaves_its_znode(service):
    client = connect()
    inject(service, "lose_reply", "app", 0)
    with pytest.raises(ConnectionLoss):
        client.create("/n", sequence=True)
    assert len(service.read()) == 1


@pytest.mark.parametrize(
    "catch_up", [lambda zk: zk.sync("/"), lambda zk: zk.create("/other"), lambda zk: time.sleep(3)]
)
def test_a_read_is_stale_until_a_sync_or_write(catch_up):
    def use(service):
        writer = connect()
        reader = connect()
        events = []
        inject(service, "lag", 3)
        writer.create("/n")
        assert writer.exists("/n")
        assert not reader.exists("/n", watch=events.append)
        catch_up(reader)
        assert reader.exists("/n")
        time.sleep(0.1)
        assert [event.type for event in events] == ["CREATED"]
        assert service.effects == {"stale_read": 1}

    drive(ZooKeeper(servers=49), use)


@driven(ZooKeeper())
def test_watchers_and_listeners_are_called_in_the_same_order_in_every_run(service):
    zk = KazooClient(service.url)
    calls = []
    callbacks = [lambda _, number=number: calls.append(number) for number in range(30)]
    for callback in callbacks:
        zk.add_listener(callback)
    zk.start()
    zk.create("/a")
    for callback in callbacks:
        zk.get("/a", watch=callback)
        zk.get_children("/a", watch=callback)
    zk.delete("/a")
    time.sleep(1)
    assert calls == 3 * list(range(30))
