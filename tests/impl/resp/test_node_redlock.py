"""The scripts of node-redlock, which lock several keys at once."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from impl.shared.keys import KEYS
from tests.impl.live import running
from tests.impl.resp.session import Session

#: The SHA1 of the scripts that acquire, extend and release, as the published packages send them.
PUBLISHED = {
    "4.2.0": "e5a322e2634ef59a516e8ea150cb085afafee684 ce46f80993d5dac20dd066eb301a4e37994bdbed "
    "0f0f23b9048b36752b5be114f357ba083449f908",
    "5.0.0-beta.2": "96da70f7716f27d278a5218544df37fd8b0a5e4c aed6f382e410db8ba7926d4e5e9aab410bf2a78a "
    "e4612211c9f8f51c257e26e056b0a654b3187242",
}
PROGRAM = """
const Redis = require("ioredis"), Redlock = require("redlock").default;
const clients = process.argv.slice(1).map((port) => new Redis(Number(port), "127.0.0.1"));
const locks = new Redlock(clients, {retryCount: 0});
(async () => {
  await Promise.all(clients.map((client) => client.ping()));
  const held = await (await locks.acquire(["a", "b"], 600000)).extend(900000);
  console.log(await locks.acquire(["b", "c"], 600000).then(() => "twice", () => "refused"));
  await held.release();
  console.log(await locks.using(["b", "c"], 600000, async () => "again"));
  await locks.quit();
})();
"""


@pytest.mark.parametrize("version", PUBLISHED)
@pytest.mark.parametrize("name", ["redlock", "raft"])
def test_all_keys_are_locked_or_none(name, version):
    session, (acquire, extend, release) = Session(name), PUBLISHED[version].split()
    assert session.ask("EVALSHA", acquire, 2, "a", "b", "ann", 5000) == b":2\r\n"
    assert session.ask("EVALSHA", acquire, 2, "c", "b", "bob", 5000) == b":0\r\n"
    assert session.ask("EVALSHA", extend, 2, "a", "c", "ann", 9000) == b":0\r\n"
    assert session.ask("EVALSHA", extend, 1, "a", "bob", 9000) == b":0\r\n"
    assert session.ask("EVALSHA", extend, 1, "a", "ann", 90000) == b":1\r\n"
    assert [session.ask("TTL", key) for key in "abc"] == [b":90\r\n", b":5\r\n", b":-2\r\n"]
    assert session.ask("EVALSHA", release, 1, "a", "bob") == b":0\r\n"
    assert session.ask("EVALSHA", release, 3, "a", "b", "c", "ann") == b":2\r\n"
    assert b"invalid expire time" in session.ask("EVALSHA", acquire, 1, "a", "ann", 0)
    assert b"Number of keys" in session.ask("EVALSHA", acquire, 2, "a", "ann", 5000)
    assert session.ask("DBSIZE") == b":0\r\n"


def test_nodes_of_the_last_release_are_not_sent_these_scripts():
    locks = (b"LOCKS", b"release", b"ann", b"", b"a")
    assert [KEYS.command_version(one) for one in (locks, (b"EXEC", (), (locks,)), (b"GET", b"a"))] == [2, 2, 1]


@pytest.mark.slow
def test_the_published_library(tmp_path):
    if not shutil.which("node") or not Path(os.environ.get("NODE_PATH", ""), "redlock").is_dir():
        pytest.skip("needs node, and redlock 5 and ioredis in $NODE_PATH")
    with running(tmp_path, "redlock") as live:
        for node in live.nodes:
            live.patiently(node, "SET", "ready", 1)
        ports = [address.rpartition(":")[2] for address in live.plan.clients.values()]
        assert subprocess.check_output(["node", "-e", PROGRAM, *ports], text=True, timeout=120) == "refused\nagain\n"
