"""Simulations of the replica set reach the document store, so a snapshot that leaves out a part of it is found."""

from dataclasses import replace

import pytest

from impl.replica_set import MACHINE
from impl.replica_set.documents.store import Store
from refinement.replica_set import MAPPING
from tests.refinement import runs

pytestmark = pytest.mark.mutants


@pytest.mark.parametrize("part", ["sessions", "inserted", "indexes"])
@pytest.mark.sampled(3)
def test_a_snapshot_that_leaves_out_a_part_of_the_documents_is_found(part, monkeypatch):
    def dump(pair, same):
        return MACHINE.dump(replace(pair, second=replace(pair.second, **{part: getattr(Store(), part)})), same)

    monkeypatch.setattr(type(MAPPING), "machine", replace(MACHINE, dump=dump))
    assert "would not restore its state" in str(runs.simulations(MAPPING, range(20), 3.0))
