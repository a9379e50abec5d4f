"""Sessions, containers, limits, passwords and malformed requests, on a node in this process."""

import asyncio
import struct
from random import Random
from typing import Any

import pytest

from impl.zab.front import watches, writes, zookeeper
from impl.zab.tree import REAP_AFTER, TREE, ZNODES, Code
from pyspec.runtime.core.effects import AdminCommand
from tests import sweeps
from tests.impl import one_node
from tests.impl.one_node import OneNode
from tests.impl.zookeeper import scripts
from tests.impl.zookeeper.client import OPEN, OPERATIONS, Decoder, encoded, request

AUTH_FAILED = -115


@pytest.fixture(autouse=True)
def _renew_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(zookeeper, "GATHER", 0)


class Session:
    """A client of the node."""

    def __init__(self, node: OneNode) -> None:
        self.link = node.connect()

    async def open(self, session: int = 0, password: bytes = b"") -> Session:
        welcome = await self.link.exchange(encoded("b", encoded("iqiqb", 0, 0, 4000, session, password)))
        self.id, self.password = struct.unpack_from("!q", welcome, 12)[0], welcome[24:40]
        return self

    async def call(self, name: str, *arguments: Any) -> Any:
        """Return the fields of the reply, its error code, or None if there is none."""
        body = Decoder(await self.link.exchange(encoded("b", request(1, name, *arguments))))
        return (body.take("iiqi")[3] or body.take(OPERATIONS[name][2])) if body.rest else None


@pytest.mark.parametrize("work", [("getData", "/", False), ("setData", "/", b"", -1), ("whoAmI",), ("ping",)])
def test_any_request_renews_its_session(work: tuple[Any, ...]) -> None:
    async def scenario(node: OneNode) -> None:
        busy, _ = await Session(node).open(), await Session(node).open()
        for _ in range(10):
            assert isinstance(await busy.call(*work), list)
            node.tick(1500)
        assert list(node.value.sessions) == [busy.id]

    one_node.run("zab", scenario)


def test_a_node_without_a_leader_disconnects_a_client_that_only_reads() -> None:
    async def scenario(node: OneNode) -> None:
        client = await Session(node).open()
        node.view["leader"] = None
        assert await client.call("getData", "/", False) is None and client.link.closed

    one_node.run("zab", scenario)


def test_a_new_leader_gives_every_session_its_whole_timeout() -> None:
    async def scenario(node: OneNode) -> None:
        client = await Session(node).open()
        node.node.state.orderer = None
        node.clock += 60_000
        node.handle(AdminCommand("campaign", node.clock))
        for _ in range(3):
            node.tick(1200)
        assert client.id in node.value.sessions
        node.tick(2000)
        assert not node.value.sessions

    one_node.run("zab", scenario)


def test_resuming_a_session_closes_its_earlier_connection() -> None:
    async def scenario(node: OneNode) -> None:
        old = await Session(node).open()
        assert (await Session(node).open(old.id, b"wrong")).id == 0 and not old.link.closed
        new = await Session(node).open(old.id, old.password)
        assert old.link.closed and await new.call("sync", "/") == ["/"]

    one_node.run("zab", scenario)


@pytest.mark.parametrize("moves", [0, 1])
@pytest.mark.parametrize("late", [("setData", "/", b"old", -1), ("closeSession",)])
def test_a_delayed_write_has_no_effect_once_its_session_has_moved(moves: int, late: tuple[Any, ...]) -> None:
    async def scenario(node: OneNode) -> None:
        node.front.data_version = lambda: ZNODES.version
        old = await Session(node).open()
        for _ in range(moves):
            old = await Session(node).open(old.id, old.password)
        submit, delayed = node.front.submit, []
        node.front.submit = lambda *arguments: delayed.append(arguments)
        assert await old.call(*late) is None
        node.front.submit = submit
        new = await Session(node).open(old.id, old.password)
        await new.call("setData", "/", b"new", -1)
        for arguments in delayed:
            submit(*arguments)
        assert await new.call("sync", "/") == ["/"] and node.value.nodes["/"].data == b"new"
        assert ZNODES.load(b"".join(ZNODES.dump(node.value, False))) == node.value
        assert ZNODES.value_version(node.value) == ZNODES.needed(node.submitted) == 3

    one_node.run("zab", scenario)


def test_a_session_moves_in_the_old_way_while_a_node_may_be_older() -> None:
    async def scenario(node: OneNode) -> None:
        client = await Session(node).open()
        for version in (3, 2):
            node.front.data_version = lambda version=version: version
            start = len(node.submitted)
            client = await Session(node).open(client.id, client.password)
            assert isinstance(await client.call("setData", "/", b"", -1), list)
        assert ZNODES.value_version(node.value) == 1 and not ZNODES.needed(node.submitted[start:])

    one_node.run("zab", scenario)


def test_a_container_is_deleted_some_time_after_its_last_child() -> None:
    async def scenario(node: OneNode) -> None:
        client = await Session(node).open()
        await client.call("create", "/plain", b"", OPEN, 0)
        assert ZNODES.needed(node.submitted) < 2 > ZNODES.value_version(node.value)
        for path in ("/a", "/a/b", "/unused", "/refilled"):
            await client.call("multi", [("createContainer", path, b"", OPEN, 4)])
        assert ZNODES.needed(node.submitted) == 2 == ZNODES.value_version(node.value)
        await client.call("multi", [("create", "/a/b/c", b"", OPEN, 1), ("create", "/refilled/x", b"", OPEN, 0)])
        await client.call("multi", [("delete", "/refilled/x", -1), ("create", "/refilled/y", b"", OPEN, 0)])
        await client.call("closeSession")
        left = []
        for wait in (REAP_AFTER - 1000, 1000, REAP_AFTER, REAP_AFTER):
            assert ZNODES.load(b"".join(ZNODES.dump(node.value, True))) == node.value
            node.tick(wait)
            left.append(sorted(path for path in node.value.nodes if path.startswith(("/a", "/r", "/u"))))
        kept = ["/refilled", "/refilled/y", "/unused"]
        assert left == [["/a", "/a/b", *kept], ["/a", *kept], kept, kept]

    one_node.run("zab", scenario)


@pytest.mark.parametrize(
    ("asked", "code"),
    [
        (("create", "/a" * 1001, b"", OPEN, 0), Code.BAD_ARGUMENTS),
        (("create", "/" + "a" * 65_536, b"", OPEN, 0), Code.BAD_ARGUMENTS),
        (("create", "/a", bytes(writes.MOST_DATA + 1), OPEN, 0), Code.BAD_ARGUMENTS),
        (("setData", "/", bytes(3 << 20), -1), Code.BAD_ARGUMENTS),
        (("setACL", "/", OPEN * 1001, -1), Code.BAD_ARGUMENTS),
        (("setACL", "/", [(31, "ip", "1.2.3.4/" + "0" * 700)], -1), Code.BAD_ARGUMENTS),
        (("createTTL", "/a", b"", OPEN, 5, 1), Code.UNIMPLEMENTED),
        (("create", "/zookeeper/quota/a", b"", OPEN, 0), Code.UNIMPLEMENTED),
        (("getData", b"/\xff", False), Code.MARSHALLING_ERROR),
        (("addWatch", "/", 2), Code.MARSHALLING_ERROR),
    ],
    ids=lambda value: value[0] if isinstance(value, tuple) else "",
)
def test_a_request_beyond_a_limit_is_refused_before_replication(asked: tuple[Any, ...], code: Code) -> None:
    async def scenario(node: OneNode) -> None:
        client = await Session(node).open()
        assert await client.call(*asked) == code
        assert {command[3] for command in node.submitted} <= {"open", "touch"}
        assert await client.call("sync", "/") == ["/"]

    one_node.run("zab", scenario)


def test_replies_and_watches_take_bounded_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watches, "MOST_BYTES", 1000)

    async def scenario(node: OneNode) -> None:
        client = await Session(node).open()
        await client.call("create", "/big", bytes(writes.MOST_DATA), OPEN, 0)
        read = encoded("b", request(1, "getData", "/big", False))
        assert len(await client.link.exchange(read)) - 4 == writes.LARGEST
        assert await client.call("multiRead", [("getData", "/big", False)] * 1000) == Code.BAD_ARGUMENTS
        assert [await client.call("addWatch", path, 1) for path in ("/", "/a", "/b")] == [[0], [0], Code.BAD_ARGUMENTS]
        client.link.handler.pause_writing()
        assert not await client.link.exchange(read * 200_000) and not client.link.reading
        client.link.unsent = zookeeper.MOST_UNSENT + 1
        await (await Session(node).open()).call("delete", "/big", -1)
        assert client.link.closed

    one_node.run("zab", scenario)


def test_without_the_password_a_client_reads_and_stores_nothing() -> None:
    async def scenario(node: OneNode) -> None:
        random = Random(0)
        for _ in range(60):
            client, asked = await Session(node).open(), scripts.operation(random, "/r")
            guesses = random.choice(((), (b"me:wrong",), (b"open:sesame", b"me:", b"")))
            for guess in guesses:
                assert await client.call("auth", 0, "digest", guess) == []
            refusal = AUTH_FAILED if guesses else Code.AUTH_REQUIRED
            assert await client.call(*asked) == ([] if asked[0] in ("ping", "closeSession") else refusal)
        assert b"Mode" not in await node.connect().exchange(b"srvr")
        assert await (await Session(node).open()).call("create", "/a", bytes(5000), OPEN, 0) is None
        assert not node.submitted

        client = await Session(node).open()
        for proof in (b"other:identity", b"anyone:open:sesame"):
            assert await client.call("auth", 0, "digest", proof) == []
        assert await client.call("create", "/a", bytes(5000), OPEN, 1) == ["/a"]
        again = await Session(node).open(client.id, client.password)
        assert await again.call("getData", "/a", False) == Code.AUTH_REQUIRED

    one_node.run("zab", scenario, password="open:sesame")


def test_a_connection_has_few_identities() -> None:
    async def scenario(node: OneNode) -> None:
        client = await Session(node).open()
        replies = [await client.call("auth", 0, "digest", b"u:%d" % number) for number in range(33)]
        assert replies == [[]] * 31 + [AUTH_FAILED, None]
        assert await (await Session(node).open()).call("auth", 0, "digest", bytes(1000)) == AUTH_FAILED

    one_node.run("zab", scenario)


def damaged(random: Random, frame: bytes) -> bytes:
    """Overwrite, insert or cut a few bytes."""
    for _ in range(random.choice((0, 1, 1, 1, 3))):
        place = random.randrange(len(frame) + 1)
        number = encoded("i", random.choice((-1, 0, 1, 4, 14, 19, 22, 105, (1 << 31) - 1, -(1 << 31))))
        new = random.choice((number, random.randbytes(1), b"/", b""))
        frame = frame[:place] + new + frame[place + random.choice((len(new), len(new), 0, 1000)) :]
    return frame


@sweeps.run_each("zookeeper_requests")
def test_damaged_requests_are_answered_or_close_their_connection(seed: int) -> None:
    async def scenario(node: OneNode) -> None:
        random, client = Random(seed), await Session(node).open()
        for _ in range(500):
            if client.link.closed:
                client = await Session(node).open()
            await node.connect().exchange(damaged(random, encoded("b", encoded("iqiqb", 0, 0, 1, 0, b""))) or b"\0")
            node.links[-1].close()
            frame = encoded("b", damaged(random, request(1, *scripts.operation(random, ""))))
            cut = random.randrange(1, len(frame))
            reply = await client.link.exchange(frame[:cut]) + await client.link.exchange(frame[cut:])
            assert reply or client.link.closed
        await asyncio.sleep(0)
        assert all(map(ZNODES.valid, node.submitted)) and sum(one[0] == TREE for one in node.submitted) > 100
        assert ZNODES.load(b"".join(ZNODES.dump(node.value, True))) == node.value

    one_node.run("zab", scenario)
