"""A bug in a feature is rejected by that feature's own specification, and separately by the checks of single steps."""

from random import Random

import pytest

from impl import vector_clock
from impl.raft import compaction, membership, reads
from impl.shared import sessions
from pyspec.refine.checker.refiner import check_cheaply
from pyspec.refine.checker.scenario import run
from pyspec.refine.loading import find
from pyspec.refine.strategies.chaos import random_scenario
from tests.impl.mutants import Mutant, edited, replaced
from tests.refinement import runs

pytestmark = pytest.mark.mutants
BUGS = {
    "raft_reads": edited("half_confirms", reads, "quorum_round", ", reverse=True", ""),
    "raft_snapshots": edited("current_term", compaction, "compact", "term or 0", "s.term + 1"),
    "raft_membership": Mutant("overlap", "changes overlap", replaced(membership.config, "changing", lambda s: False)),
    "raft_sessions": edited("numbers_lost", sessions, "_apply_batch", "last=batch.seq", "last=batch.seq + 1"),
    "dynamo_quorums": edited("one_less", type(vector_clock.PROTOCOL.step.__self__), "enough", ">= quorum", ">= 1"),
}
COMPLAINTS = {
    "raft_reads": "confirms a read",
    "raft_snapshots": "says term",
    "raft_membership": "is pending",
    "dynamo_quorums": "acknowledge",
}


@pytest.mark.parametrize("spec", BUGS)
def test_a_feature_rejects_its_bug(spec: str) -> None:
    mapping = find("vector_clock" if spec == "dynamo_quorums" else "raft")
    with BUGS[spec].planted():
        outcomes = (run(mapping, random_scenario(mapping, Random(seed)), checked=False) for seed in range(60))
        rejections = (
            check_cheaply(mapping.of(one.scenario.nodes), [step for _, step in one.steps]) for one in outcomes
        )
        assert next(filter(None, rejections)).title.startswith(f"{spec}.pspec: ")


@pytest.mark.parametrize("spec", [spec for spec in BUGS if spec != "raft_sessions"])
def test_single_steps_reject_the_bug_too(spec: str) -> None:
    """Exhaustive and guided searches have no whole runs."""
    mapping = find("vector_clock" if spec == "dynamo_quorums" else "raft").replace(whole_runs=())
    with BUGS[spec].planted():
        rejection = runs.caught(mapping, rounds=12)
    assert rejection is not None and COMPLAINTS[spec] in rejection.title
