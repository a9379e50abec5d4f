"""The resident memory of real nodes while a client overwrites the same keys again and again. Linux only.

python -m tests.bench.cluster_memory [--megabytes 100] [--value-bytes 100000] [--passes 8] raft zab replica_set
"""

import argparse
import tempfile
from pathlib import Path

import redis

from pyspec.runtime.processes import cluster
from tests.impl.live import Live

BATCH_BYTES = 1 << 20


def resident(live: Live) -> int:
    """Return the resident megabytes of the largest node."""
    files = [Path(f"/proc/{cluster.pid_of(live.folder, node)}/statm") for node in live.nodes]
    return max(int(file.read_text(encoding="utf-8").split()[1]) for file in files) * 4096 // 10**6


def overwrite(live: Live, client: redis.Redis, keys: int, value: bytes) -> int:
    """Write every key once. Return the most memory that a node had meanwhile."""
    most, batch = 0, max(1, BATCH_BYTES // len(value))
    for first in range(0, keys, batch):
        words = [word for key in range(first, min(keys, first + batch)) for word in (f"key{key}", value)]
        client.execute_command("MSET", *words)
        most = max(most, resident(live))
    return most


def measure(protocol: str, megabytes: int = 100, value_bytes: int = 100_000, passes: int = 8) -> list[int]:
    """Return the peak memory in each pass. Long timeouts keep a busy machine from causing elections."""
    options = {"election_ticks": 100, "give_up_ticks": 2000, "retry_ticks": 100}
    with tempfile.TemporaryDirectory() as folder:
        cluster.create(Path(folder), protocol, 3, 0, options=options)
        live = Live(Path(folder))
        try:
            for node in live.nodes:
                live.start(node)
            with live.client(live.leader(120)) as client:
                keys = megabytes * 10**6 // value_bytes
                return [overwrite(live, client, keys, bytes([number]) * value_bytes) for number in range(passes)]
        finally:
            live.stop()


def main() -> None:
    """Print a line for each protocol."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("protocols", nargs="+")
    parser.add_argument("--megabytes", type=int, default=100)
    parser.add_argument("--value-bytes", type=int, default=100_000)
    parser.add_argument("--passes", type=int, default=8)
    given = parser.parse_args()
    for protocol in given.protocols:
        print(protocol, *measure(protocol, given.megabytes, given.value_bytes, given.passes), flush=True)


if __name__ == "__main__":
    main()
