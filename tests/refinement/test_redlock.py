"""The Redlock client against specs/redlock.pspec, and against real servers."""

import contextlib
import shutil
from unittest import mock

import pytest
import redis
from redis.backoff import NoBackoff
from redis.exceptions import LockNotOwnedError
from redis.retry import Retry

from impl.redlock.client import Redlock
from pyspec.observe.cluster import HOST, Cluster, free_ports, until
from refinement.harness.ways import live
from refinement.redlock import MAPPING
from tests.impl.live import running
from tests.impl.mutants.redlock import MUTANTS
from tests.refinement import hold


def test_the_clients_take_steps_of_the_specification():
    assert hold.walks(MAPPING, hold.seeds(12)) is None


@pytest.mark.parametrize("mistake", MUTANTS, ids=lambda one: one.name)
def test_a_mistake_is_rejected(mistake):
    with mistake.planted():
        assert next(filter(None, (hold.walks(MAPPING, range(n, n + 1)) for n in range(60)))).kind != "stopped"


def test_each_attempt_has_a_token_of_its_own():
    master = mock.Mock()
    lock = Redlock([master], "job", 60)
    for _ in range(2):
        with lock:
            pass
    assert len({call.args[1] for call in master.set.call_args_list}) == 2


@pytest.mark.slow
def test_real_clients_exclude_each_other_unless_they_overwrite_keys(tmp_path):
    assert live.live(MAPPING, tmp_path / "right", 4.0, 1).problems == []
    with next(one for one in MUTANTS if one.name == "overwrites_keys").planted():
        assert "two clients hold the lock" in live.live(MAPPING, tmp_path / "wrong", 1.0, 1).problems[0]


def excludes_while_a_majority_lives(masters, kill):
    mine, theirs = Redlock(masters, "job", 60), Redlock(masters, "job", 60, blocking_timeout=0.1)
    with mine:
        kill(0)
        assert not theirs.acquire() and mine.extend(60) and mine.validity() > 60
    assert theirs.acquire()
    kill(1)
    with pytest.raises(LockNotOwnedError):
        theirs.reacquire()
    assert not theirs.owned() and not mine.acquire(blocking=False)


def test_on_our_servers(tmp_path):
    with running(tmp_path, "redlock") as ours, contextlib.ExitStack() as stack:
        masters = [stack.enter_context(ours.blunt(node)) for node in ours.nodes]
        excludes_while_a_majority_lives(masters, lambda at: ours.kill(ours.nodes[at]))


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("redis-server"), reason="apt-get install redis-server")
def test_on_real_redis(tmp_path):
    with Cluster(tmp_path) as cluster, contextlib.ExitStack() as stack:
        ports = free_ports(3)
        servers = [cluster.server(str(port), ["redis-server", "--bind", HOST, "--port", str(port)]) for port in ports]
        until(lambda: all("Ready to" in (one.folder / "out.log").read_text() for one in servers), "Redis answers")
        masters = [stack.enter_context(redis.Redis(HOST, port, retry=Retry(NoBackoff(), 0))) for port in ports]
        excludes_while_a_majority_lives(masters, lambda at: servers[at].kill())
