"""Walks in episodes come to what needs several leaderships, or a message that is old."""

from collections import Counter
from dataclasses import replace
from random import Random

import pytest

from impl import crdt_map as maps
from impl import galera as certifying
from impl.crdt_map import Maps, Row
from impl.galera import Galera
from impl.multi_paxos import Accept, MultiPaxos
from impl.pbft.core import Pbft
from impl.raft import reads
from impl.raft.state import Turn
from impl.redis_lock.messages import Answer, Ask
from impl.redlock.client import Redlock
from impl.replica_set import ReplicaSet
from impl.runtime.core.effects import Failure
from impl.runtime.services import gateway, tree
from impl.runtime.services.keys import KEYS
from impl.runtime.services.ordered import Ordered
from impl.runtime.simulator import world
from impl.runtime.simulator.world import Call, Crash, Deliver, Flush, Give, Pass, Restart
from impl.vector_clock import Quorums, Versions
from impl.xdcr import Documents, Replication
from refinement import (
    crdt_map,
    galera,
    multi_paxos,
    pbft,
    raft,
    redis_lock,
    redlock,
    replica_set,
    vector_clock,
    xdcr,
    zab,
)
from refinement.__main__ import find, protocols
from refinement.galera import pruning
from refinement.harness.following import worlds
from refinement.harness.following.episodes import Episodes
from refinement.harness.following.scenario import Scenario, run
from refinement.harness.following.worlds import Judged
from refinement.harness.ways import report
from refinement.harness.ways.campaign import Found, lavish
from refinement.harness.ways.shrink import smaller_walk
from refinement.harness.ways.watchdog import watchdog
from tests.impl.mutants import edited
from tests.refinement import hold


def played(mapping, which, seeds, most=300, calls=(), **options):
    """The world, and the first walk in it that goes wrong."""
    bounds = lavish(mapping.walks()[which])
    bounds = replace(bounds, calls=(*bounds.calls, *calls))
    judged = Judged(mapping, replace(bounds, options=(*bounds.options, *options.items())), mapping.costly)
    walks = (worlds.walk_by(judged, Episodes(Random(seed), Counter()), most) for seed in seeds)
    return judged, next((walked for walked in walks if walked.rejection), None)


@pytest.mark.parametrize("name", protocols())
@pytest.mark.sampled(5)
def test_the_code_as_it_is_passes_and_every_choice_is_one_of_its_world(name):
    mapping = find(name)
    judged = Judged(mapping, lavish(mapping.walks()[0]), mapping.costly)
    for seed in hold.seeds(6):
        walked = worlds.walk_by(judged, Episodes(Random(seed), Counter()), 150)
        assert walked.rejection is None and walked.steps
        assert worlds.follow(judged, walked.choices).choices == walked.choices


def test_a_leader_that_takes_the_oldest_vote_is_found_and_told_in_few_choices():
    with edited("oldest", MultiPaxos, "lead", "vote: vote.ballot)", "vote: vote.ballot, reverse=True)").planted():
        judged, walked = played(multi_paxos.MAPPING, 1, range(100))
        small = smaller_walk(judged, walked)
        assert worlds.follow(judged, small.choices).rejection.title == small.rejection.title
    assert "propose(" in small.rejection.title and len(small.choices) < 35


TREE_CALLS = tuple((tree.random_command(Random(seed)), 5) for seed in range(30))
MISTAKES = {
    "what was said in another": (multi_paxos, 1, {}, MultiPaxos, "on_accepted", "m.ballot == s.ballot and ", ""),
    "before it has committed": (raft, 0, {}, reads, "admit", "not committed_in_term(s) or ", ""),
    "still waits for the answer": (replica_set, 0, {}, ReplicaSet, "step_down", "self.abandon(turn)", "pass"),
    "no nearer to its end": (galera, 1, {}, Galera, "tick", "paused - 1", "paused - (turn.s.orderer == turn.s.me)"),
    "that only": (vector_clock, 0, {"reads": 1, "writes": 3}, Quorums, "on_stored", "options.writes", "options.reads"),
    "GETSET": (vector_clock, 1, {}, Quorums, "request", '(b"SET",', '(b"SET", b"GETSET",'),
    "has given a read the number": (multi_paxos, 2, {}, gateway, "no_clients", ", read=random << 30", ""),
    "tells watchers nothing": (zab, 0, {"calls": TREE_CALLS}, Ordered, "deliver", "value is not before", "False"),
    "does not give back": (pbft, 0, {}, Pbft, "restore", " and s.begun.view == s.view", ""),
    "passes a write set": (galera, 0, {}, pruning, "certify", "seqno - ws.seen <= REMEMBERED and ", ""),
    "is not what": (galera, 0, {}, certifying, "named", 'name.startswith(b"FLUSH")', 'name == b"FLUSHDB"'),
    "other nodes refuse": (crdt_map, 0, {}, Maps, "increment", "abs(own.added + amount)", "0"),
    "attempts have the tokens": (redlock, 0, {}, Redlock, "acquire", "self.token = ", "self.token = token = "),
    "the states differ": (xdcr, 2, {}, Replication, "on_mutations", "purge.phase - 1", "purge.phase - 2"),
}


@pytest.mark.parametrize("said", MISTAKES)
@pytest.mark.sampled(3)
def test_a_mistake_that_needs_a_rare_situation_is_found(said):
    module, which, options, *change = MISTAKES[said]
    with edited(said, *change).planted():
        assert said in played(module.MAPPING, which, range(300), **options)[1].rejection.title


def test_a_core_that_does_not_start_is_told():
    with edited("broken", MultiPaxos, "restore", "dict[int, Entry]()", "1 / 0").planted():
        for rejection in (
            played(multi_paxos.MAPPING, 0, [0])[1].rejection,
            run(multi_paxos.MAPPING, Scenario(0, 1)).rejection,
        ):
            assert rejection.kind == "stopped" and "restore" in rejection.lines[-1]


def test_a_client_of_redlock_that_never_comes_back_is_told():
    with edited("spins", Redlock, "_count", "agreed = 0", "while True: pass").planted(), watchdog(0.1):
        assert played(redlock.MAPPING, 0, [0])[1].rejection.kind == "endless"


def test_rafts_large_snapshots_travel_with_their_keys_in_any_order():
    calls = tuple(((b"SET", b"key%d" % number, b"1"), 9) for number in range(8))
    assert played(raft.MAPPING, 0, hold.seeds(30), calls=calls, small_bytes=0, keep_entries=0)[1] is None


def test_an_empty_field_is_no_number():
    held = Maps().load(Maps().run(None, "n1.1", (b"HSET", b"h", b"f", b""), 1)[1])
    assert Maps().run(held, "n1.1", (b"HINCRBY", b"h", b"f", b"1"), 2) == (
        Failure("ERR hash value is not an integer"),
        None,
    )


def test_a_field_shows_the_value_that_was_set_last():
    mapping = crdt_map.MAPPING
    early, late = Row(b"f0", "n1.1", 2, 0, 2, 5, b"1", 1, 0), Row(b"f0", "n2.1", 1, 0, 1, 6, b"2")
    held = mapping.kind.load((tuple(early), tuple(late)))
    assert not list(mapping.misread(held))
    with edited("by_number", maps, "value", "(row.stamp, ", "(row.at, ").planted():
        assert "b'1'" in next(mapping.misread(held))


def test_an_answer_that_a_crash_has_held_back_acknowledges_nothing():
    script = Script(
        vector_clock.MAPPING, replace(vector_clock.MAPPING.walks()[0], options=(("reads", 3), ("writes", 1)))
    )
    script.take(Call("n1", (b"SET", b"k0", b"a")), Crash("n1"), Restart("n1"), Call("n2", (b"GET", b"k0")))
    script.settle()
    assert script.place.world.replies == ((2, (None,)),)


UNREADABLE = {
    "a range too large to list": (xdcr, Documents, "written", "held or self.floor", "self.floor"),
    "a state that cannot be read": (vector_clock, Versions, "written", "merged((context(held), past))", "past"),
}


@pytest.mark.parametrize("name", UNREADABLE)
def test_a_failure_is_told_where_no_nearest_action_can_be_looked_for(name):
    module, *change = UNREADABLE[name]
    with edited(name, *change).planted():
        judged, walked = played(module.MAPPING, 0, range(50))
        found = Found("walk", "0", walked.rejection, walked, judged)
        assert not walked.rejection.moves or all(move.action is None for move in walked.rejection.moves)
        assert "written" in report.failure_text(module.MAPPING, found)
        assert report.failure_data(module.MAPPING, found)["title"] == walked.rejection.title


class Script:
    """A judged walk, choice by choice."""

    def __init__(self, mapping, bounds):
        self.judged = Judged(mapping, bounds)
        self.place = self.judged.start()

    def take(self, *choices):
        for choice in choices:
            self.place, _ = self.judged.take(self.place, choice)

    def settle(self, arrives=lambda one: True):
        """Disks write, and these messages arrive."""
        while left := [
            one
            for one in world.choices(self.place.world)
            if isinstance(one, Flush) or (isinstance(one, Deliver) and not one.keep and arrives(one))
        ]:
            self.take(left[0])

    def waiting(self, target, kind):
        """The messages of a kind that are on their way to a node."""
        return [Deliver(*one) for one in self.place.world.network if one[1] == target and type(one[2]) is kind]


def test_a_crash_may_undo_a_vote_in_a_slot_that_a_snapshot_covers():
    script = Script(multi_paxos.MAPPING, multi_paxos.MAPPING.walks()[0])
    for order in (Give("n1", "campaign"), Give("n1", "propose"), Give("n3", "compact")):
        script.take(order)
        script.settle(lambda one: one.target != "n3" or type(one.message) is not Accept)
    script.take(Give("n1", "propose"))
    assert script.place.world.machines["n3"].state.copy.snapshot.index == 1
    script.take(*reversed(script.waiting("n3", Accept)), Crash("n3"), Restart("n3"))
    assert script.place.position.state.Acceptor_votes[multi_paxos.MAPPING.atom("n3")][1] is None


def test_a_copy_of_a_question_to_the_lock_may_outlive_the_node_that_has_denied_it():
    script, take = (
        Script(redis_lock.MAPPING, redis_lock.MAPPING.walks()[0]),
        (b"SET", b"lock", b"c0", b"NX", b"PX", b"1000"),
    )

    def elect():
        script.take(*[Give(node, "wait") for node in ("n1", "n2", "n3")], Give("n3", "campaign"))
        script.settle(lambda one: not isinstance(one.message, Ask))

    script.take(*[Pass("n3")] * 5)
    elect()
    script.take(Give("n3", "resign"), Call("n2", take))
    (first,) = script.waiting("n3", Ask)
    script.take(replace(first, keep=True))
    script.take(*script.waiting("n2", Answer), Pass("n2"), Crash("n3"), Restart("n3"))
    elect()
    script.take(*reversed(asks := script.waiting("n3", Ask)))
    assert len(asks) == 2 == script.place.world.machines["n3"].state.at.offset


def test_a_leader_of_raft_that_has_not_applied_all_cannot_know_that_no_key_expires():
    script = Script(raft.MAPPING, raft.MAPPING.walks()[1])
    script.take(Give("n1", "campaign"))
    script.settle()
    script.take(Call("n1", (b"SET", b"lease", b"1", b"NX", b"PX", b"500")))
    script.settle()
    s = script.place.world.machines["n1"].state
    behind = Turn(replace(s, replica=replace(s.replica, applied=s.commit - 1, value=KEYS.empty), clock=s.clock + 900))
    index = reads.fresh_index(behind)
    assert behind.s.log.entry(index).time >= s.log.last_time + 900
