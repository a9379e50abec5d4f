"""The Redlock client against redlock.pspec, and against real servers."""

import contextlib
import shutil
import threading
from random import Random

import pytest
import redis
from redis.backoff import NoBackoff
from redis.exceptions import LockNotOwnedError
from redis.retry import Retry

from impl.redis_lock import clients
from impl.redlock.client import Redlock
from pyspec.observe.cluster import HOST, Cluster, free_ports, until
from pyspec.refine.checker.scenario import Call, Scenario, run
from pyspec.refine.strategies import live
from pyspec.refine.strategies.chaos import random_scenario
from pyspec.runtime.core.effects import Reply
from refinement.redlock import MAPPING
from refinement.redlock.leases import Leases
from tests.impl.live import running
from tests.impl.mutants import unheld
from tests.impl.mutants.redlock import MUTANTS
from tests.impl.redlock_rules import OUTSIDE_THE_SPECIFICATION
from tests.refinement import runs
from tests.waiting import WAIT_LIMIT

pytestmark = [pytest.mark.mutants, pytest.mark.processes]


def test_the_clients_take_steps_of_the_specification():
    assert runs.walks(MAPPING, runs.seeds(12)) is None


@pytest.mark.parametrize(
    "mutant", [one for one in MUTANTS if one.name not in OUTSIDE_THE_SPECIFICATION], ids=lambda one: one.name
)
def test_a_bug_is_rejected(mutant):
    with mutant.planted():
        assert not next(filter(None, (runs.walks(MAPPING, range(n, n + 1)) for n in range(60)))).is_crash


def test_clients_in_the_simulator_take_steps_of_the_specification():
    assert runs.simulations(MAPPING.cluster, runs.seeds(18)) is None


def test_the_seed_decides_what_clients_do_and_none_is_left_behind():
    before, scenario = set(threading.enumerate()), random_scenario(MAPPING.cluster, Random(3))
    one, other = ([(call.invoked, call.returned) for call in run(MAPPING.cluster, scenario).history] for _ in range(2))
    assert one == other and len(one) > 5
    for thread in set(threading.enumerate()) - before:
        thread.join(WAIT_LIMIT)
        assert not thread.is_alive()


@pytest.mark.parametrize(
    "name", ["half_is_enough", "late_start", "ignores_drift", "counts_refusals", "overwrites_keys"]
)
@pytest.mark.parametrize("judge", ["keys", "specification"])
def test_each_check_of_whole_runs_rejects_a_bug_alone(name, judge, monkeypatch):
    monkeypatch.setattr(Leases, "taken" if judge == "keys" else "held", lambda *_: ())
    with next(one for one in MUTANTS if one.name == name).planted():
        rejection = runs.simulations(MAPPING.cluster, range(40))
    assert rejection.title.startswith("redlock.pspec") and "validity impl/redlock/client.py" in "".join(rejection.lines)


def test_a_master_that_answers_before_its_disk_has_the_key(monkeypatch):
    monkeypatch.setattr(clients, "answer", unheld(clients.answer, (Reply,)))
    assert runs.simulations(MAPPING.cluster, range(5)).kind == "hasty"


def test_a_client_that_never_waits_is_stopped(monkeypatch):
    monkeypatch.setattr(Redlock, "_count", lambda *_: 0)
    waiting = Scenario(0, 1.0, calls=(Call(0.5, 0, "n1", (b"patience 0.1", b"acquire 0.03")),))
    assert run(MAPPING.cluster, waiting).rejection.kind == "endless"


@pytest.mark.slow
def test_real_clients_exclude_each_other_unless_they_overwrite_keys(tmp_path):
    assert live.live(MAPPING, tmp_path / "right", 4.0, 1).problems == []
    with next(one for one in MUTANTS if one.name == "overwrites_keys").planted():
        assert "without a majority" in live.live(MAPPING, tmp_path / "wrong", 1.0, 1).problems[0]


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
