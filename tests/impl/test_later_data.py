"""Data of a later version never reaches an older node, neither from a peer nor from its own disk."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
import redis

from impl.raft import machine
from impl.raft.messages import CODEC, Install, Members, Snapshot
from impl.redis_lock import messages as locks
from impl.shared import sessions
from impl.shared.keys import KEYS
from impl.shared.keyspace import Keyspace
from pyspec.runtime.core import versions
from pyspec.runtime.core.packing import Unreadable, pack
from pyspec.runtime.processes import cluster
from tests.impl import later_version
from tests.impl.later_version import NEW
from tests.impl.live import Live
from tests.waiting import until

ROOT = Path(__file__).resolve().parents[2]

CARRIERS = {
    "raft": {"Append", "Appended", "Forward", "Install", "Snapshot"},
    "multi_paxos": {"Accept", "Forward", "Part", "Voted"},
    "zab": {"Forward", "Part", "Propose"},
    "replica_set": {"Entries", "Forward", "Logged", "Part"},
    "binlog": {"Events", "Logged", "Part"},
    "redis_lock": {"Ask", "Change", "Image", "Stream", "Sync"},
    "pbft": {"Accepted", "Committed", "Operation", "PrePrepare", "Stable"},
}
"""The types that must have been seen with new data, for the simulation to count."""


@pytest.mark.processes
def test_a_message_or_record_needs_the_later_version_exactly_if_it_has_later_data() -> None:
    command = [sys.executable, "-m", later_version.__name__, "simulate", *CARRIERS]
    found = json.loads(subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout)
    for name, kinds in found.items():
        assert [kind for kind, has, needs in kinds if has != needs] == [], name
        assert {kind for kind, has, _ in kinds if has} >= CARRIERS[name], name


def test_a_snapshot_of_a_later_version_is_refused() -> None:
    later = versions.header(KEYS.version + 1)
    with pytest.raises(Unreadable, match="which a later version of pyspec wrote"):
        machine.load(later + machine.dump(machine.EMPTY))
    with pytest.raises(Unreadable, match="which a later version of pyspec wrote"):
        sessions.load(KEYS, later + b"".join(sessions.dump(KEYS, machine.EMPTY, True)))


@pytest.mark.parametrize("offset", [0, 700])
def test_the_first_release_gets_no_snapshot_with_a_clock_offset(offset: int) -> None:
    keys = Keyspace(offset=offset)
    snapshot = Snapshot(1, 1, 0, Members(()), machine.dump(sessions.Replica(keys)))
    image = locks.Image(locks.Position(1, 1), pack(keys.dump()))
    for codec, message in ((CODEC, Install(1, snapshot, 0, 0, 0)), (locks.CODEC, locks.Sync(1, image))):
        assert codec.data.readable(message, versions.ANY) == (not offset)
        assert codec.data.readable(message, versions.FIRST)


def test_only_the_first_chunk_of_a_snapshot_has_a_header() -> None:
    chunk = Snapshot(1, 1, 0, Members(()), versions.header(200))  # a user's value may look like this
    assert CODEC.data.needed(Install(1, chunk, 1 << 20, 0, 0)) == versions.ANY


@pytest.mark.processes
def test_an_older_node_is_kept_from_later_data_and_catches_up_once_upgraded(tmp_path: Path) -> None:
    cluster.create(tmp_path, "raft", 3, 0)
    live = Live(tmp_path)

    def start(node: str, program: str) -> bool:
        live.children.append(cluster.start(tmp_path, node, program))
        return cluster.wait_answer(tmp_path, node, 120)

    try:
        assert start("n3", cluster.NODE) and start("n1", later_version.__name__) and start("n2", later_version.__name__)
        until(lambda: live.log("n1").count("peer_connected") >= 2)
        assert live.patiently("n1", "SET", "old", "value")
        with live.blunt("n1") as client, pytest.raises(redis.ResponseError, match=r"later version.*upgrade n3"):
            client.set("new", NEW)
        live.kill("n3")
        assert live.patiently("n1", "SET", "new", NEW)
        assert start("n3", cluster.NODE)
        until(lambda: "with data of version 9" in live.log("n1") + live.log("n2"))
        live.kill("n3")
        assert start("n3", later_version.__name__)
        assert live.patiently("n3", "MGET", "old", "new") == [b"value", NEW]
        until(lambda: (view := cluster.status(tmp_path)["n3"]).get("durable", -1) == view.get("persisted"))
        live.kill("n3")
        assert not start("n3", cluster.NODE)
        assert "data of version 9, which a later version of pyspec wrote" in live.log("n3").splitlines()[-1]
    finally:
        live.stop()
