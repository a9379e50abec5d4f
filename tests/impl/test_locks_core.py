"""Single steps of the lock service's core: duplicate requests, delayed snapshots and failed elections."""

from typing import Any

import pytest

from impl.redis_lock import core, stream
from impl.redis_lock.clients import UNKNOWN
from impl.redis_lock.messages import Answer, Ask, Beat, BeatReply, Claim, Grant, Position, Promise, Stream, Sync
from impl.redis_lock.state import LEADER, PRECLAIMANT, Follower, State
from pyspec.runtime.core.effects import Command, Effect, Receive, Reply, Request, Send, Tick
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.protocol import Setup

NODES = ("n1", "n2", "n3")


def node(name: str = "n1", **fields: Any) -> State:
    """A node that has been up for long."""
    state, _ = core.boot(Setup(name, NODES, {}), (), 0, 1)
    state.quiet = state.waited = state.ticks = 1000
    state.__dict__.update(fields)
    return state


def leader(**fields: Any) -> State:
    """Return a leader that all nodes follow."""
    followers = Map({name: Follower() for name in NODES[1:]})
    return node(promise=Promise(1, "n1"), role=LEADER, leader="n1", followers=followers, **fields)


def sent(effects: tuple[Effect, ...], kind: type) -> list[Any]:
    """The messages of a kind that a step sends."""
    return [e.message for e in effects if isinstance(e, Send) and isinstance(e.message, kind)]


def incr(number: int, incarnation: int = 7) -> Ask:
    return Ask(incarnation * core.IDS + number, ((b"INCR", b"x"),), False)


def test_a_request_that_comes_twice_is_executed_once() -> None:
    once, _ = core.step(leader(), Receive("n2", incr(1)))
    twice, effects = core.step(once, Receive("n2", incr(1)))
    assert once.at.offset == 1
    assert twice.at == once.at and twice.pending == once.pending and not sent(effects, Answer)


def test_request_ids_are_per_node_and_incarnation() -> None:
    state = leader()
    for sender, ask in [
        ("n2", incr(1)),
        ("n3", incr(1)),
        ("n2", incr(1, incarnation=8)),
        ("n2", incr(3)),
        ("n2", incr(2)),
    ]:
        state, _ = core.step(state, Receive(sender, ask))
    assert state.at.offset == 5


def test_a_deposed_leader_does_not_say_that_nothing_was_done() -> None:
    state, _ = core.step(leader(), Receive("n2", incr(1)))
    state.role, state.leader = "replica", "n3"
    _, again = core.step(state, Receive("n2", incr(1)))
    _, fresh = core.step(state, Receive("n2", incr(2)))
    assert not sent(again, Answer)
    assert [answer.results for answer in sent(fresh, Answer)] == [()]


def test_a_node_that_has_just_started_does_not_know_what_it_has_done() -> None:
    state, _ = core.boot(Setup("n1", NODES, {}), (), 0, 1)
    _, effects = core.step(state, Receive("n2", incr(1)))
    assert not sent(effects, Answer)


def test_the_table_of_served_requests_is_bounded() -> None:
    state = leader()
    for number in range(3000):
        state, _ = core.step(state, Receive("n2", Ask(number, ((b"GET", b"x"),), True)))
        state.pending = ()
    for incarnation in range(100):
        state, _ = core.step(state, Receive("n2", incr(1, incarnation)))
        state.pending = ()
    assert sum(len(served.above) for served in state.served["n2"]) < 1000 and len(state.served["n2"]) < 10
    before = state.at
    state, _ = core.step(state, Receive("n2", incr(1, 99)))
    assert state.at == before


def test_a_delayed_snapshot_does_not_replace_later_data() -> None:
    """The leader of epoch 5 starts with data of epoch 3. Its snapshot of that data arrives after its first change."""
    begun = node("n1", at=Position(3, 10))
    late = Sync(5, stream.image(begun))
    state = node("n2", promise=Promise(5, "n1"), leader="n1", at=Position(5, 11))
    after, effects = core.step(state, Receive("n1", late))
    assert after.at == Position(5, 11) and not effects
    state = node("n2", promise=Promise(5, "n1"), leader="n1", at=Position(4, 12))
    after, _ = core.step(state, Receive("n1", late))
    assert after.at == Position(3, 10)


@pytest.mark.parametrize(
    ("at", "kind"),
    [(Position(3, 10), Stream), (Position(2, 10), Sync), (Position(4, 10), Sync), (Position(3, 9), Sync)],
)
def test_only_a_replica_with_a_prefix_is_fed_from_the_backlog(at: Position, kind: type) -> None:
    """The same offset in another epoch is different data."""
    followers = Map({name: Follower() for name in NODES[1:]})
    begun = Position(3, 10)
    state = node(
        promise=Promise(5, "n1"), role=LEADER, leader="n1", followers=followers, round=2, at=begun, start=begun
    )
    state, _ = core.step(state, Receive("n2", incr(1)))
    assert state.at == Position(5, 11)
    _, effects = core.step(state, Receive("n3", BeatReply(5, 2, at)))
    assert [type(one) for kinds in (Stream, Sync) for one in sent(effects, kinds)] == [kind]


@pytest.mark.parametrize("epoch", [0, 4])
def test_a_pre_vote_does_not_bind_the_candidates_vote(epoch: int) -> None:
    state = node(promise=Promise(epoch, ""), waited=1000)
    asking, effects = core.step(state, Tick(0, 0))
    assert asking.role == PRECLAIMANT and sent(effects, Claim)
    _, effects = core.step(asking, Receive("n2", Claim(epoch + 1, asking.at, True)))
    assert [grant.granted for grant in sent(effects, Grant)] == [True]


def test_a_failed_claim_is_not_repeated_at_once() -> None:
    asking, _ = core.step(node(), Tick(0, 0))
    for _ in range(asking.options.claim_ticks - 1):
        asking, effects = core.step(asking, Tick(0, 0))
        assert not sent(effects, Claim)


def test_a_leader_change_fails_forwarded_writes_and_retries_reads() -> None:
    """A forwarded write may have run, so its client gets UNKNOWN at once. A read is sent again."""
    incr_x, get_x = ((b"INCR", b"x"),), ((b"GET", b"x"),)
    state = node("n2", promise=Promise(1, "n1"), leader="n1")
    asked: list[tuple[tuple[Command, ...], bool]] = [(incr_x, False), (get_x, True)]
    for ticket, (commands, reads) in enumerate(asked, 1):
        state, effects = core.step(state, Request(ticket, commands, 0, reads))
        assert sent(effects, Ask)
    same, effects = core.step(state, Receive("n1", Beat(1, 5)))
    assert same.asked == state.asked and not sent(effects, Ask)
    later, effects = core.step(same, Receive("n3", Beat(2, 1)))
    assert [e for e in effects if isinstance(e, Reply)] == [Reply(1, (UNKNOWN,), held=True)]
    assert [e.to for e in effects if isinstance(e, Send) and isinstance(e.message, Ask)] == ["n3"]
    assert [ask.commands for ask in sent(effects, Ask)] == [get_x]
    assert list(later.asked) == [2]
