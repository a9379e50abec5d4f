"""What `accepted` must account for. The archive has stopped folders of runs of tests/observe/scenarios/etcd.py."""

import json
import os
import re
from pathlib import Path
from random import Random

import pytest

from pyspec import run
from pyspec.observe.cluster import Cluster, until
from tests.archives import unpack
from tests.observe.cutting import Recording, check_cuts, remove_all, remove_one, truncate_newest
from tests.observe.etcd.files import Log, compared, proto, put, save_database, saved, three
from tests.observe.scenarios.etcd import Run
from tests.observe.scenarios.harness import installed

STORIES = {
    "snapshot_and_authentication_3.3": (0, "accepted"),
    "refused_writes_3.3": (3, "the database of n1 ends 1 revision before"),
    "restored_alone_3.3": (1, "are different clusters: their databases share their history"),
    "rolled_back_3.4": (1, "only on n1: 3 committed writes"),
}
CUTS = [remove_one("*/member/snap/db"), remove_all("*/member/snap/*"), truncate_newest("**/*.wal"), remove_one("n*")]


@pytest.fixture(scope="module")
def stories(tmp_path_factory):
    folder = tmp_path_factory.mktemp("etcd")
    unpack(Path(__file__).parents[1] / "recorded" / "etcd_recovery.tar.xz", folder)
    return folder


@pytest.fixture(autouse=True)
def _without_illustration(monkeypatch):
    monkeypatch.setattr("pyspec.observe.verbs.comparing.EXPLANATION_SECONDS", 0)


@pytest.mark.parametrize("name", STORIES)
def test_what_operators_do(name, stories):
    result = run.observe("etcd", sorted((stories / name).glob("n*")))
    code, words = STORIES[name]
    assert result.exit_code == code and words in result.text
    assert "of no known kind" not in result.text


def check_story(folder, scratch, seeds):
    truth = json.loads((folder / "truth.json").read_text())
    lost = [key.encode() for key in truth["lost"]]

    def has_lost_key(path):
        return path.is_file() and lost[0] in path.read_bytes()

    def could_be_healthy(copy):
        """The files that lack the first lost key, or those that have it, are gone or were copied before it."""
        if folder.name.startswith("rolled_back"):
            return not any(map(has_lost_key, copy.glob("**/*.wal"))) or all(
                len(path.read_bytes()) < len((folder / path.relative_to(copy)).read_bytes()) or has_lost_key(path)
                for path in copy.glob("**/*.wal")
            )
        odd = copy / truth["culprits"][0]
        if folder.name.startswith("restored_alone"):
            return not odd.exists() or len(list(copy.glob("n*"))) == 1
        return not (odd / "member/snap/db").exists() or not any(map(has_lost_key, odd.glob("**/*.wal")))

    names = sorted(path.name for path in folder.glob("n*"))
    check_cuts(Recording("etcd", folder, names, bool(lost), could_be_healthy), CUTS, scratch, seeds)


@pytest.mark.library
@pytest.mark.parametrize("name", STORIES)
def test_removing_evidence(name, stories, tmp_path):
    check_story(stories / name, tmp_path, range(8))


@pytest.mark.slow
@pytest.mark.parametrize("name", STORIES)
def test_removing_evidence_with_more_seeds(name, stories, tmp_path):
    check_story(stories / name, tmp_path, range(8, 50))


@pytest.mark.parametrize(
    ("lacking", "is_running", "verdict"),
    [(0, False, "accepted"), (5, False, "accepted"), (40, False, "unknown"), (40, True, "accepted")],
)
@pytest.mark.parametrize("has_peer", [True, False])
def test_a_database_that_is_behind_its_log(lacking, is_running, verdict, has_peer, tmp_path):
    n1, n2, _ = saved(tmp_path, *three(*(f"k{number}" for number in range(50))))
    for folder, count in ((n1, 50 - lacking), (n2, 50))[: 1 + has_peer]:
        save_database(folder, {number + 2: f"k{number}=value" for number in range(count)}, count + 3)
    if is_running:
        (n1 / "member/wal/0.tmp").touch()
    found = compared(n1, n2)
    assert found.verdict == verdict
    assert any("in the database of n1" in part.what for part in found.unseen) == (verdict == "accepted" and lacking > 0)


@pytest.mark.parametrize(("term", "verdict"), [(2, "accepted"), (3, "unknown")])
def test_a_member_without_a_common_entry_needs_a_common_term(term, verdict, tmp_path):
    joined = [Log(number, members=0).enter(term).snapshot(9, term).commit().write("x") for number in (4, 5)]
    assert compared(*saved(tmp_path, three("a")[0], *joined)).verdict == verdict


def test_a_snapshot_that_is_recorded_after_its_commit_replaces_the_entries_before_it(tmp_path):
    n1, n2, _ = three("a")
    for key in "vwxyz":
        n1.entry(put(key))
    n1.enter(3).back_to(6).entry(put("d")).commit().snapshot(6, 3).write("e")
    assert compared(*saved(tmp_path, n1, n2.enter(3, 2).write("b", "c", "d", "e"))).verdict == "accepted"


def test_an_unknown_request_counts_as_a_write(tmp_path):
    n1, n2, _ = three("a")
    (finding,) = compared(*saved(tmp_path, n1.entry(proto(_77=b"x")).commit(), n2.enter(3).write("y"))).findings
    assert [write["request"] for write in finding.facts["lost"]["writes"]] == ["a request of the unknown kind 77"]
    assert [(side.servers, side.count) for side in finding.sides] == [(["n1"], 1), (["n2"], 1)]


def test_a_loss_whose_start_is_purged_is_a_lower_bound(tmp_path):
    old = three("a", "b")[0].cut().write("x").save(tmp_path, purged=1)
    (finding,) = compared(old, three("a")[1].enter(3).write("y", "z").save(tmp_path)).findings
    assert "lacks at least 1 committed write" in finding.summary


@pytest.mark.parametrize(
    ("theirs", "verdict"), [({}, "unknown"), ({3: "b=1", 4: "c=1"}, "unknown"), ({3: "x=1"}, "rejected")]
)
def test_a_restored_cluster_has_split_only_if_both_took_writes(theirs, verdict, tmp_path):
    n1, n3 = saved(tmp_path, three("a")[0], Log(3, cluster=5).restored())
    save_database(n1, {2: "a=1", 3: "b=1", 4: "c=1"}, 4)
    assert compared(n1, save_database(n3, {2: "a=1", **theirs}, 3)).verdict == verdict


@pytest.mark.slow
def test_the_printed_command_gives_the_revision(tmp_path):
    if not (versions := installed("etcd")):
        pytest.skip("etcd is not installed: apt-get install etcd-server etcd-client")
    with Cluster(tmp_path) as cluster:
        live = Run(Random(0), versions[max(versions)], cluster)
        early = live.backup()
        live.put(600, "key")
        live.settle()
        sources = live.copy(live.members)
        early.replace(sources[0] / "member/snap/db")
        (command,) = re.findall(r"no client writes: etcdctl (.*)", run.observe("etcd", sources).text)[:1]
        for member in live.members:

            def is_complete(member=member):
                return json.loads(live.control(member, *command.split()))[0]["Status"]["header"]["revision"] == 601

            until(is_complete, f"{member.name} has all revisions")


def with_databases(folder, lacking):
    n1, n2, _ = saved(folder, *three(*(f"k{number}" for number in range(50))))
    for member, count in ((n1, 50 - lacking), (n2, 50)):
        save_database(member, {number + 2: f"k{number}=value" for number in range(count)}, count + 3)
    return n1, n2


@pytest.mark.parametrize(("lacking", "verdict"), [(0, "accepted"), (1, "unknown")])
@pytest.mark.parametrize("sign", ["the file of a peer", "a segment of full size"])
def test_a_cleanly_stopped_member_has_applied_all(lacking, verdict, sign, tmp_path):
    n1, n2 = with_databases(tmp_path, lacking)
    if sign == "the file of a peer":
        (n2 / "member/wal/1.tmp").touch()
    else:
        os.truncate(max(n1.glob("member/wal/*.wal")), 64_000_000)
    assert compared(n1, n2).verdict == verdict
    (n1 / "member/wal/0.tmp").touch()
    assert compared(n1, n2).verdict == "accepted"


@pytest.mark.parametrize("change", ["emptied", "renamed", "copied"])
def test_a_database_that_is_given_but_not_read_gets_no_verdict(change, tmp_path):
    n1, n2 = with_databases(tmp_path, 0)
    database = n1 / "member/snap/db"
    if change == "emptied":
        database.write_bytes(b"")
    else:
        (os.rename if change == "renamed" else os.link)(database, database.with_suffix(".bak"))
    assert run.observe("etcd", [n1, n2]).exit_code == (0 if change == "copied" else 3)


def test_one_folder_may_hold_all_members(tmp_path):
    with_databases(tmp_path, 40)
    result = run.observe("etcd", tmp_path)
    assert result.exit_code == 3 and "the database of n1 ends 40 revisions before" in result.text


@pytest.mark.parametrize(("applied", "verdict"), [(2, "accepted"), (1, "unknown")])
def test_a_write_that_forcing_drops_from_the_log_may_stay_in_the_database(applied, verdict, tmp_path):
    one, two, other = (log.entry(put("b")) for log in three("a"))
    folders = saved(tmp_path, one.force(2, 3).entry().commit(), two, other)
    for folder in folders:
        save_database(folder, dict(list({2: "a=value", 3: "b=value"}.items())[:applied]), 3 + applied)
    assert compared(*folders).verdict == verdict
