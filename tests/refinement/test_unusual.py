"""Mistakes that show only with forged messages, or with options that few runs have."""

from dataclasses import replace
from random import Random

import pytest

from impl.pbft import core, views
from impl.raft import compaction
from refinement import pbft, raft, redis_lock
from refinement.harness.following.scenario import Call, Scenario, run
from refinement.harness.following.worlds import Judged
from refinement.harness.ways.campaign import walk_of
from refinement.harness.ways.chaos import random_drill
from tests.refinement import hold

PROVED, SOUND, PIECES = core.Agreement.proved, views.Views.sound, compaction.pieces
FORGEABLE = {
    "evidence without a contradiction": (core, "convicts", lambda keys, m: keys.genuine(m.one)),
    "one vote counted twice": (
        core.Agreement,
        "proved",
        lambda self, s, votes: PROVED(self, s, votes) or len(votes) > len(set(votes)),
    ),
    "a view change without its signature": (
        views.Views,
        "sound",
        lambda self, s, change: SOUND(self, s, s.keys.sign(change)),
    ),
}


@pytest.mark.parametrize("name", FORGEABLE)
@pytest.mark.sampled(2)
def test_a_forgery_that_would_be_believed_is_told_without_any_faulty_node(name, monkeypatch):
    monkeypatch.setattr(*FORGEABLE[name])
    assert "given a forged" in str(hold.walks(pbft.MAPPING, range(200)))


def test_pbft_waits_for_no_operation_below_the_floor_of_forgotten_clients():
    bounds = pbft.MAPPING.walks()[1]
    judged = Judged(pbft.MAPPING, replace(bounds, options=(*bounds.options, ("most_clients", 1))))
    assert not any(walk_of(judged, seed).rejection for seed in range(6))


def test_large_snapshots_are_judged(monkeypatch):
    mapping = raft.MAPPING.given(small_bytes=0, keep_entries=0, compact_entries=2)
    scenario = Scenario(0, 2.5, calls=tuple(Call(1.5 + n / 10, 0, "n1", (b"INCR", b"counter")) for n in range(5)))
    assert run(mapping, scenario).rejection is None
    monkeypatch.setattr(compaction, "pieces", lambda header, whole, rest: PIECES(header, whole, rest[1:]))
    assert run(mapping, scenario).rejection.kind == "recovery"


def test_a_read_leaves_the_copy_of_a_lock_as_it_is():
    assert run(redis_lock.MAPPING, random_drill(redis_lock.MAPPING, Random(0))).rejection is None
