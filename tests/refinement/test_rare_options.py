"""Bugs that show only with forged messages, with rare options, or in an implementation invariant."""

from dataclasses import replace
from random import Random

import pytest

from impl.causal_crdt import Accounts
from impl.crdt_counter import Counters
from impl.multi_paxos import MultiPaxos
from impl.pbft.core import Accepted, Pbft
from impl.pbft.signed import votes
from impl.pbft.signed.messages import Operation
from impl.raft import compaction, machine
from impl.raft.messages import Install, Snapshot
from impl.raft.state import log_time
from impl.shared.gateway import Gateway
from impl.shared.ordered import Ordered
from impl.shared.tentative import Tentative
from pyspec.refine.checker.scenario import Call, Scenario, run
from pyspec.refine.checker.walks import CheckedCluster
from pyspec.refine.strategies.campaign import walk_of
from pyspec.refine.strategies.chaos import random_single_fault
from pyspec.runtime.core.effects import AdminCommand, Receive
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.protocol import Setup
from refinement import binlog, causal_crdt, crdt_counter, galera, multi_paxos, pbft, raft, redis_lock, replica_set
from tests.impl.mutants import edited
from tests.refinement import runs

pytestmark = pytest.mark.mutants

PROVED, SOUND, PIECES = Pbft.proved, Pbft.sound, compaction.pieces
FORGEABLE = {
    "evidence without a contradiction": (votes, "convicts", lambda keys, m: keys.genuine(m.one)),
    "one vote counted twice": (
        Pbft,
        "proved",
        lambda self, s, votes: PROVED(self, s, votes) or len(votes) > len(set(votes)),
    ),
    "a view change without its signature": (
        Pbft,
        "sound",
        lambda self, s, change: SOUND(self, s, s.keys.sign(change)),
    ),
}


@pytest.mark.parametrize("name", FORGEABLE)
@pytest.mark.sampled(2)
def test_a_forgery_that_would_be_believed_is_reported_without_any_faulty_node(name, monkeypatch):
    monkeypatch.setattr(*FORGEABLE[name])
    assert "given a forged" in str(runs.walks(pbft.MAPPING, range(200)))


def test_pbft_waits_for_no_operation_below_the_floor_of_forgotten_clients():
    bounds = pbft.MAPPING.walks()[1]
    checked = CheckedCluster(pbft.MAPPING, replace(bounds, options=(*bounds.options, ("most_clients", 1))))
    assert not any(walk_of(checked, seed).rejection for seed in range(6))


def test_a_large_operation_that_an_earlier_view_has_left_does_not_fill_the_window_of_pbft():
    protocol = pbft.MAPPING.protocol
    s, _ = protocol.boot(Setup("n2", pbft.MAPPING.nodes, {"checkpoint_bytes": 40}), (), 0, 1)
    s = replace(s, view=1, accepted=Map({1: Accepted(0, 1, Operation("client", b"", 1, bytes(200)))}))
    assert protocol.step(s, AdminCommand("propose"))[0].accepted[1].view == 1


def test_large_snapshots_are_checked(monkeypatch):
    mapping = raft.MAPPING.with_options(small_bytes=0, keep_entries=0, compact_entries=2)
    scenario = Scenario(0, 2.5, calls=tuple(Call(1.5 + n / 10, 0, "n1", (b"INCR", b"counter")) for n in range(5)))
    assert run(mapping, scenario).rejection is None
    monkeypatch.setattr(compaction, "pieces", lambda header, whole, rest, kind: PIECES(header, whole, rest[1:], kind))
    assert run(mapping, scenario).rejection.kind == "recovery"


def test_the_time_of_rafts_log_goes_on_from_a_snapshot_that_is_later():
    s, _ = raft.MAPPING.protocol.boot(Setup("n1", raft.MAPPING.nodes), (), 0, 1)
    data = machine.dump(s.replica)
    install = Install(1, Snapshot(3, 1, 2000, s.members, data), 0, len(data), 0)
    s, _ = raft.MAPPING.protocol.step(replace(s, ahead=0), Receive("n2", install, 100))
    assert log_time(replace(s, clock=600)) == 2500


def test_a_read_leaves_the_copy_of_a_lock_as_it_is():
    assert run(redis_lock.MAPPING, random_single_fault(redis_lock.MAPPING, Random(0))).rejection is None


QUIET = {
    "and applies only": (binlog, "on_position", "s.source != s.me or ", ""),
    "a secondary reported term": (replica_set, "on_pull", "not self.update_term(turn, m.term) or ", ""),
    "has not put into its log": (
        replica_set,
        "request",
        "command[0] in self.machine.reads | self.machine.local",
        "True",
    ),
    "flow control begins": (galera, "on_alive", "turn.send(node, Pause(), held=False)", "pass"),
    "has paused it": (galera, "finish", " and not s.paused", ""),
    "outside the primary component": (galera, "request", "s.orderer is None or ", ""),
}


@pytest.mark.parametrize("said", QUIET)
@pytest.mark.sampled(2)
def test_a_bug_that_loses_no_data_is_reported(said):
    module, *change = QUIET[said]
    with edited(said, type(module.MAPPING.protocol.step.__self__), *change).planted():
        assert said in str(runs.walks(module.MAPPING, range(200)))


PROBED = {
    "would carry out": (crdt_counter, Counters, "run", "up >= LIMIT or down >= LIMIT", "False"),
    "would answer": (causal_crdt, Accounts, "run", "return balance, amount", "return balance, min(amount, 1)"),
    "no majority has heard of it": (multi_paxos, Ordered, "proved", "waits <= proof", "True"),
    "says that the answer to": (multi_paxos, Gateway, "submit", "default=1) - 1", "default=1)"),
    "outside its watermarks": (pbft, Pbft, "on_pre_prepare", "inside and ", ""),
    "replies of another ballot": (multi_paxos, MultiPaxos, "give_up", "s.promises, s.accepted,", "s.promises, _,"),
    "for its read": (multi_paxos, Gateway, "read_after", "number <= asked and ", ""),
    "keeps the machine": (binlog, Tentative, "truncate", "turn.s.written = turn.s.shown = None", "pass"),
    "does not increase its timeout": (pbft, Pbft, "tick", "s.failures += 1", "pass"),
}


@pytest.mark.parametrize("said", PROBED)
@pytest.mark.sampled(3)
def test_a_bug_is_reported_before_it_does_harm(said):
    module, *change = PROBED[said]
    with edited(said, *change).planted():
        assert said in str(runs.walks(module.MAPPING, range(200)))


def test_a_client_is_answered_once():
    with edited("again", Tentative, "answer", "s.owed.delete(place)", "s.owed").planted():
        assert "for which nobody waits" in str(runs.single_faults(binlog.MAPPING, range(3), checked=False))
