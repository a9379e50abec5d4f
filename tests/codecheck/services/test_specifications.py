"""Short runs of each service, with its faults, must be runs of the library's specification of that system.

A follower keeps all states of the specification that fit what the clients have seen. Each test is repeated with a
service that breaks a guarantee, and must then fail.
"""

import functools
import time
from contextlib import suppress
from random import Random
from types import SimpleNamespace

import pymongo
import pytest
import redis
from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError

import pyspec
from pyspec.services import MongoDB, Redis, ZooKeeper
from pyspec.services.history import WriteHistory
from pyspec.services.zookeeper import EnsembleMember
from tests.codecheck.conftest import checked
from tests.codecheck.services.driving import drive, inject


class Rejected(Exception):
    pass


@functools.cache
def load(name, **settings):
    model = pyspec.load(name, model="ci", **settings)
    return model, functools.cache(lambda state: list(model.successors(state)))


class Follower:
    def __init__(self, name, hidden, **settings):
        self.model, self.successors = load(name, **settings)
        self.hidden = hidden
        self.states = set(self.model.initial())

    def _step(self, states, actions, arguments=()):
        return {
            after
            for state in states
            for choice, after in self.successors(state)
            if choice.action.rpartition(".")[2] in actions
            and set(arguments) <= {str(value) for _, value in choice.args}
        }

    def allow(self, *actions):
        """Adds the states after any number of these actions and the hidden ones."""
        fresh = self.states
        while fresh := self._step(fresh, (*self.hidden, *actions)) - self.states:
            self.states |= fresh

    def take(self, action, *arguments):
        self.allow()
        self.states = self._step(self.states, [action], list(map(str, arguments)))
        self.require(lambda state: True)

    def require(self, condition):
        self.states = set(filter(condition, self.states))
        if not self.states:
            raise Rejected


def follow_redis(random):
    waits = random.random() < 0.5
    failover_at = random.randrange(1, 5)

    def use(service):
        cache = redis.Redis("service")
        script = "return redis.call('set', 'lock', 1, 'nx', 'ex', 9) and redis.call('incr', 'token')"
        tokens = []
        for turn in range(5):
            if turn == failover_at:
                inject(service, "fail_over", 1, 0.1, wait=0.2)
            pause = random.choice((0, 10))
            time.sleep(pause)
            tokens.append((pause, cache.eval(script, 0)))
            cache.wait(int(waits), 0)
        return tokens

    spec = Follower("redis_lock", ["replicate", "abandon"], Client=1, TOKENS=5, REPLICAS_ACK=waits)
    for turn, (pause, token) in enumerate(drive(Redis(), use)):
        if turn == failover_at:
            spec.take("failover")
        if pause or turn == failover_at:  # the replica may have a key whose time is over
            spec.allow("expire")
        if token:
            spec.take("try_lock")
        spec.require(lambda state, token=token: state.master.lock and token in (None, state.master.counter))


def follow_zookeeper(random):
    def use(service):
        clients = {number: KazooClient("service") for number in (0, 1)}
        for client in clients.values():
            client.start()
        numbers = {client.client_id[0]: number for number, client in clients.items()}
        inject(service, "lag", random.choice((0.05, 5)))
        events = []
        while clients and len(events) < 12:
            number = random.choice(list(clients))
            client = clients[number]
            action = random.choice(("create", "create", "sync", "read", "read", "read", "read", "close"))
            owner = None
            with suppress(NodeExistsError):
                if action == "create":
                    client.create("/lock", ephemeral=True)
                elif action == "sync":
                    client.sync("/")
                elif action == "close":
                    clients.pop(number).stop()
                elif stat := client.exists("/lock"):
                    owner = numbers[stat.ephemeralOwner]
                events.append((action, number, owner))
        return events

    def find_owner(state, reader):
        owner = None
        for change in state.order[: state.Client.seen[reader]]:
            if change._name == "Create":
                owner = change.owner
            elif change.session == owner:
                owner = None
        return owner and sessions.index(owner)

    spec = Follower("zookeeper_sessions", ["apply", "connect", "get_event"], CHANGES=4)
    spec.require(lambda state: state.one_leader)
    sessions = spec.model.values("Session")
    for action, number, owner in drive(ZooKeeper(), use, random.getrandbits(20)):
        spec.take(action, sessions[number])
        if action == "read":
            spec.require(lambda state, number=number, owner=owner: find_owner(state, sessions[number]) == owner)


def follow_mongodb(random):
    concerns = [random.choice((1, "majority")) for _ in range(2)]

    def use(service):
        items = pymongo.MongoClient("service").shop.items
        for number, w in enumerate(concerns):
            inject(service, "lose_reply", "app", random.randrange(2))
            items.with_options(write_concern=pymongo.WriteConcern(w)).update_one({}, {"$push": {"log": number}}, True)
        inject(service, "roll_back", random.randrange(3), 0.1)
        return (items.find_one() or {"log": []})["log"]

    def list_primaries(state):
        return [
            (state.Node.term[node], [writes.index(entry.write) for entry in state.Node.oplog[node]])
            for node in spec.model.values("Node")
            if state.Node.primary[node]
        ]

    spec = Follower("mongodb_concerns", ["replicate", "advance_commit_point"])
    writes = spec.model.values("Write")
    spec.take("elect", spec.model.values("Node")[0])
    spec.require(lambda state: state.retryable and list_primaries(state) == [(1, [])])
    for write, w in zip(writes, concerns):
        spec.take("execute", write)
        spec.take("answer", write, "one" if w == 1 else w)
    spec.take("elect")
    log = drive(MongoDB(), use)
    spec.require(lambda state: (2, log) in list_primaries(state))


def answer_without_catching_up(self):
    self.backlog.clear()


@pytest.mark.parametrize("seeds", [10, pytest.param(300, marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    ("follow", "bug"),
    [
        (follow_redis, (WriteHistory, "secure", lambda self, position: None)),
        (follow_zookeeper, (EnsembleMember, "catch_up", answer_without_catching_up)),
        (follow_mongodb, (WriteHistory, "secure", lambda self, position: None)),
    ],
)
def test_the_runs_of_a_service_are_those_of_its_specification(follow, bug, seeds, monkeypatch):
    for seed in range(seeds):
        follow(Random(seed))
    monkeypatch.setattr(*bug)
    with pytest.raises(Rejected):
        for seed in range(seeds):
            follow(Random(seed))


MUTEX = """protocol mutex
sort Worker
var inside: map[Worker, bool] = {w: false for w in Worker}
action enter(w: Worker):
    when all other in Worker: not inside[other]
    inside[w] = true
action leave(w: Worker):
    inside[w] = false
"""
NEWS = """protocol news
message Notice to Worker
role Worker:
    told: bool = false
    heard: bool = false
    action tell(peer in others):
        told = true
        send Notice to peer
    on Notice:
        heard = true
"""


def make_worker(text, call, folder, deployment, **variables):
    path = folder / "own.pspec"
    path.write_text(text)

    @pyspec.implements(path, role="Worker", nodes=2, services={"cache": deployment})
    class Worker:
        def start(self, me):
            return SimpleNamespace(me=me, cache=redis.Redis(retry=None), **variables)

        def client(self, node, random):
            call(node, random)

        def view(self, node):
            return {name: getattr(node, name) for name in variables}

    return Worker


@pytest.mark.parametrize(
    ("deployment", "verdict"), [(Redis(), "failed"), (Redis(replicas=0, appendfsync="always"), "passed")]
)
def test_a_lock_is_compared_with_the_users_specification(deployment, verdict, tmp_path):
    def call(node, random):
        if node.cache.set("lock", 1, nx=True):
            node.inside = True
            time.sleep(2)
            node.inside = False
            node.cache.delete("lock")

    assert checked(make_worker(MUTEX, call, tmp_path, deployment, inside=False), runs=20).verdict == verdict


@pytest.mark.parametrize(("reads_own", "verdict"), [(False, "passed"), (True, "failed")])
def test_a_message_of_the_specification_may_pass_through_a_service(reads_own, verdict, tmp_path):
    def call(node, random):
        if random.random() < 0.3:
            node.told = True
            node.cache.set(node.me.name, 1)
        elif node.cache.get(node.me.name if reads_own else node.me.peers[0]):
            node.heard = True

    assert checked(make_worker(NEWS, call, tmp_path, Redis(), told=False, heard=False), runs=10).verdict == verdict
