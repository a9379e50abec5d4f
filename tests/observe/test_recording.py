"""Checks histories recorded with real drivers: on our clusters, and on real servers where they are installed."""

import contextlib
import io
import shutil
import tempfile
from pathlib import Path

import pymongo
import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from pyspec.cli.main import guarded
from pyspec.histories.recording import Aborted, History, lists, record
from pyspec.observe import clients
from pyspec.observe.cluster import HOST, Cluster, free_ports, until
from pyspec.observe.mariadb import drive as mariadb
from tests.impl.live import running

pytestmark = pytest.mark.processes


def linearizable(path, recorded):
    record(path, recorded, seconds=1)
    return guarded(["trace", "linearizable", str(path), "--model", "register"])


def test_redis_py_on_raft(tmp_path):
    with running(tmp_path, "raft") as live, contextlib.ExitStack() as stack:
        live.leader()
        recorded = [clients.Redis(stack.enter_context(live.blunt(node))) for node in live.nodes]
        assert linearizable(tmp_path / "registers", recorded) == 0
        record(tmp_path / "lists", recorded, lists, seconds=1)
    assert guarded(["trace", "transactions", str(tmp_path / "lists"), "--level", "strict-serializable"]) == 0


def test_pymongo_on_our_replica_set(tmp_path):
    with running(tmp_path, "replica_set") as live:
        live.leader()
        with pymongo.MongoClient(list(live.plan.clients.values()), readConcernLevel="majority") as client:
            client.admin.command("ping")
            assert linearizable(tmp_path / "history", [clients.MongoDB(client.test.registers)] * 3) == 0


def test_a_client_of_redis_does_not_retry():
    with redis.Redis(HOST, retry=Retry(NoBackoff(), 3)) as client:  # it never connects
        clients.Redis(client)
        attempts = []

        def fail():
            attempts.append(None)
            raise redis.ConnectionError

        with pytest.raises(redis.ConnectionError):
            client.connection_pool.make_connection().retry.call_with_retry(fail, lambda error: None)
    assert len(attempts) == 1


class Faulty:
    def __init__(self, problem=None):
        self.problem = problem

    def read(self, key):
        if self.problem:
            raise self.problem

    def write(self, key, value):
        self.read(key)


@pytest.mark.parametrize(("problem", "code"), [(None, 1), (TimeoutError(), 0), (Aborted(), 0)])
def test_only_an_acknowledged_write_must_be_read(problem, code, tmp_path):
    history = History(out := io.StringIO())
    history.call(0, Faulty(problem), "write", key="x", value=1)
    history.call(1, Faulty(), "read", key="x")
    (tmp_path / "history").write_text(out.getvalue())
    assert guarded(["trace", "linearizable", str(tmp_path / "history"), "--model", "register"]) == code


def test_a_run_without_an_answer_is_an_error_and_no_history_is_overwritten(tmp_path):
    with pytest.raises(TimeoutError):
        record(tmp_path / "history", [Faulty(TimeoutError())], seconds=0.1)
    with pytest.raises(FileExistsError):
        record(tmp_path / "history", [Faulty()])


def needs(program):
    return pytest.mark.skipif(not shutil.which(program), reason=f"{program} is not installed")


@pytest.mark.slow
def test_kazoo_on_zab(tmp_path):
    kazoo = pytest.importorskip("kazoo.client")
    with running(tmp_path, "zab") as live, contextlib.ExitStack() as stack:
        sessions = [kazoo.KazooClient(address) for address in live.plan.clients.values()]
        for session in sessions:
            session.start()
            stack.callback(session.close)
            stack.callback(session.stop)
        assert linearizable(tmp_path / "history", [clients.ZooKeeper(session) for session in sessions]) == 0


@pytest.mark.slow
@needs("etcd")
def test_etcd(tmp_path):
    url, peer = (f"http://{HOST}:{port}" for port in free_ports(2))
    urls = [f"--listen-client-urls={url}", f"--advertise-client-urls={url}", f"--initial-cluster=default={peer}"]
    with Cluster(tmp_path) as cluster:
        cluster.server("a", ["etcd", *urls, f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"])
        until(lambda: clients.Etcd(url).read("x") is None, "etcd answers")
        assert linearizable(tmp_path / "history", [clients.Etcd(url)] * 3) == 0


@pytest.mark.slow
@needs("mongod")
def test_pymongo(tmp_path):
    (port,) = free_ports(1)
    with Cluster(tmp_path) as cluster, pymongo.MongoClient(HOST, port, directConnection=True) as client:
        cluster.server("a", ["mongod", "--dbpath=.", f"--bind_ip={HOST}", f"--port={port}", "--nounixsocket"])
        client.admin.command("ping")
        assert linearizable(tmp_path / "history", [clients.MongoDB(client.test.registers)] * 3) == 0


@pytest.mark.slow
@needs("mariadbd")
@pytest.mark.parametrize(("level", "code"), [("SERIALIZABLE", 0), ("READ COMMITTED", 1)])
def test_pymysql(level, code, tmp_path):
    pymysql, (port,) = pytest.importorskip("pymysql"), free_ports(1)
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()), "cluster", "a")
        mariadb.prepare(folder / "data")
        stack.enter_context(Cluster(folder.parent)).server("a", mariadb._command(port, 2, "AFTER_SYNC", folder))
        until(lambda: mariadb.ask(port, "CREATE DATABASE d; SELECT 1"), "MariaDB answers")
        where = {"host": HOST, "port": port, "user": "root", "database": "d"}
        first = f"SET SESSION TRANSACTION ISOLATION LEVEL {level}"
        recorded = [clients.MySQL(stack.enter_context(pymysql.connect(**where, init_command=first))) for _ in range(4)]
        record(tmp_path / "history", recorded, lists, seconds=2)
    assert guarded(["trace", "transactions", str(tmp_path / "history")]) == code
