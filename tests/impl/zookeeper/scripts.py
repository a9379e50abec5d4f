"""Random operations of three clients, and a server's replies to them in a form that can be compared.

`python -m tests.impl.zookeeper.scripts` records the replies of the real server.
"""

import base64
import contextlib
import hashlib
import tempfile
from pathlib import Path
from random import Random
from typing import Any

from tests.impl import real_servers
from tests.impl.zookeeper.client import OPEN, Client

RECORDED = Path(__file__).with_name("zookeeper-3.9.4.json.xz")
SEEDS, STEPS = range(3), 250
ANN = "ann:" + base64.b64encode(hashlib.sha1(b"ann:a:b").digest()).decode()
ACLS = (
    *[OPEN] * 14,
    [(31, "auth", "")],
    [(31, "digest", ANN), (1, "world", "anyone")],
    [(30, "world", "anyone"), (1, "digest", ANN)],
    [(31, "ip", "127.0.0.0/8"), (31, "ip", "127.0.0.0/8")],
    [(29, "world", "anyone"), (2, "ip", "10.0.0.1")],
    [(15, "world", "anyone")],
    [],
    [(31, "nonsense", "x")],
    [(31, "digest", "no colon")],
)
NAMES = ("/a", "/b", "/a/c", "/a/d", "/a/c/e", "/b/é", "/a0000000001")
INVALID = ("/", "/.", "/..", "/\x01", "/\0")


def write(random: Random, root: str) -> tuple[Any, ...]:
    """Return an operation that a transaction may contain."""
    path = root + random.choice(INVALID if random.random() < 0.04 else NAMES)
    data, version = random.choice((None, b"", b"1", b"22")), random.choice((-1, -1, -1, 0, 1))
    # Of several errors ZooKeeper may report another one first, so an invalid path is the only fault of its request.
    acl = OPEN if path[len(root) :] in INVALID else random.choice(ACLS)
    return random.choice(
        (
            ("create", path, data, acl, random.choice((0, 0, 0, 1, 2, 3))),
            ("create2", path, data, acl, random.choice((0, 0, 0, 1))),
            ("createContainer", path, data, acl, 4),
            ("delete", path, version),
            ("delete", path, -1),
            ("setData", path, data, version),
            ("check", path, version),
        )
    )


def operation(random: Random, root: str) -> tuple[Any, ...]:
    """Return a random operation on the znodes below `root`."""
    path, other, watch = root + random.choice(("", *NAMES)), root + random.choice(NAMES), random.random() < 0.6
    if random.random() < 0.4:
        one = write(random, root)
        return ("multi", [one]) if one[0] == "check" else one
    return random.choice(
        (
            ("multi", [write(random, root) for _ in range(random.randrange(4))]),
            ("multiRead", [("getData", path, False), ("getChildren", other, False)]),
            ("setACL", other, random.choice(ACLS[10:]), random.choice((-1, 0, 1))),
            ("getACL", path),
            ("exists", path, watch),
            ("getData", path, watch),
            ("getChildren", path, watch),
            ("getChildren2", path, watch),
            ("getAllChildrenNumber", path),
            ("getEphemerals", random.choice((path, "/", ""))),
            ("addWatch", path, random.choice((0, 1))),
            ("checkWatches", path, random.randint(1, 5)),
            ("removeWatches", path, random.randint(1, 5)),
            random.choice((("sync", path), ("whoAmI",), ("createTTL", other, b"", OPEN, 5, 1000))),
            random.choice((("create", other, b"", OPEN, 9), ("delete", "/zookeeper/quota", -1), ("ping",))),
            random.choice((("closeSession",), ("setWatches2", 1 << 62, [path], [other], [other], [path], []))),
        )
    )


def comparable(value: Any, names: dict[int, int]) -> Any:
    """Drop the times of each Stat, and number zxids and sessions in the order of their appearance."""
    if isinstance(value, dict):
        fields = {name: one for name, one in value.items() if "time" not in name}
        return [names.setdefault(v, len(names)) if "zxid" in k or k == "owner" else v for k, v in fields.items()]
    return [comparable(one, names) for one in value] if isinstance(value, list) else value


def replies(address: str, seed: int, steps: int = STEPS) -> list[list[Any]]:
    """Run a seed's operations. Return each with its reply, and with the events that each client got."""
    random, root, names, found = Random(seed), f"/seed{seed}", {0: 0}, []
    with contextlib.ExitStack() as stack:

        def connect(number: int) -> Client:
            client = stack.enter_context(Client(address))
            for proof in ((), (b"ann:a:b",), (b"bob:1", b"carl"))[number]:
                assert client.call("auth", 0, "digest", proof) == []
            return client

        clients = [connect(number) for number in range(3)]
        clients[0].call("create", root, b"", OPEN, 0)
        for _ in range(steps):
            number, asked = random.randrange(3), operation(random, root)
            reply = comparable(clients[number].call(*asked), names)
            if asked[0] == "closeSession":
                clients[number] = connect(number)
            for client in clients:
                client.call("exists", "/", False)  # events arrive before the reply to a later read
            # The ephemeral znodes of a closed session are deleted in no particular order.
            events = [sorted(one.events) if asked[0] == "closeSession" else one.events[:] for one in clients]
            found.append([f"{number} {asked}", reply, events])
            for client in clients:
                client.events.clear()
        for client in clients:
            client.call("closeSession")
    return found


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, real_servers.zookeeper(Path(folder)) as real:
        real_servers.record(RECORDED, [replies(real, seed) for seed in SEEDS])
