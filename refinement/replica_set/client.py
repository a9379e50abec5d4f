"""A MongoDB driver for campaigns, with one causally consistent session and retryable writes.

A planned call is a way and a command. The way is to the `primary`, also as a `retryable` write; to `any` node, also
as a `causal` read; or it is to `retry` the last retryable write, or a `stale` one before that.
"""

import struct
from collections.abc import Iterator
from random import Random
from typing import Any

import bson

from pyspec.refine.mapping import Workload
from pyspec.refine.mapping.wire_clients import Conversation, Exchange, WireClient
from pyspec.runtime.core.effects import Command
from refinement.replica_set import requests
from refinement.replica_set.collection import Collection
from refinement.replica_set.concerns import Concerns, is_majority
from refinement.replica_set.requests import Document

OP_MSG = 2013
HEADER = struct.Struct("<iiiiIB")
WRITE_CONCERNS: tuple[Document, ...] = ({}, {"w": "majority"}, {"w": 1}, {"w": 1}, {"w": 2}, {"w": 3, "wtimeout": 300})
WRITE_CONCERNS += ({"w": "majority", "wtimeout": 100},)


class MongoClient(WireClient):
    """Each command has its place in the conversation as its `comment`, by which it is found in the oplog."""

    specifications = (Concerns, Collection)
    share = 0.3

    def __init__(self, number: int, conversation: Conversation) -> None:
        super().__init__(number, conversation)
        self._retryable: list[Document] = []
        self._unsure: Exchange | None = None
        self._time = bson.Timestamp(0, 0)
        self._first: Document | None = None

    @staticmethod
    def plan(workload: Workload, random: Random) -> Iterator[Command]:
        """Reads and writes with every concern."""
        while True:
            kind = random.random()
            if kind < 0.45:
                way = random.choices(("retryable", "primary", "any"), (6, 4, 1))[0]
                command = requests.random_write(random, way != "retryable" and random.random() < 0.6)
                concern = random.choice(WRITE_CONCERNS)
                yield way, command | ({"writeConcern": concern} if concern else {})
            elif kind < 0.5:
                yield "primary", requests.random_definition(random)
            elif kind < 0.58:
                yield ("retry" if kind < 0.56 else "stale",)
            else:
                way = random.choice(("primary", "any", "causal"))
                level = "majority" if way == "causal" else random.choice(("local", "majority", "linearizable"))
                command = requests.random_read(random) | {"readConcern": {"level": level}}
                if way != "primary" and level != "linearizable" and random.random() < 0.9:
                    command["$readPreference"] = {"mode": "nearest"}
                yield way, command

    def call(self, node: str, command: Command) -> None:
        """Sends a command unless one is under way. A write whose outcome is unknown is retried first."""
        if self.is_connected and self.waiting:
            return
        way = "retry" if self._unsure is not None else command[0]
        if way not in ("any", "causal"):
            primaries = self.conversation.fronts.simulation.leaders()  # deposed ones too
            node = primaries[self.number % len(primaries)] if primaries else node
        is_there = self.is_connected and self.link is not None and self.link.node == node
        if (way in ("retry", "stale") and not self._retryable) or not (is_there or self.connect(node)):
            return
        if way == "retryable":
            self._retryable.append(command[1] | {"txnNumber": bson.Int64(len(self._retryable))})
        if way in ("retryable", "retry", "stale"):
            request = self._retryable[-2:][0] if way == "stale" else self._retryable[-1]
        elif way == "causal":
            request = command[1] | {"readConcern": {"level": "majority", "afterClusterTime": self._time}}
        else:
            request = command[1]
        exchange = self.record(request)
        self._unsure, self._first = exchange if way == "retryable" else None, None
        self._send(request | {"comment": len(self.conversation) - 1}, exchange)

    def _send(self, command: Document, exchange: Exchange) -> None:
        body: dict[str, Any] = command | {"lsid": {"id": bson.Binary(bytes([self.number]) * 16, 4)}, "$db": "test"}
        sequence = b""
        for name in body.keys() & {"documents", "updates", "deletes"}:
            section = name.encode() + b"\0" + b"".join(bson.encode(document) for document in body.pop(name))
            sequence = struct.pack("<Bi", 1, 4 + len(section)) + section
        data = bson.encode(body) + sequence
        self.send(HEADER.pack(HEADER.size + len(data), 1, 0, OP_MSG, 0, 0) + data, exchange)

    def decode(self, data: bytes) -> int:
        """Handles one message. The batches of a cursor are joined in its first reply."""
        size = int.from_bytes(data[:4], "little")
        if len(data) < size:
            return 0
        if not bson.is_valid(data[HEADER.size : size]):
            raise ValueError("invalid BSON")
        exchange = self.waiting.popleft()
        reply: Any = bson.decode(data[HEADER.size : size])
        cursor = reply.get("cursor", {})
        if self._first is not None and cursor:
            reply = self._first
            reply["cursor"]["firstBatch"] += cursor["nextBatch"]
            if not cursor["nextBatch"] or len(reply["cursor"]["firstBatch"]) > requests.IDS:
                cursor = {}  # it might never end
        if cursor.get("id"):
            self._first = reply
            self._send({"getMore": cursor["id"], "collection": "c", "batchSize": 2}, exchange)
            return size
        self.complete(exchange, reply)
        if "RetryableWriteError" not in reply.get("errorLabels", ()):
            self._unsure = None
        if is_majority(exchange):
            self._time = max(self._time, reply.get("operationTime", self._time))
        return size
