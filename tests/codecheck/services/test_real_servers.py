"""The same generated commands go to a service and to a real server on loopback, or to its recorded replies."""

import socket
from random import Random

import pymongo
import pytest
import redis

from pyspec.services import MongoDB, Redis, ZooKeeper
from tests import sweeps
from tests.codecheck.services import mongodb_extras
from tests.codecheck.services.driving import drive
from tests.impl import real_servers
from tests.impl.mongodb import scripts as mongodb_scripts
from tests.impl.zookeeper import scripts as zookeeper_scripts

#: `s`, `l`, `h`, `e`, `z` and `x` are keys of each type, `k` is any key, `v` a value, `n` a number, `i` an entry's id.
REDIS_COMMANDS = """GET s|GET k|SET s v|SET k v NX|SET s v XX GET|SET s v NX EX 9000|SET s v KEEPTTL
|SETNX s v|GETSET s v|GETDEL s|HSETNX h v v
|INCR s|DECRBY s n|INCRBYFLOAT s 0.5|MGET s k|MSETNX s v s v|APPEND s v|DEL k|EXISTS k k|TYPE k|RENAME s s|PERSIST k
|EXPIRE k 9000|EXPIRE k 0|PEXPIRE k 9000000 NX|LPUSH l v|RPUSH l v v|LPOP l|RPOP l 2|LRANGE l n n|LREM l n v|LTRIM l n n
|LLEN k|LINDEX l n|RPOPLPUSH l l|LMOVE l l LEFT RIGHT|BLPOP l l 0.001|BLMOVE l l RIGHT LEFT 0.001|HSET h v v
|HGET h v|HDEL h v|HINCRBY h v n|HMGET h v v|HGETALL h|HLEN k|SADD e v v|SREM e v|SISMEMBER e v|SCARD k|SMOVE e e v
|SORT e ALPHA|ZADD z n v|ZADD z NX n v|ZADD z GT CH n v|ZINCRBY z 0.5 v|ZREM z v|ZSCORE z v|ZRANK z v|ZCOUNT z n n
|ZRANGE z n n WITHSCORES|ZRANGEBYSCORE z -inf n LIMIT 0 2|ZREMRANGEBYSCORE z n n|ZPOPMIN z|ZPOPMAX z 2|BZPOPMIN z 0.001
|XADD x i v v|XLEN x|XRANGE x - +|XGROUP CREATE x G 0 MKSTREAM|XREADGROUP GROUP G c COUNT 1 STREAMS x >|XACK x G i
|XREAD STREAMS x i|XPENDING x G|WATCH k|WATCH s l|UNWATCH|MULTI|MULTI|EXEC|EXEC|EXEC|EXEC|DISCARD|PUBLISH v v
|EVAL lua 1 s v|EVAL lua 1 k v|GET"""
REDIS_WORDS = {
    **{kind: [f"{kind}1", f"{kind}2"] for kind in "slhezx"},
    "k": [f"{kind}1" for kind in "slhez"],
    "v": ["a", "b", "1", "-3", ""],
    "c": ["first", "second"],
    "n": ["0", "1", "2", "-1", "-2"],
    "i": [f"{number}-1" for number in range(1, 6)],
    "lua": [
        "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0",
        "return {redis.call('set', KEYS[1], ARGV[1], 'nx'), redis.call('pttl', KEYS[1]) > 0, 1.5}",
        "return {cjson.encode({tonumber(ARGV[1]) or 'x'}), redis.sha1hex(ARGV[1])}",
        "return redis.pcall('incr', KEYS[1])",
        "return redis.call('zrange', KEYS[1], 0, -1, 'withscores')",
    ],
}


def read_reply(stream):
    """Keeps what clients tell apart: not the wording of an error, the kind of a null, or that of a string."""
    line = stream.readline()[:-2]
    kind = line[:1]
    if line in (b"_", b"$-1", b"*-1"):
        return None
    if kind == b"$":
        return stream.read(int(line[1:]) + 2)[:-2]
    if kind in b"*~":
        return [read_reply(stream) for _ in range(int(line[1:]))]
    if kind == b"%":
        return {read_reply(stream): read_reply(stream) for _ in range(int(line[1:]))}
    return {b"+": bytes, b":": int, b",": float, b"-": lambda text: text.split()[0].decode()}[kind](line[1:])


def list_redis_replies(address, seed):
    """Two connections take turns, one in each version of the protocol."""
    random = Random(seed)
    host, port = address.split(":")

    def call(stream, words):
        stream.write((f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode())
        stream.flush()
        return words, read_reply(stream)

    with (
        socket.create_connection((host, port)) as first,
        socket.create_connection((host, port)) as second,
        first.makefile("rwb") as old,
        second.makefile("rwb") as new,
    ):
        call(new, ["HELLO", "3"])
        call(old, ["FLUSHALL"])
        templates = random.choices(REDIS_COMMANDS.split("|"), k=300)
        commands = [[random.choice(REDIS_WORDS.get(word, [word])) for word in text.split()] for text in templates]
        return [call(random.choice((old, new)), words) for words in commands]


def simulate_redis(seed):
    return drive(Redis(), lambda service: list_redis_replies("service:6379", seed))


def simulate_zookeeper(seed):
    return drive(ZooKeeper(), lambda service: zookeeper_scripts.replies("127.0.0.1:2181", seed))


def compare_mongodb(seeds, real_replies):
    def use(service):
        client = pymongo.MongoClient(service.url)
        return [mongodb_scripts.replies(client, seed) for seed in seeds]

    equal = sum(map(mongodb_scripts.compared, seeds, drive(MongoDB(), use), real_replies))
    print(equal, "equal replies")
    assert equal > 8 * len(seeds), "few commands are refused"


def test_the_recorded_replies_of_zookeeper():
    assert list(map(simulate_zookeeper, zookeeper_scripts.SEEDS)) == real_servers.recorded(zookeeper_scripts.RECORDED)


def test_the_recorded_replies_of_mongodb():
    compare_mongodb(mongodb_scripts.SEEDS, real_servers.recorded(mongodb_scripts.RECORDED))


def test_the_recorded_replies_to_what_only_the_service_has():
    replies = drive(MongoDB(), lambda service: mongodb_extras.list_replies(service.url))
    pairs = zip(replies, real_servers.recorded(mongodb_extras.RECORDED), strict=True)
    assert [(ours, real) for ours, real in pairs if ours != real] == []


@pytest.mark.slow
def test_the_replies_of_redis(tmp_path):
    with real_servers.redis(tmp_path) as address:
        for seed in sweeps.choose_seeds("services"):
            assert simulate_redis(seed) == list_redis_replies(address, seed), f"seed {seed}"


@pytest.mark.slow
def test_the_replies_of_zookeeper(tmp_path):
    with real_servers.zookeeper(tmp_path) as address:
        for seed in sweeps.choose_seeds("services"):
            assert simulate_zookeeper(seed) == zookeeper_scripts.replies(address, seed), f"seed {seed}"


@pytest.mark.slow
def test_the_replies_of_mongodb(tmp_path):
    seeds = sweeps.choose_seeds("services")
    with real_servers.mongodb(tmp_path) as address, pymongo.MongoClient(address) as client:
        real_replies = [mongodb_scripts.replies(client, seed) for seed in seeds]
    compare_mongodb(seeds, real_replies)


#: Commands for which fakeredis differs, with the replies of Redis 8.8.0.
REDIS_CORNERS = [
    (("SET", "a", 1), b"OK"),
    (("COPY", "a", "b"), 1),
    (("SET", "b", 2), b"OK"),
    (("DELEX", "b", "IFEQ", 2), 1),
    (("MGET", "a", "b"), [b"1", None]),
    (("EVAL", "redis.call('set', 'a', 0.1) return redis.call('get', 'a')", 0), b"0.1"),
    (("EVAL", "return cjson.encode({{}, '[]'})", 0), b'[{},"[]"]'),
    (("EVAL", "return 1, 2", 0), 1),
    (("SADD", "s", 1), 1),
    (("WATCH", "s"), b"OK"),
    (("SADD", "s", 1), 0),
    (("MULTI",), b"OK"),
    (("EXEC",), []),
]


def check_redis_corners(address):
    connection = redis.Connection(*address.split(":"))
    for command, reply in REDIS_CORNERS:
        connection.send_command(*command)
        assert connection.read_response() == reply, command
    connection.disconnect()


def test_the_corners_of_redis():
    drive(Redis(), lambda service: check_redis_corners("service:6379"))


@pytest.mark.slow
def test_the_corners_of_a_real_redis(tmp_path):
    with real_servers.redis(tmp_path) as address, redis.Redis(*address.split(":")) as client:
        if not client.command_list(pattern="delex"):
            pytest.skip("needs a Redis with the command DELEX, such as 8.8")
        check_redis_corners(address)
