"""A real cluster of Zab, driven by kazoo: what ZooKeeper's clients rely on, also while nodes are killed."""

import socket
import struct
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from impl.zab.front import jute
from pyspec.runtime.processes import plan
from tests.impl.live import Live, running
from tests.waiting import WAIT_LIMIT, until

kazoo = pytest.importorskip("kazoo.client", reason="kazoo is not installed: pip install kazoo")
from kazoo import exceptions as errors  # noqa: E402
from kazoo.security import make_digest_acl  # noqa: E402

pytestmark = pytest.mark.processes


@pytest.fixture(scope="module")
def live(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Live]:
    """One cluster for all tests."""
    with running(tmp_path_factory.mktemp("zab"), "zab") as found:
        yield found


@pytest.fixture
def connect(live: Live) -> Iterator[Callable[..., Any]]:
    """Makes clients, of one node or of all."""
    clients = []

    def connected(*nodes: str, **options: Any) -> Any:
        client = kazoo.KazooClient(",".join(live.plan.clients[node] for node in nodes or live.nodes), **options)
        clients.append(client)
        client.start(15)
        return client

    yield connected
    for client in clients:
        client.stop()
        client.close()


def test_nodes_versions_and_transactions(connect: Callable[..., Any]) -> None:
    a, b = connect("n1"), connect("n2")
    a.create("/plain", b"1")
    assert a.set("/plain", b"2", version=0).version == 1
    with pytest.raises(errors.BadVersionError):
        a.set("/plain", b"3", version=0)
    with pytest.raises(errors.NodeExistsError):
        b.create("/plain")
    assert [a.create("/plain/s-", sequence=True) for _ in range(2)] == ["/plain/s-0000000000", "/plain/s-0000000001"]
    with pytest.raises(errors.NotEmptyError):
        a.delete("/plain")
    wrong = a.transaction()
    wrong.create("/plain/t")
    wrong.check("/plain", 7)
    assert list(map(type, wrong.commit())) == [errors.RolledBackError, errors.BadVersionError]
    right = a.transaction()
    right.create("/plain/t")
    right.delete("/plain/s-0000000000")
    assert right.commit() == ["/plain/t", True]
    b.sync("/plain")
    assert sorted(b.get_children("/plain")) == ["s-0000000001", "t"]


def test_a_watch_fires_once_on_the_next_change(connect: Callable[..., Any]) -> None:
    a, b, seen = connect("n1"), connect("n2"), []
    a.create("/watched")
    b.sync("/watched")
    b.get("/watched", watch=lambda event: seen.append(event.type))
    b.get_children("/watched", watch=lambda event: seen.append(event.type))
    assert b.exists("/watched/x", watch=lambda event: seen.append(event.type)) is None
    a.set("/watched", b"1")
    a.set("/watched", b"2")
    a.create("/watched/x")
    until(lambda: len(seen) == 3)
    assert sorted(seen) == ["CHANGED", "CHILD", "CREATED"]


def test_access_control_lists_are_enforced(connect: Callable[..., Any]) -> None:
    a, b = connect(auth_data=[("digest", "me:secret")]), connect()
    a.create("/mine", b"1", acl=[make_digest_acl("me", "secret", all=True)])
    b.sync("/mine")
    with pytest.raises(errors.NoAuthError):
        b.get("/mine")
    with pytest.raises(errors.NoAuthError):
        b.set("/mine", b"2")
    assert a.get("/mine")[0] == b"1"


def test_a_session_outlives_the_leader(live: Live, connect: Callable[..., Any]) -> None:
    client = connect(timeout=10)
    client.create("/still", ephemeral=True)
    session, leader = client.client_id, live.leader()
    live.kill(leader)
    client.retry(client.ensure_path, "/after")
    live.start(leader)
    client.retry(client.sync, "/still")
    assert client.client_id == session and client.retry(client.exists, "/still")


DOOMED = """
import sys, time
from kazoo.client import KazooClient
client = KazooClient(sys.argv[1], timeout=4)
client.start(15)
print(client.create("/mortal", ephemeral=True), flush=True)
time.sleep(60)
"""


def test_a_session_ends_some_time_after_its_client(live: Live, connect: Callable[..., Any]) -> None:
    client = connect()
    command = [sys.executable, "-c", DOOMED, live.plan.clients["n1"]]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as doomed:
        assert doomed.stdout is not None and doomed.stdout.readline() == "/mortal\n"
        doomed.kill()
    client.sync("/mortal")
    assert client.exists("/mortal")
    until(lambda: client.exists("/mortal") is None)


def test_what_was_acknowledged_survives_kills_of_all(live: Live, connect: Callable[..., Any]) -> None:
    client, done = connect(timeout=4), set[int]()
    client.retry(client.ensure_path, "/kept")
    ended = threading.Event()

    def write() -> None:
        number = 0
        while not ended.is_set():
            try:
                client.create(f"/kept/{number}")
                done.add(number)
            except errors.KazooException, client.handler.timeout_exception:
                pass  # the outcome is unknown
            number += 1

    writer = threading.Thread(target=write)
    writer.start()
    for nodes in (live.nodes[:1], live.nodes[1:], live.nodes):
        before = len(done)
        until(lambda before=before: len(done) > before + 10)
        for node in nodes:
            live.kill(node)
        for node in nodes:
            live.start(node)
    ended.set()
    writer.join()
    client.retry(client.sync, "/kept")
    assert done <= set(map(int, client.retry(client.get_children, "/kept")))


def spoken(link: socket.socket, data: bytes) -> bytes:
    """Send a frame and return the next one received."""
    link.sendall(struct.pack("!i", len(data)) + data)
    return heard(link)


def heard(link: socket.socket) -> bytes:
    """The next frame."""
    (size,) = struct.unpack("!i", link.recv(4, socket.MSG_WAITALL))
    return link.recv(size, socket.MSG_WAITALL)


def test_restored_watches_fire_for_missed_changes(live: Live, connect: Callable[..., Any]) -> None:
    client = connect("n1")
    client.create("/missed", b"1")
    seen = client.set("/missed", b"2").mzxid
    with socket.create_connection(plan.parse_address(live.plan.clients["n1"]), timeout=WAIT_LIMIT) as link:
        spoken(link, struct.pack("!iqiqi", 0, 0, 10_000, 0, 0))
        missed, gone = jute.text("/missed"), jute.text("/gone")
        lists = (missed, gone), (missed, gone), ()
        again = b"".join([struct.pack("!i", len(paths)) + b"".join(paths) for paths in lists])
        events = [spoken(link, struct.pack("!iiq", -8, 101, seen - 1) + again), heard(link), heard(link)]
        assert events == [jute.event(3, "/missed")[4:], jute.event(2, "/gone")[4:], jute.event(1, "/missed")[4:]]
        assert heard(link)[:4] == struct.pack("!i", -8)
        client.create("/gone")
        assert heard(link) == jute.event(1, "/gone")[4:]


@pytest.mark.parametrize("data", [b"\0\0\0\3abc", b"\0\0\0\0", b"\0\xff\xff\xff", b"\0" * 44 + b"\xff" * 60])
def test_a_malformed_frame_closes_only_its_connection(live: Live, data: bytes) -> None:
    with socket.create_connection(plan.parse_address(live.plan.clients["n1"]), timeout=WAIT_LIMIT) as link:
        link.sendall(data)
        while link.recv(100):
            pass
    with live.client("n1") as client:
        assert client.ping()


def test_both_kinds_of_clients_share_a_port(live: Live) -> None:
    with live.client("n1") as client:
        assert client.incr("n") == 1 and client.get("n") == b"1"
    host, port = plan.parse_address(live.plan.clients["n1"])
    word = kazoo.KazooClient(f"{host}:{port}")
    word.start(15)
    assert word.command(b"ruok") == "imok" and word.server_version()[:2] == (3, 9)
    word.stop()
    word.close()
