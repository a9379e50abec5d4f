"""A client that keeps writing to any of the clusters, and checks the writes that were acknowledged."""

import threading
import time
from typing import Any

import redis

from tests.impl.live import Live
from tests.waiting import until

ASYNCHRONOUS = frozenset(
    ("redis_lock", "crdt_set", "crdt_map", "crdt_counter", "crdt_register", "crdt_op", "causal_crdt", "xdcr")
)
"""The clusters that acknowledge a write while it is on one node only."""


def write_of(protocol: str, number: int) -> tuple[str, ...]:
    """Return the write with this number. Where it can, it shows if it took effect twice."""
    key = f"w{number}"
    if protocol in ("crdt_register", "crdt_op", "xdcr", "vector_clock"):
        return ("SET", key, "1")
    return {"crdt_set": ("SADD", key, "1"), "crdt_map": ("HINCRBY", key, "field", "1")}.get(protocol, ("INCR", key))


def read_of(protocol: str, number: int) -> tuple[str, ...]:
    """Return the read that shows whether a write took effect."""
    key = f"w{number}"
    return {"crdt_set": ("SMEMBERS", key), "crdt_map": ("HGET", key, "field")}.get(protocol, ("GET", key))


def missing(live: Live, node: str, numbers: list[int]) -> list[int]:
    """Return the writes that a node does not show exactly once. If it cannot answer, that is all of them."""
    protocol = live.plan.protocol
    try:
        with live.blunt(node) as client, client.pipeline(transaction=False) as pipeline:
            for number in numbers:
                pipeline.execute_command(*read_of(protocol, number))
            replies: list[Any] = pipeline.execute()
    except redis.RedisError:
        return numbers
    if protocol == "vector_clock":
        replies = [reply and reply[1] for reply in replies]
    return [number for number, reply in zip(numbers, replies, strict=True) if reply not in (b"1", [b"1"], {b"1"})]


class Writer:
    """Writes to each client address in turn. `acknowledged` has the number and the node of each successful write."""

    def __init__(self, live: Live, first: int = 0) -> None:
        self.live, self.number = live, first
        self.acknowledged: dict[int, str] = {}
        self.held = threading.Lock()
        """No write is in flight while another thread holds this."""
        self._done = False
        self._thread = threading.Thread(target=self._run)

    def __enter__(self) -> Writer:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._done = True
        self._thread.join()

    def _run(self) -> None:
        clients = [(node, self.live.blunt(node)) for node in self.live.nodes]
        while not self._done:
            self.number += 1
            node, client = clients[self.number % len(clients)]
            with self.held:
                try:
                    client.execute_command(*write_of(self.live.plan.protocol, self.number))
                    self.acknowledged[self.number] = node
                except redis.RedisError:
                    pass
            time.sleep(0.02)
        for _, client in clients:
            client.close()

    def more(self, count: int = 10) -> None:
        """Wait for that many more acknowledged writes."""
        before = len(self.acknowledged)
        until(lambda: len(self.acknowledged) >= before + count)

    def everywhere(self, nodes: tuple[str, ...]) -> None:
        """Wait until these nodes show all writes that are acknowledged by now. A redlock master shows only its own."""
        acknowledged = dict(self.acknowledged)
        for node in nodes:
            alone = self.live.plan.protocol == "redlock"
            numbers = [number for number, writer in acknowledged.items() if writer == node or not alone]
            until(lambda node=node, numbers=numbers: not missing(self.live, node, numbers))  # type: ignore[misc]
