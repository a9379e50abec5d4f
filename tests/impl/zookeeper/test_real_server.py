"""The Zab cluster against ZooKeeper: the same random operations, and the same clients."""

import contextlib
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import AuthFailedError

from tests import sweeps
from tests.impl import real_servers
from tests.impl.live import running
from tests.impl.zookeeper import scripts

pytestmark = pytest.mark.processes

PASSWORD = "open sesame"
AUTH = [("digest", f"me:{PASSWORD}")]


def test_the_replies_are_those_recorded_from_zookeeper(tmp_path: Path) -> None:
    with running(tmp_path, "zab", 1) as live:
        for seed, real in zip(scripts.SEEDS, real_servers.recorded(scripts.RECORDED), strict=True):
            assert scripts.replies(live.plan.clients["n1"], seed) == real


@pytest.fixture(scope="module")
def real(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with real_servers.zookeeper(tmp_path_factory.mktemp("zookeeper")) as address:
        yield address


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The addresses of a cluster with a password."""
    with running(tmp_path_factory.mktemp("zab"), "zab", password=PASSWORD) as live:
        yield ",".join(live.plan.clients.values())


@pytest.fixture(params=["guarded", "real"])
def hosts(request: pytest.FixtureRequest) -> str:
    return request.getfixturevalue(request.param)


@pytest.mark.slow
def test_the_replies_are_those_of_zookeeper(real: str, tmp_path: Path) -> None:
    with running(tmp_path, "zab") as live:
        follower = next(address for node, address in live.plan.clients.items() if node != live.leader())
        for seed in sweeps.choose_seeds("real_zookeeper"):
            assert scripts.replies(follower, seed) == scripts.replies(real, seed)


@contextlib.contextmanager
def connected(hosts: str, auth: list[tuple[str, str]]) -> Iterator[KazooClient]:
    client = KazooClient(hosts, auth_data=auth)
    client.start(60)
    try:
        yield client
    finally:
        client.stop()
        client.close()


@pytest.mark.slow
def test_kazoo_needs_the_password(guarded: str) -> None:
    with connected(guarded, [("digest", "me:wrong")]) as client, pytest.raises(AuthFailedError):
        client.get("/")
    with connected(guarded, AUTH) as client:
        assert client.create("/kazoo") == "/kazoo"


@pytest.mark.slow
def test_busy_and_idle_clients_keep_their_locks_for_minutes(hosts: str) -> None:
    """A client that always has a request to send never pings."""
    with contextlib.ExitStack() as stack:
        reader, writer, idle, rival = [stack.enter_context(connected(hosts, AUTH)) for _ in range(4)]
        lost = threading.Event()
        for number, client in enumerate((reader, writer, idle)):
            client.add_listener(lambda state: lost.set() if state == "LOST" else None)
            assert client.Lock(f"/held/{number}").acquire()
        for _ in range(600):
            reader.retry(reader.get, "/held")
            writer.retry(writer.set, "/held", b"x")
            time.sleep(0.2)
        assert not lost.is_set()
        assert not any(rival.Lock(f"/held/{number}").acquire(blocking=False) for number in range(3))


@pytest.mark.slow
def test_curators_recipes_work(hosts: str, tmp_path: Path) -> None:
    source = Path(__file__).with_name("Recipes.java")
    (tmp_path / "logback.xml").write_text(real_servers.QUIET)
    command = [*real_servers.JAVA, "-cp", f"{tmp_path}:{real_servers.jars('curator')}", str(source), hosts, AUTH[0][1]]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=1200)
    assert (done.returncode, done.stdout) == (0, "all recipes work\n"), done.stderr
