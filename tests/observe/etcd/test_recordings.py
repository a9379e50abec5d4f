"""Folders of real servers. The archive has runs of tests/observe/scenarios/etcd.py; the others are from `--demo`."""

import json
import tarfile
from pathlib import Path

import pytest

from pyspec import run
from tests.observe.etcd.files import compared

pytestmark = pytest.mark.library

HERE = Path(__file__).parents[1] / "recorded"


@pytest.fixture(scope="module")
def scenarios(tmp_path_factory):
    folder = tmp_path_factory.mktemp("etcd")
    with tarfile.open(HERE / "etcd_scenarios.tar.xz") as archive:
        for member in (member for member in archive if member.isfile()):
            (folder / member.name).parent.mkdir(parents=True, exist_ok=True)
            (folder / member.name).write_bytes(archive.extractfile(member).read())
    return folder


def servers(folder):
    return sorted(folder.glob("n*"))


def truth(folder):
    return json.loads((folder / "truth.json").read_text())


@pytest.mark.parametrize("name", ["live_3.4", "live_3.7"])
def test_live_copies_with_a_past(name, scenarios):
    found = compared(*servers(scenarios / name))
    assert found.verdict == "accepted" and "revisions in the databases" in found.notes[0]


@pytest.mark.parametrize("name", ["other_backups_3.4", "other_backups_3.7"])
def test_members_from_different_backups(name, scenarios):
    (finding,) = compared(*servers(scenarios / name)).findings
    sides = {tuple(side["servers"]): [one["key"] for one in side["revisions"]] for side in finding.facts["sides"]}
    assert finding.verdict == "rejected"
    del sides[tuple(truth(scenarios / name)["culprits"])]
    assert set(truth(scenarios / name)["lost"]) <= set(*sides.values())


def test_a_wiped_server_after_which_the_witness_was_replaced(scenarios):
    known = truth(scenarios / "wiped_3.7")
    (finding,) = compared(*servers(scenarios / "wiped_3.7")).findings
    writes = finding.facts["lost"]["writes"] + finding.facts["lost"]["uncommitted"]
    assert set(known["lost"]) <= {key for write in writes for key in write["keys"]}
    assert (finding.suspects, finding.flaws) == (known["culprits"], ["blank_restart"])


@pytest.mark.parametrize("name", ["etcd", "etcd_paused", "etcd_grown"])
def test_a_healthy_cluster_is_accepted_and_its_last_entries_are_drawn(name, tmp_path):
    assert run.observe("etcd", servers(HERE / name), chart=tmp_path / "last.svg").exit_code == 0
    assert "advance_commit" in (tmp_path / "last.svg").read_text()


@pytest.mark.parametrize("name", ["etcd_blank_disk", "etcd_two_leaders"])
def test_the_specification_explains_a_lost_disk(name):
    report = run.observe("etcd", servers(HERE / name)).to_json()
    (trace,) = report["traces"]
    assert (report["verdict"], report["suspects"]) == ("rejected", ["n2"])
    assert trace["rejection"]["record"]["said"] == "n2 starts with an empty disk"
    assert [one["change"] for one in trace["diagnosis"]["suspects"]] == ["blank_restart"]
