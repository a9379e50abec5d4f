"""The comparison of the keys in member/snap/db."""

from random import Random

import pytest

from tests.observe.etcd.files import PAGE, Log, compared, proto, put, save_database, saved, three

HISTORY = {2: "a=1", 3: "b=1", 4: "a=2", 5: "c=1", 6: "b", 7: "a=3", 8: "d=1"}


def as_of(last, compacted=0):
    """The history up to a revision, after a compaction."""
    latest = {change[0]: number for number, change in HISTORY.items() if number <= compacted}
    kept = {number for number in latest.values() if "=" in HISTORY[number]}
    return {number: change for number, change in HISTORY.items() if number in kept or compacted < number <= last}


@pytest.fixture
def restored(tmp_path):
    return saved(tmp_path, *(Log(number).restored().enter(2, 1).entry().commit() for number in (1, 2)))


def test_all_moments_of_one_history_agree(restored):
    moments = [(last, compacted) for last in (2, 5, 6, 8) for compacted in (0, 4, 6, 8) if compacted <= last]
    for first in moments:
        for second in moments:
            for folder, (last, compacted) in zip(restored, (first, second), strict=True):
                save_database(folder, as_of(last, compacted), last + 10, compacted)
            assert compared(*restored).verdict == "accepted", (first, second)


@pytest.mark.parametrize(
    ("changes", "compacted", "revision", "line"),
    [
        (as_of(7), 0, 8, "  revision 8: put d"),
        ({**as_of(6), 7: "d=1"}, 0, 7, "  revision 7: put a"),
        ({7: "a=3", 8: "d=1"}, 8, 5, "  revision 5: put c"),
    ],
)
def test_members_from_different_backups(changes, compacted, revision, line, restored):
    (finding,) = compared(
        save_database(restored[0], HISTORY, 4), save_database(restored[1], changes, 4, compacted)
    ).findings
    assert (finding.verdict, finding.facts["revision"], finding.suspects) == ("rejected", revision, ())
    assert finding.details[:2] == ["only on n1:", line]


def test_a_backup_without_databases_gets_no_verdict(restored):
    found = compared(save_database(restored[0], HISTORY, 4), restored[1])
    assert (found.verdict, found.next_steps) == ("unknown", ["add member/snap/db of n2"])


@pytest.mark.parametrize(
    ("changes", "verdict"),
    [
        ({**HISTORY, 4: "a=9"}, "unknown"),
        ({2: "a=1", 8: "d=1"}, "unknown"),
        ({**HISTORY, 4: "x=1", 5: "c"}, "rejected"),
    ],
)
def test_a_difference_that_damage_explains_gets_no_verdict(changes, verdict, tmp_path):
    n1, n2, _ = saved(tmp_path, *three("a"))
    assert compared(save_database(n1, HISTORY, 4), save_database(n2, changes, 4)).verdict == verdict


@pytest.mark.parametrize(("last", "verdict"), [(8, "unknown"), (5, "rejected")])
def test_a_folder_from_before_the_restore(last, verdict, restored, tmp_path):
    before = save_database(three("a", "b")[2].save(tmp_path), HISTORY, 20)
    (finding,) = compared(*(save_database(folder, as_of(last), 4) for folder in restored), before).findings
    assert finding.verdict == verdict and "was restored from a backup and n3 was not" in finding.summary


def test_an_unreadable_database_with_data_from_before_the_log_gets_no_verdict(restored):
    for folder in restored:
        save_database(folder, HISTORY, 4)
    (restored[0] / "member/snap/db").write_bytes(b"other")
    found = compared(*restored)
    assert found.verdict == "unknown" and "not a bbolt database" in found.omitted[0].reason


def test_damage_is_never_an_accusation(restored):
    folders = [save_database(folder, HISTORY, 4) for folder in restored]
    file, random, verdicts = folders[0] / "member/snap/db", Random(0), set()
    whole = file.read_bytes()
    for _ in range(400):
        at = random.randrange(4) * PAGE + random.randrange(350)
        flipped = whole[:at] + bytes([whole[at] ^ 1 << random.randrange(8)]) + whole[at + 1 :]
        file.write_bytes(random.choice([flipped, flipped, flipped, whole[:at], whole[:at].ljust(len(whole), b"\0")]))
        verdicts.add(compared(*folders).verdict)
    file.write_bytes(whole[: 3 * PAGE + 10] + bytes([len(HISTORY) - 1]) + whole[3 * PAGE + 11 :])  # the count of keys
    assert verdicts | {compared(*folders).verdict} == {"accepted", "unknown"}


@pytest.mark.parametrize(
    ("entry", "last", "verdict"),
    [(proto(_7=proto(_1=8)), 7, "rejected"), (put("d"), 7, "accepted"), (put("d"), 6, "unknown")],
)
def test_a_database_that_is_behind_lacks_only_the_writes_that_it_has_not_applied(entry, last, verdict, tmp_path):
    n1, n2 = saved(tmp_path, *(Log(number).restored().enter(2, 1).entry(entry).commit() for number in (1, 2)))
    assert compared(save_database(n1, HISTORY, 4), save_database(n2, as_of(last), 3)).verdict == verdict


def test_an_older_backup_has_a_key_whose_deletion_was_compacted(restored):
    folders = save_database(restored[0], as_of(6, 6), 4, 6), save_database(restored[1], as_of(5), 4)
    (finding,) = compared(*folders).findings
    assert (finding.verdict, finding.details[-2]) == ("rejected", "  revision 3: put b")


def test_a_live_copy_of_a_restored_cluster_may_lack_its_last_revisions(tmp_path):
    n1, n2 = saved(tmp_path, *(Log(number).restored().enter(2, 1).write("d") for number in (1, 2)))
    assert compared(save_database(n1, HISTORY, 4), save_database(n2, as_of(7), 4)).verdict == "unknown"
