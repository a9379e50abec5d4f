"""The front end gives the same bytes as Redis for random commands.

`redis-7.0.15.json.xz` has recorded replies. To record them again, with `redis-server` 7.0 on PATH:
python -m tests.impl.resp.test_against_redis
"""

import contextlib
import json
import lzma
import re
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path
from random import Random

import pytest

from pyspec.observe.cluster import HOST, Cluster, free_ports, until
from pyspec.runtime.fronts.resp import encode
from tests import sweeps
from tests.impl.live import running
from tests.impl.resp.session import Session

RECORDED = Path(__file__).with_name("redis-7.0.15.json.xz")
#: K is a key, V a value, N a number, T a long time to live, A a time in 2100, P a pattern, C a cursor, O options.
STRINGS = "GET K|SET K V|MGET K K|MSET K V K V|GETSET K V|GETDEL K|STRLEN K"
GENERIC = "DEL K K|EXISTS K K|TYPE K|DBSIZE|FLUSHDB O"
LISTING = "UNLINK K|KEYS P|SCAN 0 COUNT 1000 MATCH P|SCAN C O O"
CONNECTION = "PING|PING V|ECHO V|SELECT N|CLIENT SETNAME V|CLIENT GETNAME|NOTHING V V"
# SET gets no time in the past: DBSIZE would count the key until Redis happens to expire it.
COMMANDS = {
    "raft": f"""{STRINGS}|{GENERIC}|{LISTING}|{CONNECTION}|SET K V O O|SET K V EX T O|SET K V EXAT 4102444800|SETNX K V
        |SETEX K T V|INCR K|DECR K|INCRBY K N|DECRBY K N|APPEND K V|EXPIRE K T|EXPIREAT K A O|PERSIST K|TTL K
        |MULTI|EXEC|EXEC|DISCARD|UNWATCH""",
    "crdt_map": f"""{GENERIC}|{LISTING}|HSET K K V|HSET K K V K V|HMSET K K V|HINCRBY K K N|HDEL K K K|HGET K K
        |HMGET K K K|HGETALL K|HKEYS K|HVALS K|HLEN K|HEXISTS K K|HSTRLEN K K""",
    "crdt_set": f"{GENERIC}|SADD K V V|SADD K V|SREM K V V|SMEMBERS K|SISMEMBER K V|SMISMEMBER K V V|SCARD K",
    "crdt_register": f"{STRINGS}|{GENERIC}|{LISTING}",
    "crdt_counter": "GET K|INCR K|DECR K|INCRBY K N|DECRBY K N",
}
NUMBERS = ["0", "1", "-7", "12", "+1", " 1", "1_0", "01", "-0", "1.5", "", "9" * 30, "7" * 5000]
WORDS = {
    "K": ["a", "b", "ab", "", "\xff\r\n"],
    "V": ["x", "y z", "\0", "5", "-3", *NUMBERS[4:]],
    "N": NUMBERS + NUMBERS[:4] * 4,
    "T": ["100000", "100000", "0", "-1", "x", "9223372036854775807"],
    "A": ["4102444800", "4102531200", "1", "0"],
    "C": ["0", "x", "1.5", "9" * 30],
    "P": ["*", "a*", "?", "[a-b]", "[^a]", "a\\", "[", "*b"],
    "O": ["NX", "xx", "GET", "KEEPTTL", "GT", "LT", "ASYNC", "other"],
}


def random_commands(name, seed, count):
    random = Random(seed)
    found = [["HELLO", str(2 + seed % 2)]]
    for _ in range(count):
        words = [random.choice(WORDS.get(word, [word])) for word in random.choice(COMMANDS[name].split("|")).split()]
        cut = words[: random.randint(1, len(words))] if words[0] != "SCAN" else words
        found.append(cut if random.random() < 0.05 else words)
    # Times to live and unordered lists cannot be compared inside the reply to EXEC.
    queued = False
    for words in found:
        queued = words[0] == "MULTI" or (queued and words[0] not in ("EXEC", "DISCARD"))
        words[:] = ["PING"] if queued and words[0] in ("TTL", "KEYS", "SCAN") else words
    return found


def comparable(words, reply):
    text = reply.decode("latin-1")
    if words[0] == "HELLO":
        return ""
    if words[0] == "TTL":
        return re.sub(r":\d+", ":some", text)
    is_unordered = words[0] in ("KEYS", "SCAN", "HGETALL", "HKEYS", "HVALS", "SMEMBERS")
    return "|".join(sorted(text.split("\r\n"))) if is_unordered else text


def wire(words):
    return encode([word.encode("latin-1") for word in words])


@contextlib.contextmanager
def redis_server():
    (port,) = free_ports(1)
    with tempfile.TemporaryDirectory() as folder, Cluster(Path(folder)) as cluster:
        cluster.server("redis", ["redis-server", f"--bind {HOST}", f"--port {port}", "--save ''", "--databases 1"])
        until(lambda: socket.create_connection((HOST, port)).close() is None, "Redis listens")
        yield port


def one_reply(file):
    line = file.readline()
    if line[:1] in b"$=" and int(line[1:]) >= 0:
        return line + file.read(int(line[1:]) + 2)
    count = int(line[1:]) * (1 + (line[:1] == b"%")) if line[:1] in b"*~%" else 0
    return line + b"".join(one_reply(file) for _ in range(count))


def replies_at(port, commands):
    with socket.create_connection((HOST, port)) as link, link.makefile("rb") as file:
        found = []
        for words in [["FLUSHALL"], *commands]:
            link.sendall(wire(words))
            found.append(comparable(words, one_reply(file)))
        return found[1:]


def assert_same(name, commands, expected):
    session = Session(name)
    for words, wanted in zip(commands, expected, strict=True):
        assert comparable(words, session.send(wire(words))) == wanted, words


@pytest.mark.parametrize("name", COMMANDS)
def test_the_recorded_replies(name):
    for commands, expected in json.loads(lzma.decompress(RECORDED.read_bytes()))[name]:
        assert_same(name, commands, expected)


@pytest.fixture(scope="module")
def real_port():
    version = shutil.which("redis-server") and subprocess.check_output(["redis-server", "--version"], text=True)
    if "v=7.0." not in (version or ""):
        pytest.skip("needs redis-server 7.0")
    with redis_server() as port:
        yield port


@pytest.mark.slow
@pytest.mark.parametrize("name", COMMANDS)
def test_fresh_commands_on_a_real_server(name, real_port):
    for seed in range(100, 110):
        commands = random_commands(name, seed, 1000)
        assert_same(name, commands, replies_at(real_port, commands))


@pytest.mark.slow
def test_one_connection_to_a_cluster_agrees_for_minutes(real_port, tmp_path):
    seeds = sweeps.choose_seeds("real_redis")
    commands = random_commands("raft", seeds.start, 10_000 * len(seeds))
    with running(tmp_path, "raft") as live:
        follower = min(set(live.nodes) - {live.leader()})
        port = int(live.plan.clients[follower].rpartition(":")[2])
        assert replies_at(port, commands) == replies_at(real_port, commands)


if __name__ == "__main__":
    with redis_server() as real:
        runs = {
            name: [random_commands(name, seed, 600 if name == "raft" else 150) for seed in (0, 1)] for name in COMMANDS
        }
        saved = {name: [(commands, replies_at(real, commands)) for commands in some] for name, some in runs.items()}
    RECORDED.write_bytes(lzma.compress(json.dumps(saved).encode()))
