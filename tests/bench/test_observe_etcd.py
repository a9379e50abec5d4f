"""Compares three etcd logs in which every entry has a commit record of its own."""

import time

import pytest

from tests.observe.etcd.files import compared, proto, put, saved, three

ENTRIES = 200_000


@pytest.mark.bench
def test_three_long_logs(tmp_path):
    logs = three()
    for number in range(ENTRIES):
        entry = proto(_2=2, _3=number + 4, _4=put(f"/registry/key/{number}", bytes(100)))
        state = proto(_1=2, _2=1, _3=number + 4)
        for log in logs:
            log.record(2, entry).record(3, state)
    folders, start = saved(tmp_path, *logs), time.process_time()
    found = compared(*folders)
    print(f"{ENTRIES:,} entries on each of three servers: {time.process_time() - start:.1f} CPU seconds")
    assert (found.verdict, found.checked) == ("accepted", ENTRIES + 3)
