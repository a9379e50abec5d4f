"""The comparison of logs: an ordinary past is accepted, and lost writes are named."""

from itertools import permutations
from random import Random

import pytest

from pyspec import run
from pyspec.observe.etcd import segments
from tests.observe.etcd.files import Log, compared, proto, put, refusal, save_database, saved, three


def keys(side, part="writes"):
    return [key for write in side[part] for key in write["keys"]]


def rolled_back():
    """n1 has committed x and y with n2, which then lost them."""
    n1, n2, n3 = three("a", "b")
    n1.write("x", "y")
    return n1, n2.enter(3, 2).entry().commit(), n3.enter(3, 2).entry().commit()


def test_copies_from_different_times_are_checked_as_far_as_two_have_them(tmp_path):
    n1, n2, n3 = three("a")
    n2.write("b", "c")
    n3.write("b", "c").enter(3, 3).write("d", "e", "f")
    found = compared(*saved(tmp_path, n1, n2, n3))
    assert (found.verdict, found.checked, found.total) == ("accepted", 6, 9)
    assert [(part.count, "only n3" in part.reason) for part in found.omitted] == [(3, True)]


def test_an_entry_is_checked_before_its_commit_is_recorded(tmp_path):
    n1, n2, _ = three("a")
    found = compared(*saved(tmp_path, n1.write("b"), n2.entry(put("b"))))
    assert (found.verdict, found.checked, found.total) == ("accepted", 5, 5)
    assert found.notes == ["voters whose folders are not here: n3"]


def test_versions_encode_the_same_entries_differently(tmp_path):
    logs = [Log(number, old=number == 1).enter(2, 1).entry().write("a") for number in (1, 2, 3)]
    assert compared(*saved(tmp_path, *logs)).verdict == "accepted"


def test_an_earlier_entry_may_replace_an_uncommitted_one_of_a_later_term(tmp_path):
    """Figure 8 of the Raft paper."""
    n1, n2, n3 = three("a")
    n3.enter(3, 3).entry(put("never"))
    n1.entry(put("b")).enter(4, 1).entry().commit()
    n2.enter(3, 3).enter(4, 1).entry(put("b"), term=2).entry().commit()
    assert compared(*saved(tmp_path, n1, n2, n3)).verdict == "accepted"
    n3.enter(4).back_to(4).entry(put("b"), term=2).entry().commit()
    assert compared(*saved(tmp_path, n1, n2, n3)).verdict == "accepted"


@pytest.mark.parametrize("is_committed", [True, False])
def test_a_snapshot_from_the_leader_does_not_commit_the_entries_that_it_replaces(is_committed, tmp_path):
    n1, n2, n3 = three("a")
    for key in "vwxyz":
        n1.entry(put(key))
    for log in (n2, n3):
        log.enter(3, 2).write("b", "c", "d", "e")
    n1.enter(3).snapshot(6, 3)
    if is_committed:
        n1.back_to(6).entry(put("d")).entry(put("e")).commit()
    assert compared(*saved(tmp_path, n1, n2, n3)).verdict == "accepted"


def test_an_entry_after_a_snapshot_from_the_leader_is_compared(tmp_path):
    n1, n2, _ = three("a")
    n1.entry(put("stale")).entry(put("stale")).enter(3).snapshot(6, 3).write("other")
    (finding,) = compared(*saved(tmp_path, n1, n2.enter(3, 2).write("b", "c", "d"))).findings
    assert [keys(side) for side in finding.facts["sides"]] == [["other"], ["d"]]


def test_a_committed_entry_may_be_written_twice(tmp_path):
    n1, n2, _ = three("a")
    assert compared(*saved(tmp_path, n1.back_to(3).write("a", "b"), n2.write("b"))).verdict == "accepted"


def test_purged_entries_are_counted(tmp_path):
    logs = [log.cut().write("c", "d").cut().write("e") for log in three("a", "b")]
    found = compared(*(log.save(tmp_path, purged=purged) for log, purged in zip(logs, (1, 2, 2), strict=True)))
    assert (found.verdict, found.checked, [part.count for part in found.omitted]) == ("accepted", 1, [2, 5, None])
    assert "was not compared" in found.omitted[-1].reason


def test_logs_without_a_common_entry_get_no_verdict(tmp_path):
    n1, n2, _ = three("a")
    folders = [n1.save(tmp_path), n2.write("b").cut().write("c").save(tmp_path, purged=1)]
    assert compared(*folders).verdict == "unknown"
    found = compared(save_database(folders[0], {2: "a=1"}, 4), save_database(folders[1], {2: "a=1", 3: "b=1"}, 5))
    assert (found.verdict, found.unit, found.checked, found.total) == ("accepted", "revisions of keys", 1, 2)


def test_a_rollback_names_the_writes_and_no_server(tmp_path):
    n1, n2, n3 = rolled_back()
    for folders in permutations(saved(tmp_path, n1.entry(put("z")), n2, n3)):
        (finding,) = compared(*folders).findings
        assert finding.summary == "writes are lost: n2, n3 lack 2 committed writes of n1, from entry 6 on"
        assert (keys(finding.facts["lost"]), keys(finding.facts["lost"], "uncommitted")) == (["x", "y"], ["z"])
        assert not finding.suspects and "at least 1 of n2, n3 must have stored entry 7" in finding.details[-2]


def test_two_folders_of_one_member_show_who_lost_the_writes(tmp_path):
    _, n2, n3 = rolled_back()
    before = three("a", "b", "x")[1].save(tmp_path, "before")
    assert compared(before, *saved(tmp_path, n2, n3)).suspects == ["n2"]


def test_a_new_leader_that_has_committed_nothing_shows_the_loss(tmp_path):
    n1, n2, _ = three("a")
    (finding,) = compared(*saved(tmp_path, n1.write("x"), n2.enter(3, 2).entry())).findings
    assert (finding.kind, keys(finding.facts["lost"])) == ("lost", ["x"])


def test_a_loss_ends_where_a_snapshot_repairs_the_log(tmp_path):
    n1, n2, n3 = rolled_back()
    n1.enter(3).snapshot(8, 3).commit().write("e")
    (finding,) = compared(*saved(tmp_path, n1, n2.write("c", "d", "e"), n3)).findings
    assert keys(finding.facts["lost"]) == ["x", "y"]


def test_the_term_of_a_snapshot_shows_a_loss_without_common_entries(tmp_path):
    joined = Log(4, members=0).enter(3).snapshot(6, 3).commit()
    (finding,) = compared(*saved(tmp_path, rolled_back()[0], joined)).findings
    assert keys(finding.facts["lost"]) == ["x", "y"]


def test_a_blank_server_is_named_only_if_it_had_taken_part(tmp_path):
    for published, suspects in ((2, ["n2"]), (3, [])):
        n1, _, n3 = (log.publish(published) for log in three())
        n2 = Log(2).enter(3, 3).snapshot(4, 2).commit().write("b")
        result = run.observe("etcd", saved(tmp_path, n1.write("x"), n2, n3.enter(3, 3).write("b")))
        assert (result.exit_code, list(result.suspects)) == (1, suspects)
        assert ("n2 starts with an empty disk" in result.text) == bool(suspects)


def test_a_lost_disk_is_found_when_the_writes_survive(tmp_path):
    n1, n2, n3 = three("a")
    n1.write("x").enter(3, 1).entry().commit()
    for log in (n2, n3):
        log.enter(3, 1).entry(put("x"), term=2).entry().commit()
    found = compared(*saved(tmp_path, n1, n2, n3))
    assert ([one.kind for one in found.findings], found.suspects) == (["lost_disk"], [])
    assert compared(*saved(tmp_path, n1, n2)).verdict == "accepted"


def test_a_learner_is_compared_and_is_no_part_of_a_majority(tmp_path):
    n1, n2, n3 = (log.change(3, 4).change(3, 5).commit() for log in three())
    learners = [Log(number).enter(2).change(3, 4).change(3, 5).commit().enter(3) for number in (4, 5)]
    logs = [n1.write("a").enter(3), n2.write("a").enter(3), n3.enter(3), *learners]
    assert compared(*saved(tmp_path, *logs)).verdict == "accepted"
    learners[0].write("other")
    assert compared(*saved(tmp_path, *logs)).verdict == "rejected"


def test_two_leaders_of_a_term_are_found_in_uncommitted_entries(tmp_path):
    n1, n2, _ = three("a")
    (finding,) = compared(*saved(tmp_path, n1.entry(put("x")), n2.entry(put("y")))).findings
    assert finding.summary == "term 2 had two leaders: entry 5 of term 2 differs on n1 and n2"


@pytest.mark.parametrize(
    ("spoil", "words"),
    [
        (lambda log: log.enter(2, 3), "voted twice in term 2"),
        (lambda log: log.enter(4).enter(3), "went back from term 4"),
        (lambda log: log.enter(3).back_to(3).entry(), "overwrote its committed entry 4"),
    ],
)
def test_what_no_correct_server_writes(spoil, words, tmp_path):
    n1, n2, _ = three("a")
    found = compared(*saved(tmp_path, n1, spoil(n2)))
    assert found.suspects == ["n2"] and words in found.findings[0].summary


@pytest.mark.parametrize("ahead", [(), ("b",)])
def test_two_forced_servers_diverge(ahead, tmp_path):
    n1, n2, n3 = three("a")
    found = compared(*saved(tmp_path, n1.force(2, 3).write("x"), n2.write(*ahead).force(1, 3).write("y"), n3))
    assert [keys(side) for side in found.findings[0].facts["sides"]] in ([["x"], ["y"]], [["b", "y"], ["x"]])
    assert found.suspects == ["n1", "n2"]


def test_a_stale_forced_server_is_named_and_not_those_that_join_it(tmp_path):
    n1, n2, _ = three("a")
    joined = Log(4).enter(2).write("a").force(2, 3)
    folders = saved(tmp_path, n1.force(2, 3).change(0, 4).commit(), n2.write("x"), joined.change(0, 4).commit())
    (finding,) = compared(*folders).findings
    assert (keys(finding.facts["lost"]), finding.suspects) == (["x"], ["n1"])


def test_an_earlier_recovery_is_not_blamed_for_a_later_loss(tmp_path):
    n1 = three("a")[0].force(2, 3).change(0, 4).change(0, 5).write("x")
    found = compared(*saved(tmp_path, n1, Log(4, members=0).enter(4).snapshot(9, 4).commit()))
    assert (found.verdict, found.suspects) == ("rejected", [])


@pytest.mark.parametrize(("holders", "verdict"), [(1, "accepted"), (2, "unknown")])
def test_a_write_that_forcing_discards_may_have_been_acknowledged(holders, verdict, tmp_path):
    logs = three("a")
    for log in logs[:holders]:
        log.entry(put("x"))
    logs[0].force(2, 3).write("b")
    assert compared(*saved(tmp_path, *logs)).verdict == verdict


@pytest.mark.parametrize(
    ("applied", "replacement", "verdict"), [(5, "y", "rejected"), (4, "y", "accepted"), (5, "lost", "accepted")]
)
def test_a_database_shows_that_the_last_entry_was_committed(applied, replacement, verdict, tmp_path):
    n1, n2, _ = three("a")
    folders = saved(tmp_path, n1.entry(put("lost")), n2.enter(3, 2).write(replacement))
    save_database(folders[0], {2: "a=value", 3: "lost=value"} if applied == 5 else {2: "a=value"}, applied)
    save_database(folders[1], {2: "a=value", 3: f"{replacement}=value"}, 5)
    found = compared(*folders)
    assert found.verdict == verdict
    assert [keys(one.facts["lost"]) for one in found.findings] == [["lost"]] * (verdict == "rejected")


def test_requests_are_described_without_values_and_passwords(tmp_path):
    n1, n2, _ = three()
    txn = proto(_2=proto(_2=proto(_1=b"t", _2=b"secret")), _3=proto(_4=proto(_2=proto(_3=proto(_1=b"a", _2=b"b")))))
    v2 = proto(_1=7, _2=b"PUT", _3=b"/1/old", _4=b"secret")
    for request in (proto(_6=txn), proto(_8=proto(_2=255)), proto(_1100=proto(_1=b"ann", _2=b"secret")), v2, b"\xff"):
        n1.entry(request).commit()
    (finding,) = compared(*saved(tmp_path, n1, n2.enter(3).write("y"))).findings
    assert [write["request"] for write in finding.facts["lost"]["writes"]] == [
        "txn that may put t, delete a up to b",
        "lease grant ff",
        "user add ann",
        "v2 PUT /old",
        "a request in an unknown format",
    ]


@pytest.mark.parametrize("seed", range(12))
def test_one_different_value_is_found_wherever_the_chunks_end(seed, monkeypatch, tmp_path):
    random = Random(seed)
    monkeypatch.setattr(segments, "CHUNK", random.choice([64, 500, 4000]))
    logs, wrong = three(), random.randrange(200)
    for number in range(200):
        value, is_election = random.randbytes(random.choice([1, 1, 1, 700])), random.random() < 0.05
        for log in logs:
            if is_election:
                log.entry(put("overwritten")).back_to(log.last - 1).enter(log.term + 1)
            log.entry(put(f"k{number}", value + b"!" * (number == wrong and log.number == 2)))
            if random.random() < 0.5 or number == 199:
                log.commit()
            if random.random() < 0.02:
                log.cut()
    found = compared(*saved(tmp_path, *logs))
    assert [keys(side) for one in found.findings for side in one.facts["sides"]] == [[f"k{wrong}"]] * 2
    assert found.checked == found.total == 203


def test_folders_that_cannot_be_compared(tmp_path):
    n1 = Log(1).save(tmp_path)
    assert "the cluster has 3 servers, and this is the only folder" in refusal(n1)
    assert "from the same server" in refusal(n1, Log(1).save(tmp_path, "copy"))
    assert "different clusters" in refusal(n1, Log(2, cluster=5).save(tmp_path))


def test_a_cluster_of_one_server(tmp_path):
    assert compared(Log(1, members=1).enter(2, 1).write("a").save(tmp_path)).verdict == "accepted"
