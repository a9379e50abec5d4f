"""Links between nodes of different versions."""

import asyncio
import json
from collections.abc import Callable
from dataclasses import dataclass
from io import StringIO
from pathlib import Path
from typing import Any

from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.journal import Journal
from pyspec.runtime.processes import certs
from pyspec.runtime.processes.cluster import free_ports
from pyspec.runtime.processes.wire import Wire
from tests.waiting import WAIT_LIMIT


@dataclass(frozen=True)
class Ask:
    """A message of the first version; the later one has a field more."""

    id: int


@dataclass(frozen=True)
class Hello:
    """A message of the later version."""

    name: str


FIRST = Codec((Ask,), ())


def newer() -> tuple[Codec, type]:
    """The codec of the next version, and its form of Ask."""

    @dataclass(frozen=True)
    class Ask:
        id: int
        urgent: bool = False

    return Codec((Ask, Hello), FIRST.layout), Ask


class End:
    """One node's links, and what has arrived there."""

    def __init__(self, name: str, folder: Path, codec: Codec) -> None:
        self.name, self.port = name, free_ports(1)[0]
        self.log = StringIO()
        self.got: list[Any] = []
        self.wire = Wire(name, folder, codec, codec.classes, self._take, Journal(name, self.log))

    def _take(self, peer: str, message: Any) -> None:
        self.got.append(message)

    def events(self, name: str) -> list[dict[str, Any]]:
        """What the node's log has of one kind."""
        return [line for line in map(json.loads, self.log.getvalue().splitlines()) if line["event"] == name]


async def until(condition: Callable[[], bool]) -> None:
    """Wait until a condition holds."""
    async with asyncio.timeout(WAIT_LIMIT):
        while not condition():
            await asyncio.sleep(0.01)


async def connected(*ends: End) -> None:
    """Let each end talk to all others."""
    for end in ends:
        await end.wire.listen("127.0.0.1", end.port)
    for end in ends:
        await end.wire.connect({other.name: ("127.0.0.1", other.port) for other in ends})
    await until(lambda: all(len(end.events("peer_connected")) == len(ends) - 1 for end in ends))


def test_peers_negotiate_a_version_and_skip_what_an_older_one_cannot_read(tmp_path: Path) -> None:
    certs.make(tmp_path, ("n1", "n2", "n3"))
    codec, later_ask = newer()

    async def talk() -> None:
        old, new, other = (End(name, tmp_path, which) for name, which in (("n1", FIRST), ("n2", codec), ("n3", codec)))
        await connected(old, new, other)
        assert {(e["peer"], e["version"]) for e in new.events("peer_connected")} == {("n1", 1), ("n3", 2)}
        assert {(e["peer"], e["version"]) for e in old.events("peer_connected")} == {("n2", 1), ("n3", 1)}
        sent = [later_ask(1), later_ask(2, True), Hello("n2"), Hello("n2"), later_ask(3)]
        for message in sent:
            new.wire.send("n1", message)
            new.wire.send("n3", message)
        old.wire.send("n2", Ask(7))
        await until(lambda: len(old.got) == 2 and len(other.got) == 5 and len(new.got) == 1)
        assert (old.got, other.got, new.got) == ([Ask(1), Ask(3)], sent, [later_ask(7)])
        assert [event["untold"] for event in new.events("peer_too_old")] == ["Ask.urgent", "Hello"]
        for end in (old, new, other):
            assert not end.events("peer_refused")
            await end.wire.close()

    asyncio.run(talk())
