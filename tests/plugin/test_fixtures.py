"""The marks and fixtures of an adapter that pytest collects through a stand-in."""

import shlex
import subprocess
import sys

import pytest

ADAPTERS = """
import os, pytest, pyspec

@pytest.fixture
def mode(monkeypatch, request):
    monkeypatch.setenv("MODE", request.param)

@pyspec.implements(nodes=1, timescale=1, faults=[], runs=1)
class Base:
    def __init__(self):
        self.mode = os.environ.get("MODE")

    def start(self, me):
        return me

    def check(self, nodes):
        assert self.mode != "wrong"
        assert getattr(self, "limit", 1) == 1, f"{type(self).__name__}.limit is raised"

@pytest.mark.parametrize("mode", ["right", "wrong"], indirect=True)
@pytest.mark.usefixtures("mode")
class TestMarks(Base):
    pass

class TestPatch(Base):
    @pytest.fixture(autouse=True)
    def patched(self, monkeypatch):
        monkeypatch.setenv("MODE", "wrong")

class TestMemory(Base):
    limit = 1

    @pytest.fixture(autouse=True)
    def raised_limit(self, monkeypatch):
        monkeypatch.setattr(TestMemory, "limit", 2)

class TestSetUp(Base):
    @classmethod
    def setup_class(cls):
        cls.limit = 2

del Base
"""


@pytest.mark.processes
def test_fixtures_and_parameters_set_the_environment_of_the_search(tmp_path):
    (tmp_path / "test_mine.py").write_text(ADAPTERS)
    command = [sys.executable, "-m", "pytest", "-q", "-rA"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    assert "4 failed, 1 passed" in output
    assert "PASSED test_mine.py::TestMarks::test_implements[right]" in output
    assert "the runs need only files, the environment" in output
    assert "TestMemory.limit is raised" in output and "TestSetUp.limit is raised" in output


SHOP = """
import dataclasses, enum, functools, pathlib, smtplib
from time import sleep
Mode = enum.Enum("Mode", "SLOW FAST")
@dataclasses.dataclass(slots=True)
class Limits:
    seats: int = 1
class Gateway:
    def charge(self): return "real"
    @property
    def name(self): return "real"
RETRIES = ASSIGNED = OBSOLETE = 1
MODE, OPTIONS, HOSTS, OVERRIDES, limits = Mode.SLOW, {"db": {"pool": 1}}, ["a"], {}, Limits()
mailer = cache = log = None
@functools.lru_cache
def get_limits(): return Limits()
def price(): return 1
def tax(): return 1
def notify(text): raise OSError
async def fetch(): raise OSError
"""
CONFTEST = """
import dataclasses, functools, os, pathlib, queue, socket, sys, time, types, pytest
from unittest import mock

@dataclasses.dataclass
class Mailer:
    sent: list = dataclasses.field(default_factory=list)
    outbox: queue.Queue = dataclasses.field(default_factory=queue.Queue)
    def send(self, text):
        assert text
        self.outbox.put(text)
        self.sent.append(self.outbox.get())

@pytest.fixture(autouse=True, scope="session")
def once():
    os.mkdir("made_once")
    import shop
    shop.ASSIGNED = 2
    shop.HOSTS.append("b")

@pytest.fixture(autouse=True, params=[2])
def patched(monkeypatch, request):
    import shop
    monkeypatch.setattr("shop.RETRIES", 2)
    monkeypatch.delattr(shop, "OBSOLETE")
    monkeypatch.setattr(shop, "MODE", shop.Mode.FAST)
    monkeypatch.setitem(shop.OPTIONS["db"], "pool", 2)
    monkeypatch.setitem(shop.OVERRIDES, shop.Gateway, lambda: request.param)
    monkeypatch.setattr(shop.limits, "seats", 2)
    monkeypatch.setattr(shop.get_limits(), "seats", 2)
    real = shop.price
    monkeypatch.setattr(shop, "price", functools.wraps(real)(lambda: real() + 1))
    monkeypatch.setattr(shop, "cache", {})
    monkeypatch.setitem(sys.modules, "payments", types.SimpleNamespace(FEE=2))
    shop.HOME = home = pathlib.Path("home")
    monkeypatch.setattr(pathlib.Path, "home", lambda: home)
    shop.mailer = request.instance.mailer = Mailer()
    for holder, name in ((time, "sleep"), (shop, "sleep"), (socket, "create_connection")):
        monkeypatch.setattr(holder, name, lambda *_: None)
    with (
        open("log", "w") as shop.log,
        mock.patch("shop.notify") as request.cls.notify,
        mock.patch("shop.fetch", return_value=2),
        mock.patch("smtplib.SMTP"),
        mock.patch.object(shop.Gateway, "charge", autospec=True, return_value=2),
        mock.patch.object(shop.Gateway, "name", new_callable=mock.PropertyMock, return_value=2),
    ):
        shop.notify("set up")
        yield
"""
SEES_ALL = """
import time, pyspec
from unittest import mock
{top}

@mock.patch("shop.tax", lambda: 2)
@pyspec.implements(nodes=2, timescale=1, faults=[], runs=2)
class TestShop:
    async def start(self, me):
        app = {program}
        import payments
        gateway = app.Gateway()
        seen = [app.RETRIES, app.ASSIGNED, len(app.HOSTS), app.OPTIONS["db"]["pool"], app.OVERRIDES[app.Gateway]()]
        seen += [app.limits.seats, app.get_limits().seats, app.price(), app.tax(), gateway.charge(), gateway.name]
        assert set(seen) == {{2, payments.FEE, await app.fetch()}} == {{2}}, seen
        assert app.MODE is app.Mode.FAST and not hasattr(app, "OBSOLETE")
        assert app.pathlib.Path.home() is app.HOME
        with app.smtplib.SMTP("localhost"):
            app.mailer.send(me.name)
        app.notify(me.name)
        began = time.time()
        app.sleep(1)
        assert time.time() > began + 0.5
        return app

    def finish(self, nodes):
        assert sorted(self.mailer.sent) == ["n1", "n2"] and self.notify.call_count == 3
        assert (nodes["n1"].cache is nodes["n2"].cache) == (nodes["n1"] is nodes["n2"])
"""


def run_pytest(folder, *arguments):
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:hypothesispytest", *arguments]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False).stdout


@pytest.mark.processes
@pytest.mark.parametrize(
    ("top", "program"), [pytest.param("import shop", "shop", marks=pytest.mark.slow), ("", "me.load('shop')")]
)
def test_the_runs_see_what_fixtures_patch(tmp_path, top, program):
    (tmp_path / "shop.py").write_text(SHOP)
    (tmp_path / "conftest.py").write_text(CONFTEST)
    (tmp_path / "test_shop.py").write_text(SEES_ALL.format(top=top, program=program))
    output = run_pytest(tmp_path)
    assert "unknown: no run failed" in output, output
    missed = {part.partition(":")[0] for part in output.split("a fixture's change of ")[1:]}
    assert missed == {"shop.log", "shop.sleep", "time.sleep", "socket.create_connection"}


OVERSELLS = """
import pytest, pyspec
SEATS = 1000

@pytest.fixture(autouse=True)
def one_seat():
    global SEATS
    SEATS = 1

def test_that_runs_the_fixture_first():
    pass

@pyspec.implements(nodes=1, timescale=1, faults=[], runs=2)
class TestSeats:
    def start(self, me):
        return []

    def client(self, sold, random):
        sold.append(1)
        assert len(sold) <= SEATS, "oversold"
"""


@pytest.mark.processes
def test_a_failure_that_needs_a_fixture_is_shrunk_and_replays(tmp_path):
    (tmp_path / "test_seats.py").write_text(OVERSELLS)
    output = run_pytest(tmp_path)
    assert "The schedule has 2 events" in output
    replayed = run_pytest(tmp_path, *shlex.split(output.partition("Replay: pytest ")[2].splitlines()[0]))
    assert "replay: 1 run" in replayed and "AssertionError: oversold" in replayed


STORE = """
import collections, enum, functools
class Settings: safe = True
class Flags(list): pass
class Tags(set): pass
Stage = enum.Enum("Stage", "LIVE")
@functools.lru_cache
def get(name): return Settings()
@functools.lru_cache(maxsize=None, typed=True)
def hosts(zone, port): return []
get("early")
flags, tags, pair = Flags(), Tags(), collections.namedtuple("Pair", "first")(Settings())
sold, stock, count = None, [], None
"""
ONLY_FIXTURES = """
import pytest, pyspec, store

@pytest.fixture(autouse=True, scope="session")
def fresh():
    store.sold, store.count, store.level = {"seats": []}, 0, 0
    store.stock.append("fixture")

@pytest.fixture
def unsafe(monkeypatch):
    for settings in (store.get("early"), store.get("late"), store.get(store.Stage.LIVE), store.pair.first):
        monkeypatch.setattr(settings, "safe", False)
    store.hosts("eu", port=1).append("a")
    store.flags.append("a")
    store.tags.add("a")
    store.level = 1

@pytest.mark.parametrize("name", "ab")
def test_before(name, monkeypatch):
    store.sold["seats"].append(name)
    store.stock.append(name)
    store.count += 1
    monkeypatch.setattr(store, "level", 1)

@pytest.mark.usefixtures("unsafe")
@pyspec.implements(nodes=1, timescale=1, faults=[], runs=2)
class TestStore:
    def start(self, me):
        assert (store.sold, store.stock, store.count, store.level) == ({"seats": []}, ["fixture"], 0, 1)
        assert not (store.get("early").safe or store.get("late").safe or store.pair.first.safe)
        assert store.hosts("eu", port=1) == store.flags == list(store.tags) == ["a"]
        return me

def test_after():
    assert (store.sold, store.count) == ({"seats": ["a", "b"]}, 2)
"""


@pytest.mark.processes
def test_the_runs_see_caches_and_containers_as_fixtures_left_them_and_not_as_other_tests_did(tmp_path):
    (tmp_path / "store.py").write_text(STORE)
    (tmp_path / "test_store.py").write_text(ONLY_FIXTURES)
    output = run_pytest(tmp_path)
    assert "3 passed" in output, output
    assert "unknown: no run failed" in output, output
    assert {part.partition(":")[0] for part in output.split("a fixture's change of ")[1:]} == {"store.get(...)"}


GUARDED = """
import pytest, pyspec, redis
from redis import from_url

@pytest.fixture(autouse=True)
def no_real_server(monkeypatch):
    monkeypatch.setattr(redis.Connection, "_connect", lambda self: 1 / 0)
    monkeypatch.setattr(redis.Connection, "connect", lambda self: 1 / 0)
    monkeypatch.setitem(globals(), "from_url", lambda url: "fake")
    monkeypatch.setitem(globals(), "KEY", "k")

@pyspec.implements(nodes=1, faults=[], runs=1, steps=60, services={"cache": "redis"})
class TestSimulated:
    def start(self, me): return from_url(me.services["cache"].url)
    def client(self, node, random): node.incr(KEY)

@pyspec.implements(nodes=1, timescale=1, faults=[], runs=1)
class TestFaked:
    def start(self, me):
        assert from_url("") == "fake"
        return me
"""


@pytest.mark.processes
@pytest.mark.parametrize("name", ["TestSimulated", "TestFaked"])
def test_a_client_is_patched_only_if_its_service_is_not_simulated(tmp_path, name):
    (tmp_path / "test_guarded.py").write_text(GUARDED)
    output = run_pytest(tmp_path, "-k", name)
    assert ("unknown: no run failed" if name == "TestSimulated" else "1 passed") in output, output
    assert ("Connection._connect: the simulator needs its own" in output) == (name == "TestSimulated")
