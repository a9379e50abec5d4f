"""`observe` gives whole logs as traces. Cut anywhere, they get the verdict of the whole."""

from dataclasses import replace
from pathlib import Path

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.conform import load_mapping
from pyspec.observe.etcd import stretches, wal
from pyspec.observe.systems import system
from pyspec.observe.verbs import observing

pytestmark = pytest.mark.library

HERE = Path(__file__).parents[1] / "recorded"


def verdicts(name, folder):
    etcd = system("etcd")
    seen, mapping = etcd.observe(sorted((HERE / name).iterdir())), load_mapping(etcd.spec, etcd.mapping)
    traces = enumerate(observing.traces_in(seen))
    return [observing.validate(etcd, mapping, trace, seen.sizes, folder / str(n), None).verdict for n, trace in traces]


@pytest.mark.parametrize("records", [23, 60])
def test_every_stretch_of_a_correct_run_is_accepted(records, monkeypatch, tmp_path):
    monkeypatch.setattr(stretches, "RECORDS", records)
    found = verdicts("etcd", tmp_path)
    assert len(found) > 2 and set(found) == {"accepted"}


def test_an_entry_that_differs_is_found_in_a_later_stretch(monkeypatch, tmp_path):
    def changed(log):
        for one, at in wal.written(log):
            wrong = log.folder.name == "n2" and isinstance(one, wal.Entry) and one.index == 70
            yield replace(one, digest=one.digest + 1) if wrong else one, at

    monkeypatch.setattr(stretches, "RECORDS", 60)
    monkeypatch.setattr(stretches, "written", changed)
    found = verdicts("etcd", tmp_path)
    assert found[0] == "accepted" and found.count("rejected") == 1


def test_a_cluster_that_grew_from_one_server_through_a_snapshot(tmp_path):
    assert verdicts("etcd_grown", tmp_path) == ["accepted"] * 3
    with pytest.raises(SpecError, match="the cluster has 3 servers"):
        system("etcd").observe([HERE / "etcd_grown" / "n2"])


@pytest.mark.parametrize(("name", "verdict"), [("etcd_paused", "accepted"), ("etcd_blank_disk", "rejected")])
def test_a_whole_log(name, verdict, tmp_path):
    assert verdicts(name, tmp_path) == [verdict]
