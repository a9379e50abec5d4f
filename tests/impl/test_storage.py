"""Storage recovery: torn writes, damage to acknowledged records, and the record of what is durable."""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from impl.raft.messages import CODEC, Appended, Entry, Hard
from pyspec.runtime.storage import store as storage
from pyspec.runtime.storage.claim import Taken, claim
from pyspec.runtime.storage.disk import SECTOR, FileDisk
from pyspec.runtime.storage.store import HEADER, MOST_KEPT, Corrupt, Store, Write

LOG, LAST = "log-00000000", "last-00000000"


def entry(number: int, size: int = 40) -> Appended:
    """A record of some size, without a zero byte in its data."""
    return Appended((Entry(number, 1, 1, 2, bytes([1 + number]) * size),))


RECORDS = (Hard(1, "n1"), entry(1), entry(2, 3000))


def written(folder: Path, records: tuple[Any, ...] = RECORDS) -> list[int]:
    """A log with a frame for each record, all of them acknowledged; where the frames begin, and where the last ends."""
    store, ends = Store(FileDisk(folder), CODEC), [0]
    store.load()
    for record in records:
        store.write(Write((record,)))
        ends.append((folder / LOG).stat().st_size)
    return ends


def load(folder: Path) -> tuple[tuple[Any, ...], list[str]]:
    """Load a folder as a new process would. Return its records and the events that the store reported."""
    reported: list[str] = []
    return Store(FileDisk(folder), CODEC, lambda event, **fields: reported.append(event)).load(), reported


def change(path: Path, edit: Callable[[bytearray], Any]) -> None:
    """Damage a file."""
    data = bytearray(path.read_bytes())
    edit(data)
    path.write_bytes(data)


def flip(place: int) -> Callable[[bytearray], None]:
    """Damage that changes one bit."""

    def edit(data: bytearray) -> None:
        data[place] ^= 1

    return edit


def test_any_damage_to_the_last_record_is_repaired_and_reported(tmp_path: Path) -> None:
    start, end = written(tmp_path)[-2:]
    sound = (tmp_path / LOG).read_bytes()
    for place in (*range(start, start + 30), (start + end) // 2, end - 1):
        change(tmp_path / LOG, flip(place))
        assert load(tmp_path) == (RECORDS, ["storage_repaired"])
        assert (tmp_path / LOG).read_bytes() == sound
        assert load(tmp_path) == (RECORDS, [])


@pytest.mark.parametrize("lost", [1, 13, 3000, 5000])
def test_a_truncated_acknowledged_record_is_repaired(tmp_path: Path, lost: int) -> None:
    start, end = written(tmp_path)[-2:]
    change(tmp_path / LOG, lambda data: data.__delitem__(slice(max(start, end - lost), None)))
    assert load(tmp_path) == (RECORDS, ["storage_repaired"])


@pytest.mark.parametrize("record", [0, 1, 2])
def test_damage_that_cannot_be_repaired_stops_the_node(tmp_path: Path, record: int) -> None:
    ends = written(tmp_path)
    change(tmp_path / LAST, flip(100))  # the copy; what the file says of the place still stands
    change(tmp_path / LOG, flip(ends[record] + HEADER.size + 5))
    before = (tmp_path / LOG).read_bytes()
    with pytest.raises(Corrupt, match=rf"log-00000000 is damaged at byte {ends[record]},.*docs/clusters\.md"):
        load(tmp_path)
    assert (tmp_path / LOG).read_bytes() == before


def test_without_the_copy_zeroed_sectors_identify_a_torn_write(tmp_path: Path) -> None:
    """As in folders of the first version, and where a power cut has taken the copy."""
    start, end = written(tmp_path)[-2:]
    sound = (tmp_path / LOG).read_bytes()
    for damage in (flip(start), flip(start + 5), flip(start + 7), flip(start + 9), flip(start + 20), flip(end - 1)):
        (tmp_path / LAST).unlink(missing_ok=True)
        change(tmp_path / LOG, damage)
        with pytest.raises(Corrupt):
            load(tmp_path)
        (tmp_path / LOG).write_bytes(sound)
    sector = (start // SECTOR + 2) * SECTOR
    for torn in (sound[: end - 1], sound[: start + 3], sound[:sector] + bytes(SECTOR) + sound[sector + SECTOR :]):
        (tmp_path / LAST).unlink(missing_ok=True)
        (tmp_path / LOG).write_bytes(torn)
        assert load(tmp_path) == (RECORDS[:-1], [])
        assert (tmp_path / LOG).read_bytes() == sound[:start]


def test_an_interrupted_write_is_truncated(tmp_path: Path) -> None:
    end = written(tmp_path)[-1]
    store = Store(FileDisk(tmp_path), CODEC)
    store.load()
    store.begin(Write((entry(3),)))  # and the power goes
    change(tmp_path / LOG, lambda data: data.__delitem__(slice(-5, None)))
    assert load(tmp_path) == (RECORDS, [])
    assert (tmp_path / LOG).stat().st_size == end


class Watched(FileDisk):
    """A disk that remembers what was made durable."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.durable: list[str] = []

    def sync(self, name: str) -> None:
        """As on any disk."""
        super().sync(name)
        self.durable.append(name)

    def rewrite_from(self, name: str, start: int, data: bytes) -> None:
        """As on any disk."""
        super().rewrite_from(name, start, data)
        self.durable.append(name)


def test_what_a_killed_process_wrote_is_made_durable_before_it_counts(tmp_path: Path) -> None:
    store = Store(FileDisk(tmp_path), CODEC)
    store.load()
    store.write(Write((Hard(1, None),)))
    store.begin(Write((Hard(2, None),)))  # and the process is killed: this is in memory only
    disk = Watched(tmp_path)
    assert Store(disk, CODEC).load() == (Hard(1, None), Hard(2, None))
    assert disk.durable == [LOG]
    disk = Watched(tmp_path)
    assert Store(disk, CODEC).load() == (Hard(1, None), Hard(2, None))
    assert disk.durable == []  # known to be on the disk


def test_only_the_position_of_a_very_large_record_is_kept(tmp_path: Path) -> None:
    end = written(tmp_path, (entry(1, MOST_KEPT),))[-1]
    assert (tmp_path / LAST).stat().st_size < 100
    assert len(load(tmp_path)[0]) == 1
    change(tmp_path / LOG, lambda data: data.__delitem__(slice(end - 1, None)))
    with pytest.raises(Corrupt):
        load(tmp_path)


def test_a_fresh_start_has_a_log_and_a_copy_of_its_own(tmp_path: Path) -> None:
    written(tmp_path)
    store = Store(FileDisk(tmp_path), CODEC)
    store.load()
    store.write(Write((entry(1),), fresh=(Hard(5, "n2"),)))
    assert sorted(path.name for path in tmp_path.iterdir()) == ["last-00000001", "log-00000001", "snapshot-00000001"]
    change(tmp_path / "log-00000001", flip(20))
    assert load(tmp_path) == ((Hard(5, "n2"), entry(1)), ["storage_repaired"])
    change(tmp_path / "snapshot-00000001", flip(15))
    with pytest.raises(Corrupt, match="snapshot-00000001 is damaged: replace this node"):
        load(tmp_path)


def test_a_folder_of_a_later_format_is_refused_and_stays(tmp_path: Path) -> None:
    written(tmp_path)
    (tmp_path / "snapshot-of-a-later-version-3").touch()
    before = {path.name: path.read_bytes() for path in tmp_path.iterdir()}
    with pytest.raises(Corrupt, match="snapshot-of-a-later-version-3: a later version of pyspec wrote this folder"):
        load(tmp_path)
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == before


@pytest.mark.parametrize("first_version", [False, True])
def test_no_flipped_bit_silently_loses_a_record(tmp_path: Path, first_version: bool) -> None:
    """A bit of each byte of each file, with the copy of the last record and, as in the first version, without."""
    store = Store(FileDisk(tmp_path), CODEC)
    store.load()
    store.write(Write((Hard(2, "n1"),), fresh=(Hard(1, "n2"), entry(1, 4))))
    store.write(Write((entry(2, 4),)))
    if first_version:
        (tmp_path / "last-00000001").unlink()
    whole, reported = load(tmp_path)[0], {"whole": 0, "refused": 0}
    files = {path: path.read_bytes() for path in sorted(tmp_path.iterdir())}
    if first_version:
        files.pop(tmp_path / "last-00000001")
    for path, data in files.items():
        for place in range(len(data)):
            for other, content in files.items():
                other.write_bytes(content)
            if first_version:
                (tmp_path / "last-00000001").unlink(missing_ok=True)
            path.write_bytes(data[:place] + bytes([data[place] ^ 1 << place % 8]) + data[place + 1 :])
            try:
                assert load(tmp_path)[0] == whole, (path.name, place)
                reported["whole"] += 1
            except Corrupt:
                reported["refused"] += 1
    assert min(reported.values()) > 0 or first_version


def test_a_folder_is_for_one_process_of_one_node(tmp_path: Path) -> None:
    held = claim(tmp_path, "raft", "n1")
    with pytest.raises(Taken, match="in use by another process"):
        claim(tmp_path, "raft", "n1")
    os.close(held)
    for protocol, node in (("raft", "n2"), ("redis_lock", "n1")):
        with pytest.raises(Taken, match=f"has the records of raft n1, not of {protocol} {node}"):
            claim(tmp_path, protocol, node)
    os.close(claim(tmp_path, "raft", "n1"))


def test_a_write_of_which_only_the_magic_has_reached_the_disk_is_torn():
    whole = storage.frame(bytes([1]) * (SECTOR - storage.HEADER.size - len(storage.MAGIC)))
    data = whole + storage.MAGIC + bytes(40)
    assert storage.sound_length(data) == len(whole) and storage.torn(data, len(whole))
