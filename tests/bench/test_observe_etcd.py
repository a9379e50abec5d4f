"""Compares three etcd logs of a million entries each."""

import time

import pytest

from tests.observe.etcd.files import compared, put, saved, three

ENTRIES = 1_000_000


@pytest.mark.bench
def test_a_million_entries(tmp_path):
    logs = three()
    for number in range(ENTRIES):
        request = put(f"/registry/key/{number}", bytes(100))
        for log in logs:
            log.entry(request).commit()
            if len(log.file) > 64_000_000:
                log.cut()
    folders, start = saved(tmp_path, *logs), time.process_time()
    found = compared(*folders)
    print(f"{ENTRIES:,} entries on each of three servers: {time.process_time() - start:.1f} CPU seconds")
    assert (found.verdict, found.checked) == ("accepted", ENTRIES + 3)
