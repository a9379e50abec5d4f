"""Unfinished writes are skipped as etcd skips them. Damage is refused or reported, and is never an accusation."""

from random import Random

import pytest

from pyspec.base.diagnostics import SpecError
from tests.observe.etcd.files import compared, put, refusal, saved, three


def segment(folder, number=-1):
    return sorted((folder / "member/wal").glob("*.wal"))[number]


def overwrite(file, start, data):
    content = bytearray(file.read_bytes())
    content[start : start + len(data)] = data
    file.write_bytes(content)


@pytest.fixture
def logs():
    """Logs whose last entry covers bytes 512 to 2,048."""
    return [log.entry(put("big", b"x" * 2000)).commit() for log in three("a")]


def test_a_record_with_a_sector_of_zeros_is_torn(logs, tmp_path):
    folders = saved(tmp_path, *logs)
    overwrite(segment(folders[0]), 1024, bytes(512))
    found = compared(*folders)
    assert found.verdict == "accepted" and "the log of n1 ends in an unfinished write" in found.notes[0]


@pytest.mark.parametrize(("start", "data"), [(1025, bytes(512)), (1024, b"y")])
def test_other_damage_in_the_last_entry_is_refused(start, data, logs, tmp_path):
    folders = saved(tmp_path, *logs)
    overwrite(segment(folders[0]), start, data)
    assert "the file is damaged" in refusal(*folders)


def test_zeros_before_synced_records_get_no_verdict(logs, tmp_path):
    folders = saved(tmp_path, *(log.write("b") for log in logs))
    overwrite(segment(folders[0]), 1024, bytes(512))
    found = compared(*folders)
    assert found.verdict == "unknown" and "has a hole" in found.omitted[0].reason


def test_only_the_last_segment_can_be_torn(logs, tmp_path):
    folders = saved(tmp_path, *(log.cut() for log in logs))
    overwrite(segment(folders[0], 0), 1024, bytes(512))
    assert "the file is damaged" in refusal(*folders)


@pytest.mark.parametrize("zeros", [0, 3000])
def test_a_copy_may_end_at_any_byte(zeros, tmp_path):
    folders = saved(tmp_path, *three("a")[:2])
    whole = segment(folders[0]).read_bytes().rstrip(b"\0")
    for length in range(len(whole) - 90, len(whole) + 1):
        segment(folders[0]).write_bytes(whole[:length] + bytes(zeros))
        assert compared(*folders).verdict == "accepted"
    assert compared(*folders).notes == ["voters whose folders are not here: n3"]


def test_the_checksum_continues_across_segments(tmp_path):
    logs = three("a")
    length = len(logs[0].file)
    folders = saved(tmp_path, *(log.write("b").cut().write("c") for log in logs))
    assert compared(*folders).checked == 6
    segment(folders[0], 0).write_bytes(segment(folders[0], 0).read_bytes()[:length])
    assert "does not continue the checksum" in refusal(*folders)


def test_a_missing_segment_between_others_gets_no_verdict(tmp_path):
    folders = saved(tmp_path, *(log.cut().write("b").cut().write("c") for log in three("a")[:2]))
    segment(folders[0], 1).unlink()
    found = compared(*folders)
    assert (found.verdict, found.checked, found.total) == ("unknown", 5, 6)
    assert found.next_steps == [f"add {1:016x}-*.wal to {folders[0]}/member/wal"]


def test_other_files_beside_the_segments_are_ignored(tmp_path):
    folders = saved(tmp_path, *three("a"))
    for name in ("0.tmp", f"{segment(folders[0]).name}.broken", "backup.wal"):
        (folders[0] / "member/wal" / name).write_bytes(b"other")
    assert compared(*folders).verdict == "accepted"


def test_a_folder_that_only_etcd_may_read(monkeypatch, tmp_path):
    monkeypatch.setattr("os.access", lambda *_, **__: False)
    assert "permission denied" in refusal(*saved(tmp_path, *three()))


def test_damage_is_never_an_accusation(tmp_path):
    logs = [log.snapshot(4, 2).cut().enter(3, 2).entry().commit().write("b", "c") for log in three("a")]
    folders, random, verdicts = saved(tmp_path, *logs), Random(0), set()
    for file in (segment(folders[0], 0), segment(folders[0])):
        whole = file.read_bytes()
        end = len(whole.rstrip(b"\0"))
        types = [at + 1 for at in range(8, end, 8) if whole[at] == 8]
        flips = [(at, bit) for at in types for bit in range(3)]
        flips += [(random.randrange(end), random.randrange(8)) for _ in range(150)]
        spoiled = [whole[:at] + bytes([whole[at] ^ 1 << bit]) + whole[at + 1 :] for at, bit in flips]
        for content in [*spoiled, b"", random.randbytes(500), *(whole[: random.randrange(end)] for _ in range(30))]:
            file.write_bytes(content)
            try:
                verdicts.add(compared(*folders).verdict)
            except SpecError:
                verdicts.add("refused")
        file.write_bytes(whole)
    assert "refused" in verdicts and verdicts <= {"accepted", "unknown", "refused"}
