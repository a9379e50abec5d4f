"""Options, limits, passwords and malformed messages, on a node in this process."""

import struct
from random import Random
from typing import Any

import bson
import pytest
from bson import Binary, Decimal128, Int64, Regex

from impl.replica_set.documents import checks, pipelines, store
from impl.replica_set.front import cursors, mongodb
from tests import sweeps
from tests.impl import one_node
from tests.impl.mongodb import fuzz
from tests.impl.mongodb.fuzz import nested
from tests.impl.one_node import Link, OneNode


def message(sections: bytes, flags: int = 0) -> bytes:
    return struct.pack("<iiiiI", 20 + len(sections), 1, 0, 2013, flags) + sections


async def call(link: Link, command: dict[str, Any]) -> dict[str, Any]:
    body = bson.encode({"": command | {"$db": command.get("$db", "test")}})[6:-1]
    return store.decode((await link.exchange(message(b"\0" + body)))[21:])


def error_of(reply: dict[str, Any]) -> dict[str, Any]:
    return reply.get("writeErrors", [reply])[0]


def upsert(query: dict[str, Any], update: dict[str, Any], **options: Any) -> dict[str, Any]:
    return {"update": "c", "updates": [{"q": query, "u": update, "upsert": True, **options}]}


def path(parts: int) -> str:
    return ".".join("a" * parts)


@pytest.mark.parametrize(
    ("command", "code", "text"),
    [
        (upsert({}, {"$set": {path(960): 1}}), 15, "100 parts"),
        (upsert({}, {"$set": {path(60): nested(41)}}), 15, "100 levels"),
        (upsert({}, {"$push": {path(100): 1}}), 15, "100 levels"),
        (upsert({path(60): nested(41)}, {"$set": {}}), 15, "100 levels"),
        ({"insert": "c", "documents": [nested(101)]}, 15, "100 levels"),
        ({"find": "c", "filter": nested(300)}, 15, "a command 110"),
        ({"find": "c", "filter": {"a." + "1" * 101: 1}}, 2, "100 digits"),
        ({"insert": "c", "documents": [{"a": bytes(checks.LARGEST)}]}, 10334, "16777216 bytes"),
        ({"insert": "c", "documents": [{"a": bytes(mongodb.LONGEST)}]}, 10334, "a message may have"),
        ({"insert": "c", "documents": [{}] * 1001}, 16, "to 1000"),
        ({"insert": "c" * 300, "documents": [{}]}, 73, "255 bytes"),
        ({"insert": "c", "documents": [{}], "$db": "a.b"}, 73, "database name"),
        ({"insert": "c", "documents": [{"_id": Regex("a")}]}, 53, "_id"),
        (upsert({}, {"$set": {"a": 1}, "$inc": {"a.b": 1}}), 40, "conflict"),
        (upsert({}, {"$set": {"a.$": 1}}), 115, "'$' in a path"),
        (upsert({}, {"$set": {"a": 1}}, hint="a_1"), 115, "'hint'"),
        ({"find": "c", "filter": {"a": {"$in": [Regex("a")]}}}, 115, "regular expression"),
        ({"find": "c", "filter": {"a": {"$mod": [2, 0]}}}, 115, "$mod"),
        ({"find": "c", "readConcern": {"level": "snapshot"}}, 115, "level"),
        ({"find": "c", "skip": -1}, 2, "skip"),
        ({"aggregate": "c", "pipeline": [], "cursor": {}, "explain": True}, 115, "'explain'"),
        ({"delete": "c", "deletes": [{"q": {}, "limit": 2}]}, 115, "limit"),
        ({"insert": "c", "documents": [{}], "autocommit": False}, 115, "a transaction"),
        ({"distinct": "c", "key": "a", "apiVersion": "1", "apiStrict": True}, 323, "API version 1"),
        ({"hello": 1, "maxAwaitTimeMS": -1}, 2, "whole number"),
        *[({name: Int64(1) if name == "getMore" else "c", "new_": 1}, None, "") for name in checks.OPTIONS],
    ],
)
def test_a_command_is_refused_before_it_reaches_the_core(command: dict[str, Any], code: int | None, text: str) -> None:
    async def scenario(node: OneNode) -> None:
        error = error_of(await call(link := node.connect(), command))
        assert error["code"] in ((code,) if code else (115, 40414)) and text in error["errmsg"]
        assert not node.submitted and (await call(link, {"ping": 1}))["ok"]

    one_node.run("replica_set", scenario)


def test_a_document_at_the_depth_limit_is_stored_and_read() -> None:
    async def scenario(node: OneNode) -> None:
        link = node.connect()
        assert (await call(link, upsert({"_id": 1}, {"$set": {path(100): 1}})))["n"] == 1
        assert (await call(link, {"insert": "c", "documents": [nested(100) | {"_id": 2}]}))["n"] == 1
        found = await call(link, {"find": "c", "filter": {path(100): 1}, "projection": {"_id": 0}, "sort": {"a": 1}})
        assert found["cursor"]["firstBatch"] == [nested(100)] * 2

    one_node.run("replica_set", scenario)


def test_no_stored_value_makes_a_query_fail() -> None:
    async def scenario(node: OneNode) -> None:
        link, documents = node.connect(), [{"a": value} for value in (*fuzz.ODD, 7, Decimal128("7.0"))]
        assert (await call(link, {"insert": "c", "documents": documents}))["n"] == len(documents)
        assert (await call(link, {"count": "c", "query": {"a": 7}}))["n"] == 2
        assert (await call(link, {"count": "c", "skip": 1, "limit": 2}))["n"] == 2
        assert len((await call(link, {"find": "c", "sort": {"a": 1}}))["cursor"]["firstBatch"]) == len(documents)
        assert (await call(link, {"distinct": "c", "key": "a"}))["ok"]
        assert (await call(link, {"delete": "c", "deletes": [{"q": {"a": {"$ne": 7}}, "limit": 0}]}))["n"] == len(
            fuzz.ODD
        )

    one_node.run("replica_set", scenario)


def test_a_short_command_cannot_fill_the_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    for module, limit in ((pipelines, "MOST_BYTES"), (store, "MOST_GROWTH"), (cursors, "MOST_BYTES")):
        monkeypatch.setattr(module, limit, 100_000)

    async def scenario(node: OneNode) -> None:
        link = node.connect()
        await call(
            link, {"insert": "c", "documents": [{"_id": n, **dict.fromkeys("abc", [0] * 40)} for n in range(60)]}
        )
        doubling = [{"$group": {"_id": {"a": "$_id", "b": "$_id"}}}] * 60
        for stages in (doubling, [{"$unwind": f"${name}"} for name in "abc"]):
            assert (await call(link, {"aggregate": "c", "pipeline": stages, "cursor": {}}))["code"] == 292
        before, large = node.value, {"$set": {"d": bytes(2000)}}
        assert (await call(link, upsert({}, large, multi=True)))["code"] == 292 and node.value is before
        assert (await call(link, upsert({"_id": {"$lt": 2}}, large, multi=True)))["n"] == 2
        opened = [(await call(link, {"find": "c", "batchSize": 1}))["cursor"]["id"] for _ in range(2)]
        assert [(await call(link, {"getMore": one, "collection": "c"})).get("code") for one in opened] == [43, None]

    one_node.run("replica_set", scenario)


def test_without_the_password_only_the_handshake_is_answered() -> None:
    async def scenario(node: OneNode) -> None:
        link = node.connect()
        first = await call(link, {"saslStart": 1, "mechanism": "SCRAM-SHA-256", "payload": b"n,,n=me,r=abc"})
        unproved = {"saslContinue": 1, "payload": b"c=biws," + first["payload"].split(b",")[0] + b",p="}
        assert [(await call(link, unproved))["code"] for _ in range(2)] == [18, 17]
        for name in {*checks.OPTIONS, *mongodb.ORDERS, "replSetGetStatus"} - {"saslStart", "saslContinue"}:
            assert (await call(link, {name: "c"}))["code"] == 13
        for command in fuzz.commands(0, 200):
            assert next(iter(command)) in ("hello", "saslStart") or not (await call(link, command))["ok"]
        assert (await call(link, {"hello": 1}))["isWritablePrimary"] and not node.submitted
        assert not await link.exchange(message(bytes(20_000))) and link.closed

    one_node.run("replica_set", scenario, password="sesame")


@sweeps.run_each("mongodb_requests")
def test_odd_commands_are_answered_and_leave_the_data_readable(seed: int) -> None:
    async def scenario(node: OneNode) -> None:
        link, done = node.connect(), 0
        for command in fuzz.commands(seed, 300):
            reply = await call(link, command)
            done += bool(reply["ok"])
            # Only an overflow of $inc or $mul gets past the checks.
            assert "malformed" not in reply.get("errmsg", "") or "Overflow" in reply["errmsg"], command
        assert done > 75, "too few commands got past the checks to test the store"
        assert (await call(link, {"find": "c", "sort": {"a": 1, "b": 1, "c": 1}}))["ok"]
        with store.deep_stack():
            assert store.load(b"".join(store.dump(node.value, True))) == node.value

    one_node.run("replica_set", scenario)


@sweeps.run_each("mongodb_requests")
def test_damaged_messages_are_answered(seed: int) -> None:
    async def scenario(node: OneNode) -> None:
        random, link = Random(seed), node.connect()
        rows = b"documents\0" + bson.encode({"a": [1, "b", Binary(b"c", 2), Regex("d", "i"), Decimal128("1")]}) * 2
        batch = b"\0" + bson.encode({"insert": "c", "$db": "test"}) + b"\1" + struct.pack("<i", 4 + len(rows)) + rows
        assert store.decode((await link.exchange(message(batch)))[21:])["n"] == 2
        for command in fuzz.commands(seed, 300):
            data = bytearray(random.choice((batch, b"\0" + bson.encode(command))))
            for _ in range(random.randint(1, 3)):
                data[random.randrange(len(data))] = random.choice((0, 1, 3, 4, 6, 14, 255, random.randrange(256)))
            sent = message(bytes(data[: random.choice((None, None, None, 9))]), random.choice((0, 0, 0, 0, 1, 4)))
            assert "ok" in store.decode((await link.exchange(sent))[21:])
            await (other := node.connect()).exchange(struct.pack("<iiii", random.randint(-5, 60), 0, 0, 2004) + data)
            other.close()

    one_node.run("replica_set", scenario)
