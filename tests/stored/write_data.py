"""Writes `v2/clusters.tar.xz` and `v2/corpus.xz` with the code of f3dd30c: `python -m tests.stored.write_data`.

A later release that raises a data version needs the same files for itself.
"""

import lzma
import tarfile
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random
from typing import Any

import pymongo
from kazoo.client import KazooClient

from impl.zab import tree
from pyspec.runtime.core import protocol
from pyspec.runtime.core.packing import pack
from pyspec.runtime.processes import cluster
from refinement.replica_set import documents
from refinement.shared import redis_model
from tests.impl.load import Writer
from tests.stored import corpus, files, releases
from tests.waiting import until

CREATE = """
import json, sys
from pathlib import Path
from impl.runtime.processes import cluster
cluster.create(Path(sys.argv[1]), sys.argv[2], int(sys.argv[3]), 0, options=json.loads(sys.argv[4]))
"""

OLD_NAMES = {
    "pyspec.runtime.core": "impl.runtime.core",
    "from impl.shared import": "from impl.runtime.services import",
    "impl.replica_set.documents": "impl.runtime.services.documents",
    "impl.pbft.signed": "impl.runtime.services.signed",
    "impl.zab.tree": "impl.runtime.services.tree",
    "impl.shared.": "impl.runtime.services.",
    "AdminCommand": "Nudge",
}
"""The names in `corpus.py`, and what they were in f3dd30c."""

OPTIONS = {"zab": '{"small_bytes": 1}', "pbft": '{"checkpoint": 8}', "xdcr": '{"purge_ticks": 10}'}
"""Options with which a folder gets volumes, a stable checkpoint, or a purge."""


def fill_second_store(live: releases.Rolling) -> None:
    """Write through the ZooKeeper or MongoDB protocol."""
    addresses = list(live.plan.clients.values())
    if live.plan.protocol == "zab":
        zookeeper = KazooClient(",".join(addresses))
        zookeeper.start(120)
        zookeeper.create("/queue/item-", b"first", sequence=True, makepath=True)
        zookeeper.stop()
        zookeeper.close()
    if live.plan.protocol == "replica_set":
        with pymongo.MongoClient[dict[str, Any]](addresses) as client:
            client.shop.items.create_index("name", unique=True)
            client.shop.items.insert_one({"_id": 1, "name": "first"})


def write_cluster(name: str, folder: Path, source: Path) -> None:
    """Run a cluster of the release, with a snapshot halfway. `acknowledged` lists the node and number of each write."""
    releases.run_in(source, "-c", CREATE, str(folder), name, str(protocol.find(name).nodes), OPTIONS.get(name, "{}"))
    live = releases.Rolling(folder, source)
    try:
        for node in live.nodes:
            live.launch_old(node)
        assert cluster.wait_ready(folder, 120)
        fill_second_store(live)
        if b"SETEX" in protocol.find(name).writes:
            live.patiently("n1", "SETEX", "lease", 100 * 365 * 86400, "a century")
        if name == "xdcr":
            live.patiently("n1", "SET", "purged", "value")
            live.patiently("n1", "DEL", "purged")
            until(lambda: cluster.status(folder)["n3"].get("purges", 0) > 0)
        with Writer(live) as writer:
            writer.more()
            for node in live.nodes if name != "pbft" else ():
                cluster.order(folder, node, "FAULT", "ORDER", "compact")
            writer.more()
        writer.everywhere(live.nodes)
    finally:
        live.stop()
    lines = [f"{node} {number}\n" for number, node in writer.acknowledged.items()]
    (folder / "acknowledged").write_text("".join(lines), encoding="utf-8")


def write_clusters(source: Path, scratch: Path) -> None:
    """Write the folders of all clusters, without their logs."""

    def anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        return None if entry.name.endswith(("log.jsonl", "/pid")) else entry

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda name: write_cluster(name, scratch / name, source), protocol.names()))
    with tarfile.open(files.V2 / "clusters.tar.xz", "w:xz", preset=9) as archive:
        for name in protocol.names():
            archive.add(scratch / name, name, filter=anonymous)


def write_corpus(source: Path, scratch: Path) -> None:
    """Draw commands of version 1 for each kind of data, and let the release describe their outcome."""
    random = Random(1)

    def key_command(random: Random) -> Any:
        clock = (b"CLOCK", b"%d" % random.choice((0, 900)))
        return clock if random.random() < 0.02 else redis_model.random_command(random)

    def write_set(random: Random) -> Any:
        return ("n1", random.randrange(100), ((b"k%d" % random.randrange(9), random.choice((b"value", None))),))

    makers = {"keys": key_command, "znodes": tree.random_command, "documents": documents.random_command}
    commands = {name: [make(random) for _ in range(600)] for name, make in makers.items()}
    commands["certified"] = [write_set(random) for _ in range(100)]
    for name, machine in corpus.MACHINES.items():
        commands[name] = [command for command in commands[name] if machine.command_version(command) == 1]
    commands |= {name: [protocol.find(name).workload(random) for _ in range(100)] for name in corpus.CRDTS}
    (scratch / "corpus").write_bytes(pack(commands))
    script = Path(corpus.__file__).read_text(encoding="utf-8")
    for name, old in OLD_NAMES.items():
        script = script.replace(name, old)
    releases.run_in(source, "-c", script, str(scratch / "corpus"))
    (files.V2 / "corpus.xz").write_bytes(lzma.compress((scratch / "corpus").read_bytes()))


def main() -> None:
    """Write both files."""
    with tempfile.TemporaryDirectory() as release, tempfile.TemporaryDirectory() as scratch:
        source = releases.checkout(releases.SECOND, Path(release))
        write_corpus(source, Path(scratch))
        write_clusters(source, Path(scratch))


if __name__ == "__main__":
    main()
