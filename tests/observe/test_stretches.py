"""Logs of etcd that are long, or lack their beginning: cut anywhere, they get the verdict of the whole."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from pyspec.cli.main import guarded
from pyspec.observe.etcd import stretches, wal

HERE = Path(__file__).parent / "recorded"


def verdicts(name, capsys):
    guarded(["observe", "etcd", *map(str, sorted((HERE / name).iterdir())), "--json"])
    return [trace["verdict"] for trace in json.loads(capsys.readouterr().out)["traces"]]


@pytest.mark.parametrize("records", [23, 60])
def test_every_stretch_of_a_correct_run_is_accepted(records, monkeypatch, capsys):
    monkeypatch.setattr(stretches, "RECORDS", records)
    found = verdicts("etcd", capsys)
    assert len(found) > 2 and set(found) == {"accepted"}


def test_an_entry_that_differs_is_found_in_a_later_stretch(monkeypatch, capsys):
    def changed(log):
        for one, at in wal.written(log):
            wrong = log.folder.name == "n2" and isinstance(one, wal.Entry) and one.index == 70
            yield replace(one, digest=one.digest + 1) if wrong else one, at

    monkeypatch.setattr(stretches, "RECORDS", 60)
    monkeypatch.setattr(stretches, "written", changed)
    found = verdicts("etcd", capsys)
    assert found[0] == "accepted" and found.count("rejected") == 1


def test_a_cluster_that_grew_from_one_server_through_a_snapshot(capsys):
    assert verdicts("etcd_grown", capsys) == ["accepted"] * 3
    assert guarded(["observe", "etcd", str(HERE / "etcd_grown" / "n2")]) == 2
    assert "the cluster has 3 servers" in capsys.readouterr().err
